package sql

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/internal/mail/filter"
	"trivet/internal/mail/find"
)

var viewSearch = viewTable{name: "search", text: "search('words') finds the messages that have " +
	"all of the words in their header, text, file names or attached office documents; " +
	"\"several words\" between quotation marks are a phrase. Case is ignored.",
	columns: append(slices.Clip(viewItemColumns),
		viewColumn{"words", kindText, argument, "the words to search for"}),
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		text, _ := q.text("words")
		words := searchWords(text)
		if len(words) == 0 {
			return singlePage(nil), nil
		}

		matcher := filter.Compile(words)
		reader := find.Reader{Open: v.store.engine.OpenBody}
		return v.items(ctx, q, words, find.Fields(matcher.Needs()), func(it *viewedItem) ([]row, error) {
			v.work.overhead += bodyCost
			if found, err := reader.Match(ctx, matcher, it.Item); !found {
				return nil, cmp.Or(err, ctx.Err())
			}
			return []row{it.with(text)}, nil
		})
	}}

// searchWords parses a search into a filter.
func searchWords(text string) (words filter.And) {
	for i, part := range strings.Split(text, `"`) {
		phrases := []string{part}
		if i%2 == 0 {
			phrases = strings.Fields(part)
		}

		for _, phrase := range phrases {
			if phrase != "" {
				words = append(words, filter.Text{In: filter.Anywhere, Value: phrase})
			}
		}
	}
	return words
}
