package imap

import (
	"context"

	"trivet/imap/wire"
	"trivet/internal/mail/filter"
	"trivet/internal/mail/find"
	"trivet/storage"
)

// searchProgram is the compiled keys of a search.
type searchProgram struct {
	matcher *filter.Matcher
	fields  storage.Fields // of the items that it looks at
	target  *searchTarget
	reader  find.Reader
}

func (s searcher) compile(keys filter.Filter, p *searchParser) *searchProgram {
	program := &searchProgram{matcher: filter.Compile(keys), target: &p.target}
	program.fields = find.Fields(program.matcher.Needs()) | p.fields
	program.reader.Open = func(context.Context, int64) (*storage.Body, error) {
		return s.openItem(p.target.item)
	}
	return program
}

// candidates returns the sequence numbers of the messages that their UID does not rule out.
func (p *searchProgram) candidates(v *view) (numbers []uint32) {
	*p.target = searchTarget{view: v}
	var m filter.Message
	for i, uid := range v.uids {
		if m.UID = uid; p.matcher.Decide(&m, filter.NeedUID, nil) != filter.No {
			numbers = append(numbers, uint32(i+1))
		}
	}
	return numbers
}

func (p *searchProgram) matches(ctx context.Context, v *view, it *storage.Item) (bool, error) {
	*p.target = searchTarget{v, it}
	return p.reader.Match(ctx, p.matcher, it)
}

// fewToRead is how many messages are read rather than asking the index about them.
const fewToRead = 50

// narrowByIndex leaves out messages of which the index knows that they do not match. It only saves reading: what it cannot say,
// or what goes wrong with it, is decided by the messages.
func (s searcher) narrowByIndex(v *view, q storage.SearchQuery, numbers []wire.Range) []wire.Range {
	if !q.Narrows() || count(numbers) <= fewToRead {
		return numbers
	}
	ctx, cancel := s.storage()
	defer cancel()
	uids, ok, err := s.server.cfg.Store.Narrow(ctx, v.mailbox.ID, q)
	if err != nil {
		s.log.Warn("imap search index", "error", err)
	}
	if !ok {
		return numbers
	}
	var kept []uint32
	for _, uid := range uids {
		if n := v.sequence(uid); n != 0 && within(numbers, n) {
			kept = append(kept, n)
		}
	}
	return wire.Compact(kept)
}
