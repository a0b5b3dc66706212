package emails

import (
	"context"

	"trivet/internal/mail/filter"
	"trivet/internal/mail/find"
	"trivet/storage"
)

// matcher tests the emails of a view against a condition.
type matcher struct {
	view     *View
	compiled *filter.Matcher
	narrowed map[int64]filter.Narrowed // the answers of the search index, by mailbox
	message  filter.Message
	reader   find.Reader
}

func (v *View) newMatcher(ctx context.Context, c Condition) (*matcher, error) {
	m := &matcher{view: v, compiled: filter.Compile(c.asFilter()), narrowed: map[int64]filter.Narrowed{},
		reader: find.Reader{Open: v.views.store.OpenBody}}
	for i, q := range m.compiled.Queries() {
		q = q.Once()
		for id := range v.lists {
			if id == everywhere || c.mailbox != everywhere && c.mailbox != id {
				continue
			}
			uids, ok, err := v.views.store.Narrow(ctx, id, q)
			if err != nil && storage.KindOf(err) != storage.KindNotFound {
				return nil, err
			}
			if m.narrowed[id] == nil {
				m.narrowed[id] = filter.Narrowed{}
			}
			if ok {
				m.narrowed[id][i] = uids
			}
		}
	}
	return m, nil
}

// decide judges an email without reading it.
func (m *matcher) decide(e *Email) filter.Verdict {
	var it storage.Item
	var narrowed filter.Narrowed
	for i := 0; i < len(e.copies) && narrowed == nil; i++ {
		it.UID, narrowed = e.copies[i].UID, m.narrowed[e.copies[i].Mailbox]
	}
	e.describe(&it)
	find.Describe(&m.message, &it)
	return m.compiled.Decide(&m.message, filter.NeedMetadata, narrowed)
}

func (m *matcher) matches(ctx context.Context, e *Email) (matches bool, err error) {
	if verdict := m.decide(e); verdict != filter.Maybe {
		return verdict == filter.Yes, ctx.Err()
	}
	err = m.view.Read(ctx, []*Email{e}, func(_ *Email, it *storage.Item) (err error) {
		matches, err = m.reader.Match(ctx, m.compiled, it)
		return err
	})
	return matches, err
}
