package emails

import (
	"cmp"
	"maps"
	"slices"

	"trivet/internal/mail/mailindex"
)

// catalog holds the emails of a view in copy-on-write B-trees, so a change costs the size of its
// thread and readers need no lock.
type catalog struct {
	emails    sortedSet[*Email]
	threads   sortedSet[thread]
	lists     map[int64]*list // by mailbox, and everywhere
	trash     int64           // the mailbox whose unread threads are counted apart
	spellings spellings
}

// everywhere stands for all mailboxes of a view.
const everywhere = 0

type thread struct {
	id     string
	emails []*Email // oldest first
}

// list holds the emails of a mailbox, oldest first.
type list struct {
	emails                sortedSet[*Email]
	heads                 sortedSet[*Email] // the newest of each thread
	unread, unreadThreads int
}

func newCatalog(trash int64) *catalog {
	return &catalog{newSortedSet(func(a, b *Email) bool { return a.ID < b.ID }),
		newSortedSet(func(a, b thread) bool { return a.id < b.id }), map[int64]*list{}, trash, newSpellings()}
}

func (c *catalog) list(mailbox int64) *list {
	if l := c.lists[mailbox]; l != nil {
		return l
	}
	older := func(a, b *Email) bool { return oldestFirst(a, b) < 0 }
	return &list{emails: newSortedSet(older), heads: newSortedSet(older)}
}

// Email returns the email with an id, or nil.
func (c *catalog) Email(id int64) *Email {
	e, _ := c.emails.Get(&Email{ID: id})
	return e
}

// Thread returns the emails of a thread, oldest first. The list must not be modified.
func (c *catalog) Thread(id string) []*Email {
	t, _ := c.threads.Get(thread{id: id})
	return t.emails
}

// Counts are the numbers of RFC 8621 section 2.
type Counts struct{ Emails, UnreadEmails, Threads, UnreadThreads int }

// Counts returns the numbers of a mailbox.
func (c *catalog) Counts(mailbox int64) Counts {
	l := c.list(mailbox)
	return Counts{l.emails.Len(), l.unread, l.heads.Len(), l.unreadThreads}
}

// with returns a catalog that has the present state of some messages. It reorders items, and must
// not run twice at a time on one catalog.
func (c *catalog) with(items []mailindex.Item) *catalog {
	slices.SortFunc(items, func(a, b mailindex.Item) int {
		return cmp.Or(cmp.Compare(a.Content, b.Content), comparePlaces(a.Place, b.Place))
	})
	items = slices.Compact(items)
	r := revision{catalog: &catalog{copySet(c.emails), copySet(c.threads), maps.Clone(c.lists), c.trash,
		spellings{copyMap(c.spellings.sortedMap)}},
		copied: map[int64]bool{}, joining: map[string][]*Email{}}
	for _, it := range items {
		r.spellings.learn(it.Keywords)
	}
	for len(items) > 0 {
		n := 1
		for n < len(items) && items[n].Content == items[0].Content {
			n++
		}
		old := c.Email(items[0].Content)
		r.replace(old, updated(old, items[:n]))
		items = items[n:]
	}
	for _, id := range r.touched {
		r.rebuildThread(id, c.Thread(id))
	}
	maps.DeleteFunc(r.lists, func(_ int64, l *list) bool { return l.emails.Len() == 0 })
	return r.catalog
}

// revision is a catalog that is being changed.
type revision struct {
	*catalog
	copied  map[int64]bool      // the lists that no earlier catalog has
	touched []string            // threads
	joining map[string][]*Email // the new values for each of them
}

func (r *revision) writable(mailbox int64) *list {
	if !r.copied[mailbox] {
		l := *r.list(mailbox)
		l.emails, l.heads = copySet(l.emails), copySet(l.heads)
		r.lists[mailbox], r.copied[mailbox] = &l, true
	}
	return r.lists[mailbox]
}

// replace exchanges two values of an email, either of which may be nil.
func (r *revision) replace(old, e *Email) {
	if old != nil {
		r.countEmail(old, -1)
		r.touch(old.Thread)
	}
	if e != nil {
		r.countEmail(e, 1)
		r.touch(e.Thread, e)
	}
}

// touch takes a thread out of the counts until it is rebuilt.
func (r *revision) touch(id string, joining ...*Email) {
	earlier, known := r.joining[id]
	if !known {
		r.touched = append(r.touched, id)
		r.countThread(r.Thread(id), -1)
	}
	r.joining[id] = append(earlier, joining...)
}

// put adds an email to a tree if n is 1, and removes it if n is -1.
func put(tree sortedSet[*Email], e *Email, n int) {
	if n > 0 {
		tree.Load(e) // like Set, but faster at the end
	} else {
		tree.Delete(e)
	}
}

func (r *revision) countEmail(e *Email, n int) {
	put(r.emails, e, n)
	for _, id := range append(e.Mailboxes(), everywhere) {
		l := r.writable(id)
		put(l.emails, e, n)
		if e.unread() {
			l.unread += n
		}
	}
}

func (r *revision) rebuildThread(id string, old []*Email) {
	emails := r.joining[id]
	for _, e := range old {
		if r.Email(e.ID) == e {
			emails = append(emails, e)
		}
	}
	slices.SortFunc(emails, oldestFirst)
	r.countThread(emails, 1)
	if len(emails) == 0 {
		r.threads.Delete(thread{id: id})
	} else {
		r.threads.Set(thread{id, emails})
	}
}

// countThread counts a thread as unread wherever its unread emails are, except that the trash and
// the other mailboxes ignore each other.
func (r *revision) countThread(emails []*Email, n int) {
	var unreadInTrash, unreadElsewhere bool
	heads := map[int64]*Email{}
	for _, e := range emails {
		heads[everywhere] = e
		for _, c := range e.copies {
			heads[c.Mailbox] = e
		}
		unreadInTrash = unreadInTrash || e.unread() && e.in(r.trash)
		unreadElsewhere = unreadElsewhere || e.unread() && e.outside(r.trash)
	}
	for id, e := range heads {
		l := r.writable(id)
		put(l.heads, e, n)
		if id == r.trash && unreadInTrash || id != r.trash && unreadElsewhere {
			l.unreadThreads += n
		}
	}
}
