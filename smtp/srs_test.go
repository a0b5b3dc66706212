package smtp

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"trivet/internal/mail/envelope"
	"trivet/storage"
)

// foreignAddresses are accepted as senders, though most could not name an account here.
var foreignAddresses = []string{
	"SRS0=ab12=XY=mail.shop.test=0100019aa1156a2e-e87a1268-760d-40b2-864c-19a3567ea8260@relay.test",
	"SRS0+ab12=XY=shop.test=news@relay.test",
	"srs0-team@shop.test",
	"srs1=a=b@shop.test",
	strings.Repeat("x", 65) + "@shop.test",
	strings.Repeat("x", 255) + "@" + strings.Repeat("shop.", 20) + "test",
	"news@mail_out.shop.test",
	"news@r3--eu.shop.test",
	`"ann,bob"@shop.test`,
	"news@[192.0.2.7]",
}

// last returns the recipient that was queued last.
func (f *fixture) last(t *testing.T) storage.QueueEntry {
	t.Helper()
	queue := f.queued(t)
	if len(queue) == 0 {
		t.Fatal("the queue is empty")
	}
	return queue[len(queue)-1]
}

func (f *fixture) accepts(t *testing.T, from, to, text string) {
	t.Helper()
	want := "250 " + strings.Repeat("250 ", len(strings.Fields(to))) + "354 250"
	if got := f.fromOutside(t, send(from, to, text)); got != want {
		t.Fatalf("from %s to %s: %s, want %v", from, to, got, want)
	}
}

func TestForwardsAndBouncesForEverySender(t *testing.T) {
	f := newFixture(t, nil)
	f.must(f.store.SetForward(t.Context(),
		storage.Forward{Address: "bob@example.org", Targets: []string{"me@far.example"}}))
	alice, err := f.store.AccountByAddress(t.Context(), "alice@example.org")
	f.must(err)
	f.must(f.store.SetFilters(t.Context(), alice.ID,
		[]storage.Filter{{Subject: "order", Forward: "me@far.example"}}))

	for i, sender := range foreignAddresses {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			for _, to := range []string{"bob@example.org", alice.Address} {
				f.accepts(t, sender, to, "Subject: order\r\n\r\nx")
				rewritten := f.last(t).Message.Sender
				if !strings.HasSuffix(rewritten, "@example.org") {
					t.Fatalf("forwarded from %s, want the suffix @example.org", rewritten)
				}

				f.accepts(t, "", rewritten, "Subject: failed for "+to+"\r\n\r\nx")
				if got := f.last(t).Address; got != sender {
					t.Errorf("the bounce goes to %s, want %s", got, sender)
				}
			}
		})
	}

	f.accepts(t, "alice+"+strings.Repeat("x", 70)+"@example.org", "bob@example.org", "A: b\r\n\r\nx")
}

func TestForwardOfPostmasterWithoutDomain(t *testing.T) {
	f := newFixture(t, nil)
	f.must(f.store.SetForward(t.Context(),
		storage.Forward{Address: "alice@example.org", Targets: []string{"me@far.example"}}))

	if to, _ := f.store.Resolve(t.Context(), "postmaster@example.org"); !to.Known() {
		_, err := f.store.CreateAlias(t.Context(), "postmaster@example.org",
			[]string{"alice@example.org"})
		f.must(err)
	}

	f.accepts(t, "ann@shop.test", "postmaster", "Subject: x\r\n\r\nx")
	if sender := f.last(t).Message.Sender; !strings.HasSuffix(sender, "@example.org") {
		t.Errorf("forwarded from %q, want the suffix @example.org", sender)
	}
}

func TestRepliesReachEverySender(t *testing.T) {
	f := newFixture(t, nil)
	f.must(f.store.SetVacation(t.Context(),
		storage.Vacation{Address: "bob@example.org", Text: "Away."}))

	for _, sender := range foreignAddresses[4:] { // the others look like robots
		f.accepts(t, sender, "bob@example.org", "To: bob@example.org\r\n\r\nx")
		if got := f.last(t).Address; got != sender {
			t.Errorf("the automatic reply to %s went to %s", sender, got)
		}
		text := send("alice@example.org", sender, "From: alice@example.org\r\n\r\nx")
		if got := f.session(t, text); got != "250 250 354 250" {
			t.Errorf("a user writes to %s: %s, want 250 250 354 250", sender, got)
		}
	}
}

func TestForeignTargetsAndMembers(t *testing.T) {
	f := newFixture(t, nil)
	bob, err := f.store.AccountByAddress(t.Context(), "bob@example.org")
	f.must(err)

	for i, target := range foreignAddresses[4:] {
		team := fmt.Sprint("team", i, "@example.org")
		alias := fmt.Sprint("alias", i, "@example.org")
		targets := []string{target}
		f.must(f.store.CreateGroup(t.Context(), storage.Group{Address: team, Owner: target,
			Members: targets, Senders: storage.SendersMembers}))
		_, err := f.store.CreateAlias(t.Context(), alias, targets)
		f.must(err)
		f.must(f.store.SetForward(t.Context(),
			storage.Forward{Address: "alice@example.org", Targets: targets}))
		f.must(f.store.SetFilters(t.Context(), bob.ID,
			[]storage.Filter{{Subject: "order", Forward: target}}))

		for _, to := range []string{team, alias, "alice@example.org", bob.Address} {
			before := len(f.queued(t))
			f.accepts(t, target, to, "From: <"+target+">\r\nSubject: order\r\n\r\nx")
			if got := f.last(t).Address; len(f.queued(t)) != before+1 ||
				envelope.Quote(got) != target {
				t.Errorf("mail to %s goes to %s, want %s", to, got, target)
			}
		}
	}
}

func TestTemporaryFailureHasItsCauseInTheLog(t *testing.T) {
	for _, c := range []struct {
		change func(*Config)
		want   string
	}{
		{func(c *Config) {
			c.SRSKey = func(context.Context) ([]byte, error) { return nil, errors.New("the cause") }
		}, "250 250 354 451"},
		{func(c *Config) {
			c.Healthy = func(context.Context) error { return errors.New("the cause") }
		}, "451"},
	} {
		var log lockedBuffer
		f := newFixture(t, func(cfg *Config) {
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			c.change(cfg)
		})

		f.must(f.store.SetForward(t.Context(),
			storage.Forward{Address: "bob@example.org", Targets: []string{"me@far.example"}}))
		got := f.fromOutside(t, send("ann@shop.test", "bob@example.org", "Subject: x\r\n\r\nx"))
		if !strings.HasPrefix(got, c.want) || !strings.Contains(log.String(), "the cause") {
			t.Errorf("%s, want %s; the log:\n%s", got, c.want, log.String())
		}
	}
}
