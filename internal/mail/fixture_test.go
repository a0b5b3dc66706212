package mail

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	netmail "net/mail"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// fixture is a service with three users. It is also the service's Sender.
type fixture struct {
	*storagetest.Fixture
	*submit.Service // delivers notices
	t               *testing.T
	ctx             context.Context
	service         *Service
	ann, bob, carol *User

	sent    []sentMessage
	refusal error // of Send
}

type sentMessage struct {
	submit.Request
	text string
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Fixture: storagetest.NewFixture(t), t: t, ctx: t.Context()}
	f.Service = submit.New(submit.Config{Logger: slog.New(slog.DiscardHandler), Clock: f.Clock.Now,
		Store: f.Store, Preferences: f.Store, Scripts: f.Store.Scripts()})
	f.service = New(Config{Store: f.Store, Index: f.MailIndex, Sender: f, Now: f.Clock.Now,
		Logger: slog.New(slog.DiscardHandler)})
	f.ann = f.service.For(f.AddAccount("ann@example.org"))
	f.bob = f.service.For(f.AddAccount("bob@example.org"))
	f.carol = f.service.For(f.AddAccount("carol@example.org"))
	return f
}

// withAndWithoutIndex runs a test on a service that has an index, and on one that scans.
func withAndWithoutIndex(t *testing.T, test func(*testing.T, *fixture)) {
	t.Run("index", func(t *testing.T) { test(t, newFixture(t)) })
	t.Run("scan", func(t *testing.T) {
		f := newFixture(t)
		f.service.index = nil
		test(t, f)
	})
}

// Check accepts only the submitting account's own address.
func (f *fixture) Check(_ context.Context, r submit.Request) error {
	if r.Sender != r.User.Address {
		return &submit.Error{Code: 550, Text: "not your address"}
	}
	return nil
}

func (f *fixture) Send(ctx context.Context, r submit.Request) error {
	text, err := io.ReadAll(r.Message)
	if err = errors.Join(err, f.Check(ctx, r), f.refusal); err == nil {
		f.sent = append(f.sent, sentMessage{r, string(text)})
	}
	return err
}

// must returns a value, and panics on an error.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func errorOf[T any](_ T, err error) error { return err }

func (f *fixture) wantError(what string, got, want error) {
	f.t.Helper()
	if !errors.Is(got, want) {
		f.t.Errorf("%s: got error %v, want %v", what, got, want)
	}
}

func (f *fixture) want(what string, got, want any) {
	f.t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		f.t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (f *fixture) mailbox(u *User, name string) int64 {
	return must(f.Store.Mailbox(f.ctx, u.Account.ID, name)).ID
}

// put stores a message, a minute after the previous one. Its subject and its Message-ID are both
// name. parent is the name of the message that it answers, or "".
func (f *fixture) put(u *User, mailbox, name, parent string, fields ...string) Ref {
	f.Clock.Advance(time.Minute)
	if parent != "" {
		fields = append(fields, "In-Reply-To: <"+parent+"@x>")
	}
	fields = append(fields, "From: dave@x.example", "Subject: "+name, "Message-ID: <"+name+"@x>")
	raw := []byte(strings.Join(fields, "\r\n") + "\r\n\r\nText.\r\n")
	id := f.mailbox(u, mailbox)
	return Ref{id, must(f.AppendAtLevel(id, raw, f.Clock.Now()))}
}

// share gives bob rights in some of ann's mailboxes.
func (f *fixture) share(rights storage.Rights, mailboxes ...string) {
	for _, name := range mailboxes {
		f.Must(f.ann.Share(f.ctx,
			Grant{Address: f.bob.Account.Address, Mailbox: f.mailbox(f.ann, name), Rights: rights}))
	}
}

// subjects returns those of some messages, separated by spaces.
func (f *fixture) subjects(refs []Ref) string {
	var all []string
	for _, m := range must(f.service.messages(f.ctx, refs)) {
		all = append(all, m.ParseEnvelope().Subject)
	}
	return strings.Join(all, " ")
}

// contents returns the subjects in a mailbox, by UID.
func (f *fixture) contents(u *User, mailbox string) string {
	return f.subjects(must(u.SelectAll(f.ctx, f.mailbox(u, mailbox))).Refs())
}

// draft saves a message from an address to dave@x.example.
func (f *fixture) draft(u *User, from, subject string) Ref {
	return must(u.SaveDraft(f.ctx, &compose.Message{From: netmail.Address{Address: from},
		To: compose.Addresses("dave@x.example"), Subject: subject, Date: f.Clock.Now(),
		ID: "<" + subject + "@x>"}, Ref{}))
}

// submit puts a new message of a user into the outbox.
func (f *fixture) submit(u *User, subject string, delay time.Duration) int64 {
	return must(u.Submit(f.ctx,
		Submission{Draft: f.draft(u, u.Account.Address, subject), Due: f.Clock.Now().Add(delay)}))
}

// after lets time pass and has the service do what is due.
func (f *fixture) after(d time.Duration) {
	f.Clock.Advance(d)
	f.service.ProcessDue(f.ctx)
}
