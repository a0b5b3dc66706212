package search

import (
	"context"

	"trivet/imap/internal/command"
	"trivet/imap/internal/selection"
	"trivet/imap/wire"
	"trivet/internal/mail/filter"
	"trivet/internal/mail/find"
	"trivet/storage"
)

// searchProgram is the compiled keys of a search.
type searchProgram struct {
	matcher *filter.Matcher
	fields  storage.Fields // the message fields that the search reads
	target  *searchTarget
	reader  find.Reader
}

func (s *Searcher) compile(keys filter.Filter, p *searchParser) *searchProgram {
	program := &searchProgram{matcher: filter.Compile(keys), target: &p.target}
	program.fields = find.Fields(program.matcher.Needs()) | p.fields
	program.reader.Open = func(context.Context, int64) (*storage.Body, error) {
		return s.OpenItem(p.target.item)
	}
	return program
}

// candidates returns the sequence numbers of the messages that their UID does not rule out.
func (p *searchProgram) candidates(v *selection.View) []uint32 {
	*p.target = searchTarget{view: v}
	numbers := make([]uint32, 0, len(v.UIDs))
	var m filter.Message
	for i, uid := range v.UIDs {
		m.UID = uid
		if p.matcher.Decide(&m, filter.NeedUID, nil) != filter.No {
			numbers = append(numbers, uint32(i+1))
		}
	}
	return numbers
}

func (p *searchProgram) matches(ctx context.Context, v *selection.View, it *storage.Item) (bool, error) {
	p.target.view, p.target.item = v, it
	return p.reader.Match(ctx, p.matcher, it)
}

// fewToRead is the number of messages up to which reading them is cheaper than using the index.
const fewToRead = 50

// narrowByIndex drops the messages that the search index rules out. It is only an optimization: if
// the index cannot help or fails, the messages are read.
func (s *Searcher) narrowByIndex(v *selection.View, q storage.SearchQuery, numbers []wire.Range) []wire.Range {
	if !q.Narrows() || command.Count(numbers) <= fewToRead {
		return numbers
	}
	ctx, cancel := s.Storage()
	defer cancel()
	uids, ok, err := s.store.Narrow(ctx, v.Mailbox.ID, q)
	if err != nil {
		s.Log.Warn("imap search index", "error", err)
	}
	if !ok {
		return numbers
	}
	var kept []uint32
	for _, uid := range uids {
		if n := v.Sequence(uid); n != 0 && command.Within(numbers, n) {
			kept = append(kept, n)
		}
	}
	return wire.Compact(kept)
}
