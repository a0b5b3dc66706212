package mail

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"trivet/internal/mail/filter"
	"trivet/storage"
)

// rows returns the subjects of a page, with its rows separated by commas, and its total.
func (f *fixture) rows(u *User, q Query) string {
	page := must(u.Query(f.ctx, q))
	var rows []string
	for _, row := range page.Rows {
		rows = append(rows, f.subjects(row))
	}
	text := fmt.Sprintf("%s of %d", strings.Join(rows, ", "), page.Total)
	if page.Partial {
		text += "+"
	}
	return text
}

func TestQuery(t *testing.T) {
	withAndWithoutIndex(t, func(t *testing.T, f *fixture) {
		old := f.put(f.ann, "Archive", "old", "")
		f.put(f.ann, "INBOX", "a1", "")
		f.put(f.ann, "INBOX", "b1", "")
		f.put(f.ann, "Sent", "a2", "a1")
		f.put(f.ann, "INBOX", "a3", "a2")
		f.put(f.ann, "INBOX", "c1", "")
		must(f.ann.MoveToUse(f.ctx, UseInbox, old.Selection()))
		inbox := []int64{f.mailbox(f.ann, "INBOX")}
		both := []int64{inbox[0], f.mailbox(f.ann, "Sent"), inbox[0]}
		subject := func(text string) filter.Filter { return filter.Text{In: filter.Subject, Value: text} }
		for i, test := range []struct {
			Query
			want string
		}{
			{Query{Mailboxes: inbox, Limit: 9}, "c1, a3, b1, a1, old of 5"},
			{Query{Mailboxes: both, Offset: 1, Limit: 2}, "a3, a2 of 6"},
			{Query{Mailboxes: both, Offset: 6, Limit: 2}, " of 6"},
			{Query{Mailboxes: both, Order: OldestFirst, Limit: 2}, "old, a1 of 6"},
			{Query{Mailboxes: inbox, Order: BySubject, Limit: 3}, "a1, a3, b1 of 5"},
			{Query{Mailboxes: both, Conversations: true, Limit: 9}, "c1, a3 a2 a1, b1, old of 4"},
			{Query{Mailboxes: inbox, Conversations: true, Offset: 1, Limit: 1}, "a3 a1 of 4"},
			{Query{Mailboxes: both, Conversations: true, Order: OldestFirst, Limit: 2},
				"old, a1 a2 a3 of 4"},
			{Query{Mailboxes: inbox, Conversations: true, Order: BySubject, Offset: 1, Limit: 2},
				"b1, c1 of 4"},
			{Query{Mailboxes: inbox, Conversations: true, Order: OldestFirst, Offset: 9, Limit: 2}, " of 4"},
			{Query{Mailboxes: both, Filter: filter.Smaller(1e6), Limit: 1}, "c1 of 6"},
			{Query{Mailboxes: both, Filter: subject("1"), Limit: 3}, "c1, b1, a1 of 3"},
			{Query{Mailboxes: both, Filter: subject("1"), Limit: 1}, "c1 of 1+"},
			{Query{Mailboxes: both, Filter: subject("1"), Limit: 1, CountUpTo: 9}, "c1 of 3"},
			{Query{Mailboxes: both, Filter: filter.Not{Filter: subject("1")}, Conversations: true,
				Limit: 9}, "a3 a2, old of 2"},
			{Query{Limit: 9}, " of 0"},
		} {
			f.want(fmt.Sprint("query ", i), f.rows(f.ann, test.Query), test.want)
		}
		for _, q := range []Query{
			{Mailboxes: inbox}, {Mailboxes: inbox, Offset: -1, Limit: 1},
			{Mailboxes: inbox, Offset: math.MaxInt, Limit: 1},
			{Mailboxes: both, Order: BySubject + 1, Limit: 1},
		} {
			f.want(fmt.Sprint(q), storage.KindOf(errorOf(f.ann.Query(f.ctx, q))), storage.KindInvalid)
		}
	})
}

func TestQueryKeepsTheThreadsOfAccountsApart(t *testing.T) {
	f := newFixture(t)
	shared, own := f.put(f.ann, "INBOX", "a1", ""), f.put(f.bob, "INBOX", "a2", "a1")
	f.share(MayRead, "INBOX")
	q := Query{Mailboxes: []int64{shared.Mailbox, own.Mailbox}, Conversations: true, Limit: 9}
	f.want("rows", f.rows(f.bob, q), "a2, a1 of 2")
	f.want("thread", f.subjects(must(f.bob.Threads(f.ctx, own))[own]), "a2")
}

func TestThreadsSpanMailboxes(t *testing.T) {
	withAndWithoutIndex(t, func(t *testing.T, f *fixture) {
		first := f.put(f.ann, "Archive", "a1", "")
		f.put(f.ann, "Sent", "a2", "a1")
		inbox := f.put(f.ann, "INBOX", "a3", "a2")
		trashed := f.put(f.ann, "Trash", "a4", "a3")
		f.put(f.ann, "Junk", "a5", "a3")
		f.put(f.ann, "Drafts", "a6", "a3")
		other := f.put(f.ann, "INBOX", "b1", "")
		must(f.Copy(f.ctx, inbox.Mailbox, inbox.Selection().Ranges(), first.Mailbox))

		threads := must(f.ann.Threads(f.ctx, inbox, first, trashed, other, Ref{inbox.Mailbox, 99}))
		f.want("threads", len(threads), 4)
		f.want("from the inbox", f.subjects(threads[inbox]), "a1 a2 a3")
		f.want("the copy from the inbox", threads[inbox][2], inbox)
		f.want("the copy from the archive", threads[first][2].Mailbox, first.Mailbox)
		f.want("from the trash", f.subjects(threads[trashed]), "a1 a2 a3 a4")
		f.want("another thread", f.subjects(threads[other]), "b1")

		f.share(MayRead, "INBOX", "Archive")
		f.want("for bob", f.subjects(must(f.bob.Threads(f.ctx, inbox))[inbox]), "a1 a3")
	})
}

// A backup of feature level 7 is read as it is, and nothing in it is indexed.
func TestThreadsBeforeTheIndexExists(t *testing.T) {
	f := newFixture(t)
	f.SetLevel(7)
	f.put(f.ann, "Archive", "a1", "")
	reply := f.put(f.ann, "INBOX", "a2", "a1")
	f.put(f.ann, "INBOX", "b1", "")
	q := Query{Mailboxes: []int64{reply.Mailbox}, Conversations: true, Limit: 9}
	f.want("list", f.rows(f.ann, q), "b1, a2 of 2")
	f.want("thread", f.subjects(must(f.ann.Threads(f.ctx, reply))[reply]), "a1 a2")
}
