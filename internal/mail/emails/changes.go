package emails

import (
	"cmp"
	"context"
	"slices"
	"sort"
	"strings"

	"trivet/internal/mail/mailindex"
	"trivet/internal/mail/mailindex/changelog"
	"trivet/internal/mail/objectid"
	"trivet/storage"
)

// Changed names an object that may differ between two states.
type Changed struct {
	ID              string // as in package objectid
	Existed, Exists bool
	CountsOnly      bool // of a mailbox, nothing else has changed
}

// Changes lists the objects of a topic that have changed, each once.
type Changes struct {
	Objects []Changed
	State   string // after these changes
	More    bool   // State is not the view's
}

// interval is the part of the log after since and through until.
type interval struct {
	of           Topic
	since, until int64
}

// difference holds the objects that have changed in an interval, by descending id.
type difference struct {
	interval
	objects []Changed
}

// Changes returns up to limit changes of Mailboxes, Emails or Threads since a state. A longer list
// is paged by intermediate states of the form SINCE_UNTIL_ID, which name the last id returned.
func (v *View) Changes(ctx context.Context, of Topic, state string, limit int) (Changes, error) {
	in, last, err := v.parseInterval(of, state)
	if err != nil {
		return Changes{}, err
	}
	d := v.paged.Load()
	if d == nil || d.interval != in {
		if d, err = v.difference(ctx, in); err != nil {
			return Changes{}, err
		}
	}
	rest := d.objects[sort.Search(len(d.objects), func(i int) bool {
		return last == "" || compareIDs(d.objects[i].ID, last) < 0
	}):]
	if len(rest) <= limit {
		v.paged.CompareAndSwap(d, nil)
		return Changes{rest, v.formatState(in.until), in.until < v.entry(of)}, nil
	}
	v.paged.Store(d)
	next := v.formatState(in.since) + "_" + v.formatState(in.until) + "_" + rest[limit-1].ID
	return Changes{rest[:limit], next, true}, nil
}

func (v *View) parseInterval(of Topic, state string) (in interval, last string, err error) {
	in = interval{of: of, until: v.entry(of)}
	if parts := strings.SplitN(state, "_", 3); len(parts) == 3 {
		state, last = parts[0], parts[2]
		in.until, err = v.parseState(parts[1])
	}
	if err == nil {
		in.since, err = v.parseState(state)
	}
	return in, last, err
}

// compareIDs orders the ids of emails and mailboxes by age.
func compareIDs(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) }

func (v *View) difference(ctx context.Context, in interval) (*difference, error) {
	changes, err := v.history(ctx, in.of, in.since)
	if err != nil {
		return nil, err
	}
	d := &difference{interval: in}
	switch in.of {
	case Mailboxes:
		d.objects = v.changedMailboxes(changes, in.until)
	case Emails:
		for id, p := range v.rewindEmails(changes, in.until) {
			d.objects = append(d.objects, p.changed(objectid.Email(id)))
		}
	default:
		for id, p := range rewind(v, changes, in.until, func(c mailindex.Change) string { return c.Thread },
			func(id string) int { return countCopies(v.Thread(id)...) }) {
			d.objects = append(d.objects, p.changed(id))
		}
	}
	d.objects = slices.DeleteFunc(d.objects, func(c Changed) bool { return !c.Existed && !c.Exists })
	slices.SortFunc(d.objects, func(a, b Changed) int { return compareIDs(b.ID, a.ID) })
	return d, nil
}

// presence counts the copies that an object had at the two ends of an interval.
type presence struct{ before, after int }

func (p presence) changed(id string) Changed {
	return Changed{ID: id, Existed: p.before > 0, Exists: p.after > 0}
}

// gains has the number of copies that each kind of change adds.
var gains = map[changelog.Kind]int{
	changelog.MessageAdded: 1, changelog.MessageCopied: 1, changelog.MessageRemoved: -1,
	changelog.MailboxCreated: 1, changelog.MailboxDeleted: -1,
}

// rewind finds the presence of each changed object by undoing the changes on its count in the view.
func rewind[K comparable](
	v *View, changes []mailindex.Change, until int64, object func(mailindex.Change) K, count func(K) int,
) map[K]presence {
	all := map[K]presence{}
	for _, c := range changes {
		key := object(c)
		p, known := all[key]
		if !known {
			n := count(key)
			p = presence{n, n}
		}
		if c.Entry <= v.span.Newest {
			p.before -= gains[c.Kind]
			if c.Entry > until {
				p.after -= gains[c.Kind]
			}
		}
		all[key] = p
	}
	return all
}

func (v *View) rewindEmails(changes []mailindex.Change, until int64) map[int64]presence {
	return rewind(v, changes, until, func(c mailindex.Change) int64 { return c.Content },
		func(id int64) int { return countCopies(v.Email(id)) })
}

func countCopies(emails ...*Email) (n int) {
	for _, e := range emails {
		if e != nil {
			n += len(e.copies)
		}
	}
	return n
}

func (v *View) changedMailboxes(changes []mailindex.Change, until int64) (all []Changed) {
	counted := v.recounted(changes)
	changes = slices.DeleteFunc(changes, func(c mailindex.Change) bool { return !ofMailbox(c) })
	named := rewind(v, changes, until, func(c mailindex.Change) int64 { return c.Mailbox },
		func(id int64) int { return oneIf(v.Mailbox(id) != nil) })
	for id, p := range named {
		all = append(all, p.changed(objectid.Mailbox(id)))
	}
	for _, b := range v.Mailboxes {
		// The name and parent of a mailbox change when one above it is created or deleted.
		_, moved := named[b.Parent]
		moved = moved || len(named) > 0 && strings.Contains(b.Name, storage.Delimiter)
		if _, listed := named[b.ID]; !listed && (moved || counted[b.ID]) {
			all = append(all, Changed{objectid.Mailbox(b.ID), true, true, !moved})
		}
	}
	return all
}

// recounted returns the mailboxes whose counts may have changed: all that have a changed thread.
func (v *View) recounted(changes []mailindex.Change) map[int64]bool {
	mailboxes, threads := map[int64]bool{}, map[string]bool{}
	for _, c := range changes {
		mailboxes[c.Mailbox], threads[c.Thread] = true, true
	}
	for id := range threads {
		for _, e := range v.Thread(id) {
			for _, c := range e.copies {
				mailboxes[c.Mailbox] = true
			}
		}
	}
	return mailboxes
}

func oneIf(b bool) int {
	if b {
		return 1
	}
	return 0
}
