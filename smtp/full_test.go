package smtp

import (
	"slices"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/queue"
	"trivet/storage/storagetest"
)

// withFullMember creates an alias and a group for alice and bob, and leaves bob's mailbox few free
// bytes.
func withFullMember(t *testing.T, room int64) *fixture {
	f := newFixture(t, nil)
	both := []string{"alice@example.org", "bob@example.org"}
	_, err := f.store.CreateAlias(t.Context(), "office@example.org", both)
	f.must(err)
	f.must(f.store.CreateGroup(t.Context(), storage.Group{Address: "team@example.org",
		Owner: "owner@far.example", Members: both, Senders: storage.SendersAnyone}))
	f.must(f.store.SetQuota(t.Context(), "bob@example.org", room, 0))
	return f
}

func TestFullMailboxBlocksNobodyElse(t *testing.T) {
	const text = "From: alice@example.org\r\nSubject: minutes\r\n\r\nx"
	for _, c := range []struct {
		from, to string
		told     string // who gets the bounce; empty: the postmaster
	}{
		{"ann@shop.test", "office@example.org", ""},
		{"", "office@example.org", ""},
		{"ann@shop.test", "alice@example.org bob@example.org", ""},
		{"ann@shop.test", "team@example.org", "owner@far.example"},
		{"", "team@example.org", ""},
		{"alice@example.org", "office@example.org", "alice@example.org"},
		{"alice@example.org", "team@example.org", "owner@far.example"},
	} {
		t.Run(c.from+" "+c.to, func(t *testing.T) {
			f := withFullMember(t, 10)
			talk := f.fromOutside
			if c.from == "alice@example.org" {
				talk = f.session
			}

			command := strings.Replace(send(c.from, c.to, text), "\r\nSubject",
				"\r\nMessage-ID: <1@x>\r\nSubject", 1)
			for range 2 { // a repetition makes no second copy
				if got := talk(t, command); !strings.HasSuffix(got, "250 354 250") {
					t.Fatalf("got %v, want the suffix 250 354 250", got)
				}
			}

			if n := len(inbox(t, f.store, "alice@example.org")); n != 1 {
				t.Errorf("alice has %d messages, want 1", n)
			}
			if got := f.addresses(t); got != "bob@example.org" {
				t.Fatalf("queued for %q, want bob@example.org", got)
			}
			if told := bounceRecipient(f.last(t)); told != c.told {
				t.Errorf("a failure is reported to %q, want %q", told, c.told)
			}
		})
	}
}

func TestFullMailboxAloneIsRefused(t *testing.T) {
	f := withFullMember(t, 10)
	text := send("ann@shop.test", "bob@example.org", "Subject: x\r\n\r\nx")
	if got := f.fromOutside(t, text); got != "250 250 354 452" || len(f.queued(t)) != 0 {
		t.Errorf("%s, and %d are queued", got, len(f.queued(t)))
	}

	const declared = "MAIL FROM:<ann@shop.test> SIZE=100\r\nRCPT TO:<bob@example.org>\r\n" +
		"RCPT TO:<office@example.org>\r\n"
	if got := f.fromOutside(t, declared); got != "250 452 250" {
		t.Errorf("with SIZE: %s, want 250 452 250", got)
	}

	f.must(f.store.SetForward(t.Context(), storage.Forward{Address: "bob@example.org",
		Targets: []string{"me@far.example"}, Keep: true}))
	if got := f.fromOutside(t, declared); got != "250 250 250" {
		t.Errorf("with a forward and SIZE: %s, want 250 250 250", got)
	}

	f.accepts(t, "ann@shop.test", "bob@example.org", "Subject: x\r\n\r\nx")
	if got := f.addresses(t); got != "bob@example.org me@far.example" {
		t.Errorf("with a forward, queued for %q, want bob@example.org me@far.example", got)
	}
}

func TestRoomForOneOfTwoCopies(t *testing.T) {
	f := withFullMember(t, 0)
	f.must(f.store.SetQuota(t.Context(), "bob@example.org", 0, 1))
	f.accepts(t, "ann@shop.test", "office@example.org team@example.org", "Subject: x\r\n\r\nx")
	if n := len(inbox(t, f.store, "bob@example.org")); n != 1 || len(f.queued(t)) != 1 {
		t.Errorf("bob has %d messages, and %d wait", n, len(f.queued(t)))
	}
}

func TestNoReportOfSuccessForFullMailbox(t *testing.T) {
	f := withFullMember(t, 10)
	got := f.session(t, "MAIL FROM:<alice@example.org>\r\nRCPT TO:<alice@example.org>\r\n"+
		"RCPT TO:<Bob@example.org> NOTIFY=SUCCESS\r\nDATA\r\nSubject: x\r\n\r\nx\r\n.\r\n")
	if got != "250 250 250 354 250" {
		t.Fatalf("got %v, want 250 250 250 354 250", got)
	}

	queue := f.queued(t)
	if len(queue) != 1 || queue[0].Notice != 0 || !queue[0].Notify.Wants(storage.NotifySuccess) {
		t.Errorf("queued: %+v, want one entry that still waits for its report", queue)
	}
}

func TestRuleWhoseTargetIsGoneTellsThePostmaster(t *testing.T) {
	f := newFixture(t, nil)
	bob, err := f.store.AccountByAddress(t.Context(), "bob@example.org")
	f.must(err)
	f.must(f.store.SetFilters(t.Context(), bob.ID,
		[]storage.Filter{{Subject: "order", Forward: "gone@example.org"}}))
	f.accepts(t, "ann@shop.test", bob.Address, "Subject: order\r\n\r\nx")

	if e := f.last(t); e.Address != "gone@example.org" || bounceRecipient(e) != "" {
		t.Errorf("queued: %+v, want gone@example.org with a bounce for the postmaster", e)
	}
}

// An account that was removed below feature level 8 stays in its groups and forwards.
func TestMemberWhoIsGoneIsReported(t *testing.T) {
	f := newFixture(t, nil)
	(&storagetest.Fixture{Store: f.store, T: t, Dir: f.dir}).SetLevel(7)
	both := []string{"bob@example.org", "me@far.example"}
	f.must(f.store.CreateGroup(t.Context(), storage.Group{Address: "team@example.org",
		Owner: "owner@far.example", Members: both, Senders: storage.SendersAnyone}))
	f.must(f.store.SetForward(t.Context(),
		storage.Forward{Address: "alice@example.org", Targets: both}))
	f.must(f.store.RemoveAccount(t.Context(), "bob@example.org"))
	f.must(f.store.RaiseLevel(t.Context(), storage.Level))

	f.accepts(t, "ann@shop.test", "team@example.org", "Subject: x\r\n\r\nx")
	f.accepts(t, "ann@shop.test", "alice@example.org", "Subject: x\r\n\r\nx")

	var told []string
	for _, e := range f.queued(t) {
		if e.Address == "bob@example.org" {
			told = append(told, bounceRecipient(e))
		}
	}

	if !slices.Equal(told, []string{"owner@far.example", ""}) {
		t.Errorf("failures are reported to %q, want the owner and the postmaster", told)
	}
}

// bounceRecipient returns who gets the bounce for a recipient, or "" for the postmaster.
func bounceRecipient(e storage.QueueEntry) string {
	switch {
	case e.Notify.Wants(storage.NotifyFailure):
		return e.Message.Sender
	case e.Notify&queue.NotifyPostmaster == 0:
		return "nobody"
	}
	return ""
}
