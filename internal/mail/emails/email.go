package emails

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/mail/acl"
	"trivet/internal/mail/mailindex"
	"trivet/storage"
)

// Email is a content with its copies in the mailboxes of a view. It must not be modified.
type Email struct {
	ID       int64 // of the content
	Thread   string
	Size     int64
	Received int64 // Unix seconds; the earliest of the copies

	marks             // \Seen if every copy has it, any other if some copy has it
	copies []instance // by place, at least one
}

// instance is one copy of an email.
type instance struct {
	mailindex.Place
	marks
	received int64
}

func comparePlaces(a, b mailindex.Place) int {
	return cmp.Or(cmp.Compare(a.Mailbox, b.Mailbox), cmp.Compare(a.UID, b.UID))
}

func oldestFirst(a, b *Email) int {
	if a.Received != b.Received {
		return cmp.Compare(a.Received, b.Received)
	}
	return cmp.Compare(a.ID, b.ID)
}

// Place returns where one of the copies is.
func (e *Email) Place() mailindex.Place { return e.copies[0].Place }

// Mailboxes returns the mailboxes that have the email, ascending.
func (e *Email) Mailboxes() []int64 {
	ids := make([]int64, len(e.copies))
	for i, c := range e.copies {
		ids[i] = c.Mailbox
	}
	return slices.Compact(ids)
}

func (e *Email) in(mailbox int64) bool {
	return slices.ContainsFunc(e.copies, func(c instance) bool { return c.Mailbox == mailbox })
}

func (e *Email) outside(mailboxes ...int64) bool {
	return slices.ContainsFunc(e.copies, func(c instance) bool {
		return !slices.Contains(mailboxes, c.Mailbox)
	})
}

func (e *Email) unread() bool { return e.flags&(storage.FlagSeen|storage.FlagDraft) == 0 }

// updated returns an email with the present state of some copies, which are sorted by place. nil
// stands for an email without copies.
func updated(old *Email, items []mailindex.Item) *Email {
	e := &Email{ID: items[0].Content}
	if old != nil {
		e.Thread, e.Size = old.Thread, old.Size
		e.copies = slices.DeleteFunc(slices.Clone(old.copies), func(c instance) bool {
			_, changed := slices.BinarySearchFunc(items, c.Place,
				func(it mailindex.Item, p mailindex.Place) int { return comparePlaces(it.Place, p) })
			return changed
		})
	}
	for _, it := range items {
		if it.Exists {
			e.Thread, e.Size = it.Thread, it.Size
			e.copies = append(e.copies, instance{it.Place, storedMarks(it), it.Received})
		}
	}
	if len(e.copies) == 0 {
		return nil
	}
	slices.SortFunc(e.copies, func(a, b instance) int { return comparePlaces(a.Place, b.Place) })
	e.marks, e.Received = e.copies[0].marks, e.copies[0].received
	for _, c := range e.copies[1:] {
		e.marks, e.Received = e.merge(c.marks), min(e.Received, c.received)
	}
	return e
}

// systemFlags maps keywords to the flags of IMAP (RFC 8621 section 4.1.1).
var systemFlags = map[string]storage.Flags{
	"$seen": storage.FlagSeen, "$answered": storage.FlagAnswered,
	"$flagged": storage.FlagFlagged, "$draft": storage.FlagDraft,
}

// marks is a set of keywords in the form in which it is stored.
type marks struct {
	flags  storage.Flags
	others string // in lower case, sorted, separated by spaces
}

func marksOf(keywords []string) (m marks) {
	var others []string
	for _, k := range keywords {
		if k = strings.ToLower(k); systemFlags[k] == 0 {
			others = append(others, k)
		}
		m.flags |= systemFlags[k]
	}
	slices.Sort(others)
	m.others = strings.Join(slices.Compact(others), " ")
	return m
}

// storedMarks leaves out the IMAP keywords that would be mistaken for flags, such as $Seen.
func storedMarks(it mailindex.Item) marks {
	return marks{it.Flags, marksOf(strings.Fields(it.Keywords)).others}
}

// Keywords returns all keywords in lower case, in no order.
func (m marks) Keywords() []string {
	all := strings.Fields(m.others)
	for k, flag := range systemFlags {
		if m.flags&flag != 0 {
			all = append(all, k)
		}
	}
	return all
}

// Has reports whether a keyword in lower case is set.
func (m marks) Has(keyword string) bool {
	return m.flags&systemFlags[keyword] != 0 || slices.Contains(strings.Fields(m.others), keyword)
}

func (m marks) merge(o marks) marks {
	return marks{(m.flags|o.flags)&^storage.FlagSeen | m.flags&o.flags,
		marksOf(strings.Fields(m.others + " " + o.others)).others}
}

func (m marks) without(o marks) marks {
	return marks{m.flags &^ o.flags, strings.Join(slices.DeleteFunc(strings.Fields(m.others), o.Has), " ")}
}

func (m marks) within(o marks) marks { return m.without(m.without(o)) }

// rights returns the rights that setting or clearing the keywords needs.
func (m marks) rights() storage.Rights {
	return acl.ChangeFlags(storage.FlagsAdd, m.flags, strings.Fields(m.others))
}

// ValidKeyword reports whether text has the syntax of a keyword.
func ValidKeyword(text string) bool {
	return text != "" && len(text) <= 255 && !strings.ContainsAny(text, `(){]%*"\`) &&
		!strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}
