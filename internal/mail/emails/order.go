package emails

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/storage"
	"trivet/storage/message"
)

// Order is one level of sorting. The zero Order sorts by the date received.
type Order struct {
	Descending bool

	depends  dependence
	number   func(*Email) int64
	envelope func(*message.Envelope) (int64, string)
}

// BySize sorts by size.
func BySize() Order { return Order{number: func(e *Email) int64 { return e.Size }} }

// ByProperty puts the emails that have a property last.
func ByProperty(p Property) Order {
	return Order{depends: p.depends, number: func(e *Email) int64 { return int64(oneIf(p.holds(e))) }}
}

// ByEnvelope sorts by a number and then by the first 256 bytes of a text. It reads the envelope of
// every candidate.
func ByEnvelope(key func(*message.Envelope) (int64, string)) Order { return Order{envelope: key} }

func (o Order) byDate() bool { return o.number == nil && o.envelope == nil }

const maxSortText = 256

type sortKey struct {
	number int64
	text   string
	rank   int // by the levels that follow
	email  *Email
}

// sortBy sorts emails in place, and keeps the order of equal ones.
func (v *View) sortBy(ctx context.Context, emails []*Email, o Order) error {
	keys := make([]sortKey, len(emails))
	for i, e := range emails {
		keys[i] = sortKey{number: e.Received, rank: i, email: e}
		if o.number != nil {
			keys[i].number = o.number(e)
		}
	}
	if o.envelope != nil {
		if err := v.readKeys(ctx, emails, keys, o); err != nil {
			return err
		}
	}
	slices.SortFunc(keys, func(a, b sortKey) int {
		c := cmp.Or(cmp.Compare(a.number, b.number), strings.Compare(a.text, b.text))
		if o.Descending {
			c = -c
		}
		return cmp.Or(c, a.rank-b.rank)
	})
	for i, k := range keys {
		emails[i] = k.email
	}
	return ctx.Err()
}

func (v *View) readKeys(ctx context.Context, emails []*Email, keys []sortKey, o Order) error {
	return v.Read(ctx, emails, func(e *Email, it *storage.Item) error {
		for keys[0].email != e {
			keys = keys[1:]
		}
		envelope, err := message.ReadEnvelope(it.Envelope, it.Structure)
		if err != nil { // one damaged message must not hide a list
			envelope = &message.Envelope{}
		}
		number, text := o.envelope(envelope)
		keys[0].number, keys[0].text = number, strings.Clone(text[:min(len(text), maxSortText)])
		return nil
	})
}
