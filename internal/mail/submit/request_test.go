package submit

import (
	"bytes"
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/iotest"

	"trivet/storage"
	"trivet/storage/storagetest"
)

const hello = "From: ann@example.org\r\nSubject: hello\r\nMessage-ID: <1@example.org>\r\n\r\nhello\r\n"

type fixture struct {
	*storagetest.Fixture
	service  *Service
	ann, bob storage.Account
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Fixture: storagetest.NewFixture(t)}
	f.ann, f.bob = f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	f.service = New(Config{
		Hostname: "mx.example.org", Store: f.Store, Logger: slog.New(slog.DiscardHandler),
		Clock: storagetest.NewClock().Now, Limits: Limits{MessageBytes: 1 << 16, Recipients: 10},
		Scripts: f.Store.Scripts(), Preferences: f.Store,
		SRSKey: func(context.Context) ([]byte, error) { return []byte("a secret"), nil },
	})
	return f
}

func (f *fixture) request(text string, to ...string) Request {
	return Request{User: User{ID: f.ann.ID, Address: f.ann.Address}, Via: "HTTP", Sender: f.ann.Address, To: to,
		Message: strings.NewReader(text)}
}

func TestSendDeliversARetryOnce(t *testing.T) {
	f := newFixture(t)
	for range 2 {
		f.Must(f.service.Send(t.Context(), f.request(hello, f.bob.Address, "cat@far.example")))
	}

	if n, queued := f.Inbox(f.bob).Messages, f.Queued(storage.QueueFilter{}); n != 1 || len(queued) != 1 {
		t.Errorf("%d delivered, %d queued, want one of each", n, len(queued))
	}
}

// endless is a message that never ends.
type endless struct{}

func (endless) Read(p []byte) (int, error) {
	return copy(p, bytes.Repeat([]byte("X: y\r\n"), len(p)/6)), nil
}

func TestSendRefuses(t *testing.T) {
	f := newFixture(t)
	broken := io.MultiReader(strings.NewReader(hello), iotest.ErrReader(io.ErrUnexpectedEOF))
	for name, test := range map[string]struct {
		change func(*Request)
		status string
	}{
		"no user":            {func(r *Request) { r.User = User{} }, "5.7.1"},
		"another's address":  {func(r *Request) { r.Sender = f.bob.Address }, "5.7.1"},
		"unknown recipient":  {func(r *Request) { r.To = append(r.To, "eve@example.org") }, "5.1.1"},
		"endless message":    {func(r *Request) { r.Message = endless{} }, "5.3.4"},
		"unreadable message": {func(r *Request) { r.Message = broken }, "4.3.0"},
		"NUL beside a dot":   {func(r *Request) { r.Message = strings.NewReader(hello + "\r\n\x00.\r\n") }, "5.6.0"},
		"a second From field": {func(r *Request) {
			r.Message = strings.NewReader("From: bob@example.org\r\n" + hello)
		}, "5.6.0"},
	} {
		r := f.request(hello, f.bob.Address)
		test.change(&r)
		err := f.service.Send(t.Context(), r)
		if refusal, ok := errors.AsType[*Error](err); !ok || refusal.Status() != test.status {
			t.Errorf("%s: got %#v, want %s", name, err, test.status)
		}
	}

	if n := f.Inbox(f.bob).Messages; n != 0 {
		t.Errorf("%d refused messages were delivered, want 0", n)
	}
}

func TestPrepareLeavesStoringToTheCaller(t *testing.T) {
	f := newFixture(t)
	all, err := f.service.Prepare(t.Context(), f.request(hello, f.bob.Address))
	f.Must(err)
	defer closeContents(all)

	if len(all) != 1 || !all[0].Overflow.Always || f.Inbox(f.bob).Messages != 0 {
		t.Fatalf("got %+v, want one delivery that may overflow, and nothing stored", all)
	}

	f.Must(storagetest.ErrorOf(f.DeliverAll(t.Context(), all)))
	if n := f.Inbox(f.bob).Messages; n != 1 {
		t.Errorf("%d delivered, want 1", n)
	}
}

const received = "Return-Path: <cat@far.example>\r\nFrom: cat@far.example\r\nSubject: offer\r\n"

func TestRedirectRewritesOnlyExternalSenders(t *testing.T) {
	for sender, want := range map[string]string{
		"cat@far.example": "=far.example=cat@example.org", "bob@example.org": "bob@example.org",
	} {
		f := newFixture(t)
		text := strings.ReplaceAll(received, "cat@far.example", sender) + "\r\nx\r\n"
		f.Must(f.service.Redirect(t.Context(), f.request(text, "dan@other.example")))

		m := f.Queued(storage.QueueFilter{})[0].Message
		body := string(f.Body(m.MessageID))
		if !strings.HasSuffix(m.Sender, want) || !strings.Contains(body, "From: "+sender) {
			t.Errorf("queued from %s:\n%s\nwant the sender of the test case, and an unchanged From", m.Sender, body)
		}
		if err := f.service.Redirect(t.Context(), f.request(body, "dan@other.example")); err == nil {
			t.Error("a loop was not detected")
		}
	}
}

func TestRejectBouncesOnce(t *testing.T) {
	f := newFixture(t)
	for range 2 {
		f.Must(f.service.Reject(t.Context(), f.request(""), []byte(received), "no\r\n\r\nthanks"))
	}

	queued := f.Queued(storage.QueueFilter{})
	if len(queued) != 1 || queued[0].Address != "cat@far.example" || queued[0].Message.Sender != "" {
		t.Fatalf("queued %+v, want one bounce to cat@far.example", queued)
	}

	body := string(f.Body(queued[0].Message.MessageID))
	for _, want := range []string{"rejected: no thanks\r\n", "Status: 5.7.1", "Subject: offer"} {
		if !strings.Contains(body, want) {
			t.Errorf("no %q in\n%s", want, body)
		}
	}
}
