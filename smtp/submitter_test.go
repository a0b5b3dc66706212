package smtp

import (
	"errors"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// A message that does not arrive by SMTP is handled like a submitted message: sender check, repair, signing, queueing and duplicate
// detection.
func TestSubmitterOfTheServer(t *testing.T) {
	f := newFixture(t, nil)
	f.giveKey(t, "example.org")
	server := New(Config{Hostname: "mail.example.org", Store: f.store, Auth: auth.NewAuthenticator(f.store, auth.Config{}), SpoolDir: t.TempDir(), Node: "n1"})
	alice, err := f.store.AccountByAddress(t.Context(), "alice@example.org")
	f.must(err)

	const text = "From: Alice <alice@example.org>\r\nTo: bob@example.org\r\nBcc: eve@far.example\r\nSubject: hello\r\nMessage-ID: <1@example.org>\r\n\r\nhello\r\n"
	post := func(change func(*submit.Request)) error {
		p := submit.Request{User: submit.User{ID: alice.ID, Address: alice.Address}, Via: "HTTP", Sender: alice.Address,
			To: []string{"bob@example.org", "eve@far.example"}, Message: strings.NewReader(text)}
		if change != nil {
			change(&p)
		}
		return server.Submitter().Send(t.Context(), p)
	}

	f.must(post(nil))
	f.must(post(nil)) // its repetition

	queued := f.queued(t)
	if len(queued) != 1 || queued[0].Address != "eve@far.example" {
		t.Fatalf("queued %+v, want only eve@far.example", queued)
	}

	body := f.body(t, queued[0])
	for _, want := range []string{"DKIM-Signature:", " with HTTP id ", "Date: ", "Subject: hello\r\n"} {
		if !strings.Contains(body, want) {
			t.Errorf("no %q in\n%s", want, body)
		}
	}

	if strings.Contains(body, "Bcc") {
		t.Error("the blind copy is shown")
	}

	bob, err := f.store.AccountByAddress(t.Context(), "bob@example.org")
	f.must(err)
	inbox, err := f.store.Mailbox(t.Context(), bob.ID, storage.Inbox)
	f.must(err)

	if inbox.Messages != 1 {
		t.Errorf("bob has %d, want 1", inbox.Messages)
	}

	for name, test := range map[string]struct {
		change func(*submit.Request)
		says   string
	}{
		"another's address":         {func(p *submit.Request) { p.Sender = "bob@example.org" }, "may not send as bob@example.org"},
		"another's name in From":    {func(p *submit.Request) { p.Message = strings.NewReader(strings.Replace(text, "<alice@", "<bob@", 1)) }, "may not send as bob@example.org"},
		"nobody":                    {func(p *submit.Request) { p.To = nil }, "recipients"},
		"what is no address":        {func(p *submit.Request) { p.To = []string{"x> SIZE=1 <y@z.example"} }, "is not a valid address"},
		"an address nobody has":     {func(p *submit.Request) { p.To = []string{"nobody@example.org"} }, "nobody@example.org"},
		"a NUL":                     {func(p *submit.Request) { p.Message = strings.NewReader("X: \x00\r\n" + text) }, "NUL"},
		"a header that is no field": {func(p *submit.Request) { p.Message = strings.NewReader("no field\r\n" + text) }, "not a header field"},
	} {
		err := post(test.change)
		var refused *submit.Error
		if !errors.As(err, &refused) || refused.Temporary() || !strings.Contains(err.Error(), test.says) {
			t.Errorf("%s: %v, want a permanent refusal with the case's reason", name, err)
		}
	}

	err = post(func(p *submit.Request) { p.To = []string{"nobody@example.org"} })
	var unknown *submit.Error
	if !errors.As(err, &unknown) || unknown.Status() != "5.1.1" || unknown.Recipient != "nobody@example.org" {
		t.Errorf("got %#v, want 5.1.1 for nobody@example.org", err)
	}
	if len(f.queued(t)) != 1 {
		t.Error("what was refused is queued")
	}
	if incoming := New(Config{Store: f.store}); incoming.Submitter() != nil {
		t.Error("a server for mail from outside has a submitter")
	}
}
