package filter

import (
	"slices"
	"strings"
	"unicode"

	"trivet/storage/message"
	"trivet/storage/search"
)

// Text matches messages that have Value in one of some places. Texts are compared decoded. An
// empty Value is a substring of every text, so it tests whether a header field exists.
type Text struct {
	In      Place
	Field   string // the name of the field that [Header] stands for; empty: every field
	Value   string
	Compare Compare
	Extent  Extent
}

// Place is a set of places in a message.
type Place uint16

// The places.
const (
	Subject Place = 1 << iota
	From
	To
	Cc
	Bcc
	Files    // the names of attachments
	Header   // the value of [Text.Field], or else every field as "Name: value"
	Body     // the text that a reader sees, including that of attached office documents
	Markup   // the source of HTML parts
	Enclosed // the header fields of enclosed messages

	preview // the stored beginning of Body

	// Recipients are the fields that address a message.
	Recipients = To | Cc | Bcc
	// Visible selects the text that a mail program displays.
	Visible = Subject | From | Recipients | Files | Body
	// Anywhere is all the text of a message.
	Anywhere = Header | Files | Body | Markup | Enclosed
)

// Compare says which differences between two texts count.
type Compare uint8

// The comparisons.
const (
	IgnoreCase    Compare = iota // "MÜLLER" matches "Müller"
	IgnoreAccents                // "muller" does too
	Exact                        // only "Müller" does
)

// normalize returns text in the form in which it is compared.
func (c Compare) normalize(text string) string {
	switch c {
	case IgnoreCase:
		return message.Fold(text)
	case IgnoreAccents:
		return string(message.Unaccent(message.AppendFolded(nil, []byte(text))))
	}
	return text
}

// Extent says how much of a text must match.
type Extent uint8

// The extents.
const (
	Substring Extent = iota
	Word             // a substring with no letter or digit next to it
	Whole            // the whole text; in an address field or List-Id, also one address
)

// compile splits the places by the cost of reading them, so that a match in the subject saves
// reading the body.
func (f Text) compile(m *Matcher, not bool) node {
	p := newPattern(f)
	var parts []node
	add := func(needs Need, in Place) {
		if in != 0 {
			test := func(m *Message) bool { return m.has(in, f.Field, p) }
			parts = append(parts, node{needs: needs, not: not, test: test})
		}
	}
	add(NeedEnvelope, f.In&(Subject|From|Recipients|Files)|f.previewPlace())
	add(NeedHeader, f.In&Header)
	if in := f.In & (Body | Markup | Enclosed); in != 0 {
		parts = append(parts, node{needs: NeedBody, not: not, term: len(m.terms)})
		m.terms = append(m.terms, term{in, p})
	}
	n := join(!not, parts)
	if not {
		n.index = f.lacking()
	} else {
		n.index = f.having()
	}
	return n
}

// previewPlace returns the preview if a match in it proves a match in the body. The preview joins
// lines, and may end within a word.
func (f Text) previewPlace() Place {
	if f.In&Body != 0 && f.Extent == Substring && !strings.ContainsFunc(f.Value, unicode.IsSpace) {
		return preview
	}
	return 0
}

// indexField is a field of the index, with the places whose text it holds.
type indexField struct {
	field  search.Field
	places Place
}

var indexFields = []indexField{
	{search.Subject, Subject}, {search.Sender, From}, {search.Recipients, Recipients},
	{search.Files, Files}, {search.Body, Body}, {search.Text, Header | Markup | Enclosed},
}

// having returns a query that every message with the text satisfies.
func (f Text) having() (q search.Query) {
	needle := message.Fold(f.Value)
	if needle == "" && f.In == Header && f.Field != "" {
		needle = message.Fold(f.Field + ":")
	}
	for _, i := range indexFields {
		if f.In&i.places != 0 {
			q.Any = append(q.Any, search.Query{Field: i.field, Needle: needle})
		}
	}
	if f.In&Body != 0 && f.In&(Header|Markup|Enclosed) != 0 { // search.Text includes search.Body
		q.Any = slices.DeleteFunc(q.Any, func(q search.Query) bool { return q.Field == search.Body })
	}
	return q
}

// lacking returns a query that every message without the text satisfies. The index can only say
// that a whole field has a substring, ignoring accents, and it ends address lists with a comma.
func (f Text) lacking() (q search.Query) {
	if f.Compare != IgnoreAccents || f.Extent != Substring {
		return q
	}
	for _, i := range indexFields {
		comma := i.places&(From|Recipients) != 0 && strings.Contains(message.Fold(f.Value), ",")
		if f.In&i.places == i.places && i.field != search.Text && !comma {
			q.All = append(q.All,
				search.Query{Field: i.field, Needle: message.Fold(f.Value), Not: true})
		}
	}
	return q
}
