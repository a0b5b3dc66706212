package mailindex_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail/mailindex"
	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/storagetest"
)

// fixture is a store with the account ann.
type fixture struct {
	*storagetest.Fixture
	ann storage.Account
}

func newFixture(t testing.TB, level int) *fixture {
	f := storagetest.OpenFixture(t, storagetest.EmptyState(t))
	t.Cleanup(func() { f.Store.Close() })
	f.Must(f.RaiseLevel(t.Context(), level))
	return &fixture{f, f.AddAccount("ann@example.org")}
}

// mail returns a message with ids made of words: mail("c", "b", "a b") is <c@x>, which answers
// <b@x> and refers to <a@x> and <b@x>. A field without words is left out.
func mail(id, inReplyTo, references string) []byte {
	var b strings.Builder
	for i, words := range []string{id, inReplyTo, references} {
		if words != "" {
			fmt.Fprintf(&b, "%s: <%s@x>\r\n", []string{"Message-ID", "In-Reply-To", "References"}[i],
				strings.ReplaceAll(words, " ", "@x> <"))
		}
	}
	return []byte(b.String() + "Subject: s\r\n\r\ntext\r\n")
}

func (f *fixture) box(name string) storage.Mailbox {
	f.T.Helper()
	m, err := f.Mailbox(f.T.Context(), f.ann.ID, name)
	f.Must(err)
	return m
}

func (f *fixture) scope(names ...string) mailindex.Scope {
	s := mailindex.Scope{Account: f.ann.ID}
	for _, name := range names {
		s.Mailboxes = append(s.Mailboxes, f.box(name).ID)
	}
	return s
}

// add appends a message a second after the last, and returns its thread.
func (f *fixture) add(name string, raw []byte) mailbox.Thread {
	f.T.Helper()
	f.Clock.Advance(time.Second)
	box := f.box(name)
	uid, err := f.AppendAtLevel(box.ID, raw, f.Clock.Now())
	f.Must(err)
	items, err := f.Items(f.T.Context(), box.ID, uids(uid, uid), mailbox.FieldThreadID, 0)
	f.Must(err)
	return items[0].Thread
}

func (f *fixture) threadIDs(name string) (ids []string) {
	for _, it := range f.AllItems(f.box(name), mailbox.FieldThreadID) {
		ids = append(ids, it.Thread.ID)
	}
	return ids
}

func (f *fixture) flag(box int64, r []storage.Range, flags storage.Flags) {
	f.T.Helper()
	f.Must(storagetest.ErrorOf(f.StoreFlags(f.T.Context(), box,
		storage.FlagChange{UIDs: r, Op: storage.FlagsAdd, Flags: flags})))
}

func (f *fixture) expunge(box int64, r []storage.Range) {
	f.T.Helper()
	f.flag(box, r, storage.FlagDeleted)
	f.Must(storagetest.ErrorOf(f.Expunge(f.T.Context(), box, r)))
}

func uids(first, last uint32) []storage.Range { return []storage.Range{{First: first, Last: last}} }

var everything = uids(1, 1<<32-1)
