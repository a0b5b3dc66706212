package emails

import (
	"context"
	"fmt"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

type fixture struct {
	*storagetest.Fixture
	ctx      context.Context
	views    *Views
	ann, bob int64
}

func newFixture(t *testing.T) *fixture {
	f := storagetest.NewFixture(t)
	return &fixture{f, t.Context(), NewViews(f.MailIndex, f.Store),
		f.AddAccount("ann@example.org").ID, f.AddAccount("bob@example.org").ID}
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (f *fixture) want(what string, got, want any) {
	f.T.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		f.T.Fatalf("%s:\n got %v\nwant %v", what, got, want)
	}
}

// view returns a user's view of ann's account.
func (f *fixture) view(user int64) *View { return must(f.views.View(f.ctx, user, f.ann)) }

func (f *fixture) box(name string) storage.Mailbox { return must(f.Mailbox(f.ctx, f.ann, name)) }

func (f *fixture) share(name string, rights storage.Rights) {
	f.Must(f.SetRights(f.ctx, f.box(name).ID, "bob@example.org", 0, rights))
}

// message returns the content with a number. Four in a row form a thread.
func (f *fixture) message(n int) *storage.Content {
	return f.Content(fmt.Appendf(nil, "Message-ID: <%d@x>\r\nReferences: <t%d@x>\r\n\r\n%*s", n, n/4, n%3, ""))
}

// add appends a message and returns its id.
func (f *fixture) add(name string, n int) int64 {
	c := f.message(n)
	hash := c.Hash()
	must(f.Append(f.ctx, f.box(name).ID, c, 0, nil, time.Unix(int64(n), 0)))
	return must(f.MailIndex.ContentID(f.ctx, hash[:]))
}

func (f *fixture) flag(name string, uid uint32, flags storage.Flags) {
	must(f.StoreFlags(f.ctx, f.box(name).ID,
		storage.FlagChange{UIDs: []storage.Range{{First: uid, Last: uid}}, Op: storage.FlagsAdd, Flags: flags}))
}
