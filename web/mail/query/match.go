package query

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/storage/message"
	"trivet/web/mail/label"
)

// Index has a query for the search index, which can only rule messages out, for each clause with
// terms that the index knows. Clauses that have no other terms share the query of the first.
func (q Query) Index() map[int]storage.SearchQuery {
	queries, first := map[int]storage.SearchQuery{}, len(q.Clauses)
	for i, c := range q.Clauses {
		var some storage.SearchQuery
		for _, t := range c {
			if indexed[t.Field] != nil {
				some.Any = append(some.Any, t.index())
			}
		}
		if !some.Narrows() {
			continue
		}
		if len(some.Any) == len(c) {
			first = min(first, i)
			i = first
		}
		queries[i] = storage.SearchQuery{All: append(queries[i].All, some)}.Once()
	}
	return queries
}

// indexed are the fields of the index that have just the text which a term looks at.
var indexed = map[Field][]storage.SearchField{
	Text: {storage.SearchBody, storage.SearchSubject, storage.SearchSender,
		storage.SearchRecipients, storage.SearchFiles},
	From: {storage.SearchSender}, To: {storage.SearchRecipients}, Subject: {storage.SearchSubject},
	Filename: {storage.SearchFiles}, Attachment: {storage.SearchFiles},
}

func (t Term) index() storage.SearchQuery {
	if t.Field == Attachment {
		t.needle = storage.SearchFileMark
	}
	var each []storage.SearchQuery
	for _, f := range indexed[t.Field] {
		each = append(each, storage.SearchQuery{Field: f, Needle: t.needle, Not: t.Not})
	}
	if t.Not {
		return storage.SearchQuery{All: each}
	}
	return storage.SearchQuery{Any: each}
}

// Narrowed is what the index says of one mailbox: for each clause, the ascending UIDs that its
// terms with a text may match. A clause that is missing rules out none.
type Narrowed map[int][]uint32

// Verdict is what is known of whether a message matches.
type Verdict int

// The verdicts, ordered so that "and" is their minimum and "or" their maximum.
const (
	No Verdict = iota
	Maybe
	Yes
)

func verdict(matches bool) Verdict {
	if matches {
		return Yes
	}
	return No
}

func (q Query) decide(test func(*Term) Verdict) Verdict {
	all := Yes
	for _, c := range q.Clauses {
		if all = min(all, c.decide(test)); all == No {
			break
		}
	}
	return all
}

func (c Clause) decide(test func(*Term) Verdict) Verdict {
	some := No
	for i := range c {
		v := test(&c[i])
		if c[i].Not {
			v = Yes - v
		}
		some = max(some, v)
	}
	return some
}

// Candidates are those of a mailbox's UIDs that are worth a glance.
func (q Query) Candidates(all []uint32, n Narrowed) []uint32 {
	unindexed := func(t Term) bool { return indexed[t.Field] == nil }
	for i, uids := range n {
		if !slices.ContainsFunc(q.Clauses[i], unindexed) {
			return uids
		}
	}
	return all
}

// Glance reports whether an item may match, by the index and by its flags, labels, date and size.
func (q Query) Glance(it *storage.Item, n Narrowed) bool {
	for i, c := range q.Clauses {
		v := c.decide(func(t *Term) Verdict { return t.glance(it) })
		if uids, known := n[i]; known && v == Maybe {
			_, may := slices.BinarySearch(uids, it.UID)
			v = verdict(may)
		}
		if v == No {
			return false
		}
	}
	return true
}

func (t *Term) glance(it *storage.Item) Verdict {
	switch t.Field {
	case Unread:
		return verdict(it.Flags&storage.FlagSeen == 0)
	case Read:
		return verdict(it.Flags&storage.FlagSeen != 0)
	case Flagged:
		return verdict(it.Flags&storage.FlagFlagged != 0)
	case Answered:
		return verdict(it.Flags&storage.FlagAnswered != 0)
	case Before:
		return verdict(it.InternalDate.Before(t.day))
	case After:
		return verdict(!it.InternalDate.Before(t.day))
	case Larger:
		return verdict(it.Size > t.Size)
	case Smaller:
		return verdict(it.Size < t.Size)
	case Label:
		return verdict(slices.ContainsFunc(label.Parse(it.Keywords), func(l label.Label) bool {
			return strings.EqualFold(l.Name(), t.Value) || l.Is(label.Label(t.Value))
		}))
	}
	return Maybe
}

// Message is an item with its envelope, structure and preview, and the way to the rest.
type Message struct {
	*storage.Item
	Open func(ctx context.Context, id int64) (*storage.Body, error)
}

// Match reports whether a message matches. Its text is read only if nothing cheaper decides.
func (q Query) Match(ctx context.Context, m Message) (bool, error) {
	e, err := message.ReadEnvelope(m.Envelope, m.Structure)
	if err != nil {
		return false, nil
	}
	var words []string // that the header lacks
	if v := q.decide(func(t *Term) Verdict {
		v := t.header(m, e)
		if v == Maybe {
			words = append(words, t.needle)
		}
		return v
	}); v != Maybe {
		return v == Yes, nil
	}
	if words, err = m.lacks(ctx, words); err != nil {
		return false, err
	}
	return q.decide(func(t *Term) Verdict {
		if t.Field == Text {
			return verdict(!slices.Contains(words, t.needle))
		}
		return t.header(m, e)
	}) == Yes, nil
}

func (t *Term) header(m Message, e *message.Envelope) Verdict {
	switch t.Field {
	case From:
		return verdict(t.among(e.From))
	case To:
		return verdict(t.among(e.To, e.Cc, e.Bcc))
	case Subject:
		return verdict(t.in(message.DecodeHeader(e.Subject)))
	case Attachment:
		root, err := message.ParseStructure(m.Structure)
		return verdict(err == nil && root.HasFile())
	case Filename:
		root, err := message.ReadStructure(m.Structure)
		return verdict(err == nil &&
			!root.Walk(func(p *message.Part) bool { return !t.in(p.Filename()) }))
	case Text:
		return max(Maybe, verdict(t.in(m.Preview) || t.in(message.DecodeHeader(e.Subject)) ||
			t.among(e.From, e.To, e.Cc, e.Bcc)))
	}
	return t.glance(m.Item)
}

func (t *Term) in(text string) bool { return strings.Contains(Fold(text), t.needle) }

func (t *Term) among(lists ...[]message.Address) bool {
	return slices.ContainsFunc(lists, func(l []message.Address) bool {
		return t.in(message.DecodeHeader(storage.SearchAddressText(l)))
	})
}

// lacks returns the words that are in none of a message's texts, documents and file names.
func (m Message) lacks(ctx context.Context, words []string) ([]string, error) {
	root, err := message.ReadStructure(m.Structure)
	if err != nil {
		return nil, err
	}
	body, err := m.Open(ctx, m.MessageID)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var documents message.Documents
	root.Walk(func(p *message.Part) bool {
		switch words, err = lacking(p.Filename(), words), ctx.Err(); {
		case err != nil:
		case p.IsDocument():
			var text string
			text, err = documents.Text(p, io.NewSectionReader(body, p.BodyOffset, p.BodySize))
			words = lacking(text, words)
		case p.Type == "text":
			words, err = missing(body, p, words)
		}
		return err == nil && len(words) > 0
	})
	return words, err
}

func lacking(text string, words []string) []string {
	text = Fold(text)
	return slices.DeleteFunc(words, func(word string) bool { return strings.Contains(text, word) })
}

// foldWindow is how many bytes of a text are folded at a time.
const foldWindow = 32 << 10

// missing are the words that a text part has not.
func missing(body io.ReaderAt, p *message.Part, words []string) ([]string, error) {
	text := message.DecodeText(p, io.NewSectionReader(body, p.BodyOffset, p.BodySize))
	if p.Subtype == "html" {
		return lacking(message.TextFromHTML(text, storage.MaxSearchHTML), words), nil
	}
	longest := 0
	for _, word := range words {
		longest = max(longest, len(word))
	}
	folder := message.NewFolder(text, min(foldWindow, p.BodySize+1))
	var window []byte
	for left := slices.Clone(words); ; {
		piece, err := folder.Next()
		window = append(window, message.Unaccent(piece)...)
		left = slices.DeleteFunc(left, func(word string) bool { return bytes.Contains(window, []byte(word)) })
		if len(left) == 0 || errors.Is(err, io.EOF) {
			return left, nil
		}
		if err != nil {
			return left, err
		}
		window = append(window[:0], window[max(0, len(window)-longest):]...)
	}
}
