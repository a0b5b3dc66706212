package emails

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/filter"
	"trivet/storage"
)

// dependence says what can change the outcome of a condition or an order. Each value includes the
// lower ones.
type dependence uint8

const (
	onNothing dependence = iota
	onMailboxes
	onKeywords
	onThread // the keywords of other emails
)

// Condition selects emails of one view. The zero Condition selects all. It serves one goroutine.
type Condition struct {
	filter  filter.Filter
	depends dependence
	mailbox int64 // every match is in this mailbox
	partial bool  // not every email in it matches
}

// Matches selects emails by their content, size or date.
func Matches(f filter.Filter) Condition { return Condition{filter: f, partial: true} }

func (c Condition) asFilter() filter.Filter {
	if c.filter == nil {
		return filter.And{}
	}
	return c.filter
}

func combine(parts []Condition) (filters []filter.Filter, c Condition) {
	c.partial = true
	for _, part := range parts {
		filters, c.depends = append(filters, part.asFilter()), max(c.depends, part.depends)
	}
	return filters, c
}

// All selects the emails that match every part.
func All(parts ...Condition) Condition {
	parts = slices.DeleteFunc(slices.Clone(parts), func(c Condition) bool { return c.filter == nil })
	switch len(parts) {
	case 0:
		return Condition{}
	case 1:
		return parts[0]
	}
	filters, c := combine(parts)
	for _, part := range parts {
		c.mailbox = cmp.Or(c.mailbox, part.mailbox)
	}
	c.filter = filter.And(filters)
	return c
}

// Any selects the emails that match some part.
func Any(parts ...Condition) Condition {
	filters, c := combine(parts)
	c.filter = filter.Or(filters)
	return c
}

// None selects the emails that match no part.
func None(parts ...Condition) Condition {
	c := Any(parts...)
	c.filter = filter.Not{Filter: c.filter}
	return c
}

// InMailbox selects the emails of a mailbox.
func (v *View) InMailbox(id int64) Condition {
	if v.Mailbox(id) == nil {
		id = -1 // not everywhere
	}
	c := v.Where(Property{depends: onMailboxes, holds: func(e *Email) bool { return e.in(id) }})
	c.mailbox, c.partial = id, false
	return c
}

// Outside selects the emails that are in some mailbox other than these.
func (v *View) Outside(ids ...int64) Condition {
	ids = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(ids))),
		func(id int64) bool { return v.Mailbox(id) == nil })
	return v.Where(Property{depends: onMailboxes, holds: func(e *Email) bool { return e.outside(ids...) }})
}

// Property is true or false for each email of a view. It serves one goroutine.
type Property struct {
	name    string // identifies it as an order
	depends dependence
	holds   func(*Email) bool
}

// Where selects the emails that have a property.
func (v *View) Where(p Property) Condition {
	return Condition{depends: p.depends, partial: true, filter: filter.Func{Needs: filter.NeedMetadata,
		Test: func(m *filter.Message) bool { return p.holds(v.Email(m.ID)) }}}
}

// HasKeyword returns the property that an email has a keyword, in any case.
func (v *View) HasKeyword(keyword string) Property {
	keyword = strings.ToLower(keyword)
	return Property{"keyword " + keyword, onKeywords, func(e *Email) bool { return e.Has(keyword) }}
}

// SomeInThread returns the property that an email of the same thread has a keyword.
func (v *View) SomeInThread(keyword string) Property { return v.inThread(keyword, true) }

// AllInThread returns the property that all emails of the same thread have a keyword.
func (v *View) AllInThread(keyword string) Property { return v.inThread(keyword, false) }

// inThread returns the property that has the value decisive if HasKeyword has that value for some
// email of the thread.
func (v *View) inThread(keyword string, decisive bool) Property {
	const longThread = 16 // emails, from which the answer is remembered
	has, known := v.HasKeyword(keyword).holds, map[string]bool{}
	return Property{fmt.Sprint("thread ", decisive, " ", keyword), onThread, func(e *Email) bool {
		found, done := known[e.Thread]
		if !done {
			members := v.Thread(e.Thread)
			found = slices.ContainsFunc(members, func(e *Email) bool { return has(e) == decisive })
			if len(members) >= longThread {
				known[e.Thread] = found
			}
		}
		return found == decisive
	}}
}

// describe sets the metadata that filters read.
func (e *Email) describe(it *storage.Item) {
	it.MessageID, it.Size, it.InternalDate = e.ID, e.Size, time.Unix(e.Received, 0)
}
