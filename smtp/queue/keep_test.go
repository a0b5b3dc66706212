package queue

import (
	"crypto/sha256"
	"slices"
	"strings"
	"testing"

	"trivet/internal/mail/keeper"
	"trivet/storage"
	"trivet/storage/engine"
)

const foreignMessage = "From: Carl <carl@example.com>\r\nSubject: offer\r\n\r\ntext\r\n"

// passOn queues a message from another server, as a forward of alice does.
func (f *fixture) passOn(raw, sender string, notify storage.Notify, alsoTo ...int64) {
	f.t.Helper()
	content, err := f.Prepare(f.t.Context(), strings.NewReader(raw))
	f.must(err)
	defer content.Close()

	_, err = f.Deliver(f.t.Context(), storage.Delivery{
		Transaction: sha256.Sum256([]byte(raw)), Content: content, Received: f.clock.Now(), Recipients: alsoTo,
		Trail: &storage.Trail{ID: "forwarded", Remote: "192.0.2.9", For: f.alice.Address},
		Outbound: &storage.Outbound{Sender: sender,
			Recipients: []storage.OutboundRecipient{{Address: "alice@example.net", Notify: notify}}},
	})
	f.must(err)
}

// fates returns those in the notes for keepers.
func (f *fixture) fates() string {
	f.t.Helper()
	fates, err := engine.List(f.t.Context(), f.Core.(*engine.Engine), "SELECT fate FROM keeper_note ORDER BY id", engine.FirstText)
	f.must(err)
	return strings.Join(fates, " ")
}

func TestMailThatCannotBeReturnedIsKept(t *testing.T) {
	large := foreignMessage + strings.Repeat("a line of a large message\r\n", maxReturned/20)
	for name, c := range map[string]struct {
		raw, sender           string
		notify                storage.Notify
		takesBounces, hasCopy bool
		bounces               int
		fate                  keeper.Fate // in the note for the keeper
	}{
		"returned":       {raw: foreignMessage, sender: "carl@example.com", takesBounces: true, bounces: 1},
		"bounce refused": {raw: foreignMessage, sender: "carl@example.com", fate: keeper.Kept},
		"too large":      {raw: large, sender: "carl@example.com", takesBounces: true, bounces: 1, fate: keeper.Kept},
		"null sender":    {raw: foreignMessage, fate: keeper.Kept},
		"has a copy":     {raw: foreignMessage, sender: "carl@example.com", hasCopy: true, fate: keeper.Failed},
		"forged sender": {raw: foreignMessage, sender: "carl@example.com", notify: storage.NotifyNever,
			takesBounces: true, fate: keeper.Kept},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.must(f.SetForward(t.Context(), storage.Forward{Address: f.alice.Address, Targets: []string{"alice@example.net"}}))
			relay := f.smarthost(storage.QueueRoute{}, func(r *remote) {
				r.final = func(m received) string {
					if c.takesBounces && strings.HasPrefix(m.mail, "FROM:<>") {
						return ""
					}
					return "554 Message rejected: Email address is not verified"
				}
			})

			if c.hasCopy {
				f.passOn(c.raw, c.sender, c.notify, f.alice.ID)
			} else {
				f.passOn(c.raw, c.sender, c.notify)
			}
			f.start()
			f.drained()

			want := []string{c.raw}
			if c.fate == "" {
				want = nil
			}
			if stored := f.inbox(); !slices.Equal(stored, want) || len(relay.got()) != c.bounces || f.fates() != string(c.fate) {
				t.Errorf("the mailbox has %.300q, %d bounces were sent, and the notes say %q; want %.300q, %d and %q",
					stored, len(relay.got()), f.fates(), want, c.bounces, c.fate)
			}
		})
	}
}

func TestUserKeepsTheBounceOfAColleaguesForward(t *testing.T) {
	f := newFixture(t)
	f.must(f.SetForward(t.Context(), storage.Forward{Address: f.alice.Address, Targets: []string{"alice@example.net"}}))
	f.smarthost(storage.QueueRoute{}, func(r *remote) {
		r.final = func(received) string { return "550 5.1.1 No such user" }
	})

	content, err := f.Prepare(t.Context(), strings.NewReader("Subject: offer\r\n\r\ntext\r\n"))
	f.must(err)
	defer content.Close()

	_, err = f.Deliver(t.Context(), storage.Delivery{Content: content, Received: f.clock.Now(),
		Trail:    &storage.Trail{ID: "forwarded", Via: "ESMTPSA " + f.alice.Address, Sender: f.alice.Address, For: "bob@example.org"},
		Outbound: &storage.Outbound{Sender: f.alice.Address, Recipients: []storage.OutboundRecipient{{Address: "bob@example.net"}}},
	})
	f.must(err)
	f.start()
	f.drained()

	if stored := f.inbox(); len(stored) != 1 || !strings.Contains(stored[0], "Subject: Undelivered: offer") || f.fates() != "kept" {
		t.Errorf("the mailbox has %.600q, and the notes say %q; want the bounce and a note", stored, f.fates())
	}
}
