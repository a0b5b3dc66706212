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

	name     string // equal for orders that sort alike
	depends  dependence
	number   func(*Email) int64
	envelope func(*message.Envelope) (int64, string)
}

// BySize sorts by size.
func BySize() Order { return Order{name: "size", number: func(e *Email) int64 { return e.Size }} }

// ByProperty puts the emails that have a property last.
func ByProperty(p Property) Order {
	return Order{name: p.name, depends: p.depends, number: func(e *Email) int64 { return int64(oneIf(p.holds(e))) }}
}

// ByEnvelope sorts by a number and then by the first 256 bytes of a text. The name identifies key.
func ByEnvelope(name string, key func(*message.Envelope) (int64, string)) Order {
	return Order{name: name, envelope: key}
}

func (o Order) byDate() bool { return o.number == nil && o.envelope == nil }

const maxSortText = 256

// sortKey is the value of an email for one [Order].
type sortKey struct {
	number int64
	text   string
}

// row is the place of an email in a [ranking].
type row struct {
	id   int64
	keys []sortKey
}

// rowBytes estimates the memory of a row without its keys, and keyBytes that of a key without its text.
const rowBytes, keyBytes = 120, 32

func (r *row) size() int64 {
	size := rowBytes
	for _, k := range r.keys {
		size += keyBytes + len(k.text)
	}
	return int64(size)
}

// rowOrder returns the comparison of rows. It keeps no reference to the orders, and so none to a view.
func rowOrder(orders []Order) func(a, b *row) int {
	signs := make([]int, len(orders))
	for i, o := range orders {
		signs[i] = 1 - 2*oneIf(o.Descending)
	}
	return func(a, b *row) int {
		for i, sign := range signs {
			x, y := a.keys[i], b.keys[i]
			if c := cmp.Or(cmp.Compare(x.number, y.number), strings.Compare(x.text, y.text)); c != 0 {
				return sign * c
			}
		}
		return cmp.Compare(b.id, a.id)
	}
}

// rows returns a row for each email.
func (v *View) rows(ctx context.Context, emails []*Email, orders []Order) ([]*row, error) {
	rows := make([]*row, len(emails))
	for i, e := range emails {
		rows[i] = &row{e.ID, make([]sortKey, len(orders))}
		for level, o := range orders {
			rows[i].keys[level].number = e.Received
			if o.number != nil {
				rows[i].keys[level].number = o.number(e)
			}
		}
	}
	if !slices.ContainsFunc(orders, func(o Order) bool { return o.envelope != nil }) {
		return rows, ctx.Err()
	}
	unread := rows
	return rows, v.Read(ctx, emails, func(e *Email, it *storage.Item) error {
		for unread[0].id != e.ID {
			unread = unread[1:]
		}
		unread[0].readEnvelope(it, orders)
		return nil
	})
}

func (r *row) readEnvelope(it *storage.Item, orders []Order) {
	envelope, err := message.ReadEnvelope(it.Envelope, it.Structure)
	if err != nil { // one damaged message must not hide a list
		envelope = &message.Envelope{}
	}
	for level, o := range orders {
		if o.envelope != nil {
			number, text := o.envelope(envelope)
			r.keys[level] = sortKey{number, strings.Clone(text[:min(len(text), maxSortText)])}
		}
	}
}
