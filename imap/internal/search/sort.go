package search

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"trivet/imap/internal/command"
	"trivet/imap/internal/selection"
	"trivet/imap/thread"
	"trivet/imap/wire"
	"trivet/storage"
	"trivet/storage/message"
)

// envelopeText lists the fields needed to decode subjects and names. Raw headers use the body's
// charset.
const envelopeText = storage.FieldEnvelope | storage.FieldStructure

// sortKey is one criterion of SORT (RFC 5256 section 3, RFC 5957).
type sortKey struct {
	kind    sortKind
	reverse bool
}

// sortKind says what a sort key compares.
type sortKind struct {
	fields storage.Fields
	number func(*sortItem) int64  // returns the value of a numeric sort key
	text   func(*sortItem) string // returns the collated value of a text sort key
}

// sortKinds are the keys by name.
var sortKinds = map[string]sortKind{
	"ARRIVAL": {number: func(it *sortItem) int64 { return it.InternalDate.Unix() }},
	"DATE":    {fields: storage.FieldSentDate, number: (*sortItem).sent},
	"SIZE":    {number: func(it *sortItem) int64 { return it.Size }},
	"SUBJECT": {fields: envelopeText, text: func(it *sortItem) string {
		return message.Collate(thread.BaseSubject(it.header().Subject))
	}},
	"FROM": {fields: storage.FieldEnvelope, text: func(it *sortItem) string { return firstMailbox(it.header().From) }},
	"TO":   {fields: storage.FieldEnvelope, text: func(it *sortItem) string { return firstMailbox(it.header().To) }},
	"CC":   {fields: storage.FieldEnvelope, text: func(it *sortItem) string { return firstMailbox(it.header().Cc) }},
	"DISPLAYFROM": {fields: envelopeText, text: func(it *sortItem) string {
		return displayName(it.header().From)
	}},
	"DISPLAYTO": {fields: envelopeText, text: func(it *sortItem) string {
		return displayName(it.header().To)
	}},
}

// sortItem is a message while its keys are worked out.
type sortItem struct {
	*storage.Item
	envelope *message.Envelope
}

func (it *sortItem) header() *message.Envelope {
	if it.envelope == nil {
		var err error
		if it.envelope, err = message.ReadEnvelope(it.Envelope, it.Structure); err != nil {
			it.envelope = &message.Envelope{}
		}
	}
	return it.envelope
}

// sent returns the Date field, or the internal date if it is missing (RFC 5256 section 2.2).
func (it *sortItem) sent() int64 {
	if it.SentDate.IsZero() {
		return it.InternalDate.Unix()
	}
	return it.SentDate.Unix()
}

// firstMailbox returns the sort key for FROM, TO and CC: the local part of the first address.
func firstMailbox(list []message.Address) string {
	if len(list) == 0 {
		return ""
	}
	return message.Collate(list[0].Mailbox)
}

// displayName returns the sort key for DISPLAYFROM and DISPLAYTO (RFC 5957 section 3).
func displayName(list []message.Address) string {
	if len(list) == 0 {
		return ""
	}
	if name := message.DecodeHeader(list[0].Name); name != "" {
		return message.Collate(name)
	}
	return message.Collate(list[0].Mailbox + "@" + list[0].Host)
}

// Sort answers SORT and UID SORT.
func (s *Searcher) Sort(c *command.Call) error {
	q := &searching{options: map[string]bool{}}
	c.SP()
	if c.TryWord("RETURN") { // ESORT (RFC 5267 section 3)
		s.returnOptions(c, q)
		c.SP()
	}
	q.order = sortKeys(c)
	c.SP()
	p := &searchParser{Call: c, view: s.View, selection: s.Selection}
	if err := p.charset(c.AString()); err != nil {
		return err
	}
	c.SP()
	if err := q.criteria(s, p); err != nil {
		return err
	}
	return s.answerSearch(c, q)
}

func sortKeys(c *command.Call) []sortKey {
	var keys []sortKey
	c.List(func() {
		k := sortKey{}
		word := c.Word()
		if word == "REVERSE" {
			k.reverse = true
			c.SP()
			word = c.Word()
		}
		var known bool
		if k.kind, known = sortKinds[word]; !known {
			c.Fail("Unknown SORT key")
		}
		keys = append(keys, k)
	})
	if len(keys) == 0 || len(keys) > 2*len(sortKinds) {
		c.Fail("Too many or too few SORT keys")
	}
	return keys
}

// sorted is a message with its sort key.
type sorted struct {
	n   uint32
	key string
}

func sortFields(keys []sortKey) (fields storage.Fields) {
	for _, k := range keys {
		fields |= k.kind.fields
	}
	return fields
}

// sortNumbers sorts sequence numbers and returns them with their keys. It omits expunged messages.
func (s *Searcher) sortNumbers(v *selection.View, order []sortKey, numbers []uint32) (
	in []uint32, keys []string, err error,
) {
	rows := make([]sorted, 0, len(numbers))
	ranges, fields := wire.Compact(numbers), sortFields(order)
	err = s.EachOf(v, ranges, fields, func(n uint32, it *storage.Item) error {
		rows = append(rows, sorted{n, sortKeyOf(it, order)})
		return nil
	})
	if err != nil {
		return nil, nil, err
	}
	// Break ties by sequence number (RFC 5256 section 3).
	slices.SortFunc(rows, func(a, b sorted) int {
		return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.n, b.n))
	})
	keys = make([]string, len(rows))
	for i, r := range rows {
		numbers[i], keys[i] = r.n, r.key
	}
	return numbers[:len(rows)], keys, nil
}

// sortKeyOf encodes a message's sort keys as one string whose byte order is the sort order.
func sortKeyOf(it *storage.Item, order []sortKey) string {
	var b []byte
	item := sortItem{Item: it}
	for _, k := range order {
		start := len(b)
		if k.kind.number != nil {
			n := uint64(k.kind.number(&item)) ^ 1<<63 // flip the sign bit, so that negative numbers sort first
			b = binary.BigEndian.AppendUint64(b, n)
		} else {
			b = append(b, strings.ReplaceAll(k.kind.text(&item), "\x00", "")...)
			b = append(b, 0) // the terminator makes a prefix sort before longer strings
		}
		for i := start; k.reverse && i < len(b); i++ {
			b[i] = ^b[i]
		}
	}
	return string(b)
}
