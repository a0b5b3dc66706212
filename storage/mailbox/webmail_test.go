package mailbox_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/storagetest"
)

func drafts(f *storagetest.Fixture, a storage.Account) mailbox.Mailbox {
	f.T.Helper()
	m, err := f.Mailbox(context.Background(), a.ID, "Drafts")
	f.Must(err)
	return m
}

// What waits to be sent can be taken back until a node begins; a node that died is succeeded by
// another.
func TestOutbox(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	drafts := drafts(f, ann)
	uid := f.MustAppend(drafts, storagetest.RawMessage(1, 100), mailbox.FlagDraft).UID
	now := f.Clock.Now()
	put := func(account int64, uid uint32) (int64, error) {
		return f.PutOutbox(ctx,
			storage.Outgoing{Account: account, Mailbox: drafts.ID, UID: uid,
				Due: now.Add(10 * time.Second), SourceMailbox: 7, SourceUID: 8,
				SourceFlag: `\Answered`})
	}
	if _, err := put(bob.ID, uid); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("another's draft: %v", err)
	}
	if _, err := put(ann.ID, uid+1); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("no draft: %v", err)
	}
	id, err := put(ann.ID, uid)
	f.Must(err)
	if _, err := put(ann.ID, uid); storage.KindOf(err) != storage.KindExists {
		t.Errorf("twice: %v", err)
	}
	due := func(at time.Duration) int {
		t.Helper()
		list, err := f.DueOutbox(ctx, now.Add(at), 10)
		f.Must(err)
		return len(list)
	}
	if due(9*time.Second) != 0 || due(10*time.Second) != 1 {
		t.Error("it is due at another time")
	}
	if list, err := f.Outbox(ctx, ann.ID); err != nil || len(list) != 1 || list[0].SourceUID != 8 ||
		list[0].UID != uid {
		t.Errorf("the outbox has %+v, %v", list, err)
	}
	if err := f.RecallOutbox(ctx, bob.ID, id); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("another takes it back: %v", err)
	}
	f.Must(f.RecallOutbox(ctx, ann.ID, id))
	if err := f.ClaimOutbox(ctx, id, time.Minute); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("sent after it was taken back: %v", err)
	}
	id, err = put(ann.ID, uid)
	f.Must(err)
	f.Must(f.ClaimOutbox(ctx, id, time.Minute))
	if err := f.RecallOutbox(ctx, ann.ID, id); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("taken back while it is sent: %v", err)
	}
	if err := f.ClaimOutbox(ctx, id, time.Minute); storage.KindOf(err) != storage.KindExists {
		t.Errorf("two nodes at once: %v", err)
	}
	f.Clock.Advance(2 * time.Minute)
	f.Must(f.ClaimOutbox(ctx, id, time.Minute)) // the first is taken for dead
	f.Must(f.EndOutbox(ctx, id, strings.Repeat("no ", 1000)))
	if list, err := f.Outbox(ctx, ann.ID); err != nil || len(list) != 1 ||
		len(list[0].Problem) != storage.MaxOutboxProblem || due(time.Hour) != 0 {
		t.Errorf("after it was refused %+v, %v", list, err)
	}
	f.Must(f.RecallOutbox(ctx, ann.ID, id))
	id, err = put(ann.ID, uid)
	f.Must(err)
	f.Must(f.EndOutbox(ctx, id, ""))
	f.Must(f.EndOutbox(ctx, id, "")) // another node was quicker
	for range storage.MaxOutbox {
		_, err = put(ann.ID,
			f.MustAppend(drafts, storagetest.RawMessage(1, 100), mailbox.FlagDraft).UID)
		f.Must(err)
	}
	if _, err := put(ann.ID, uid); storage.KindOf(err) != storage.KindTooLarge {
		t.Errorf("one too many: %v", err)
	}
	f.Sound()
}

func TestFilters(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	lists, err := f.CreateMailbox(ctx, ann.ID, "Lists", mailbox.UseNone)
	f.Must(err)
	f.Must(f.SetFilters(ctx, ann.ID, []mailbox.Filter{
		{From: "SPAMMER@", Discard: true},
		{Subject: "grüße", Mailbox: lists.ID, Flag: true},
		{From: "list", To: "ann@", Mailbox: lists.ID, Seen: true},
	}))
	for name, bad := range map[string][]mailbox.Filter{
		"no field":          {{Mailbox: lists.ID}},
		"another's mailbox": {{From: "x", Mailbox: f.Inbox(bob).ID}},
		"long":              {{From: strings.Repeat("x", mailbox.MaxFilterText+1)}},
		"two lines":         {{From: "a\nb"}}, "no address": {{From: "x", Forward: "nobody"}},
		"many": make([]mailbox.Filter, mailbox.MaxFilters+1),
	} {
		if f.SetFilters(ctx, ann.ID, bad) == nil {
			t.Errorf("%s: accepted", name)
		}
	}
	deliver := func(header string, junk bool) {
		t.Helper()
		c := f.Content([]byte(header + "\r\n\r\nbody\r\n"))
		defer c.Close()
		d := storage.Delivery{Content: c, Recipients: []int64{ann.ID, bob.ID},
			Received: f.Clock.Now(), Junk: junk, Transaction: c.Hash()}
		_, err := f.Deliver(ctx, d)
		f.Must(err)
	}
	counts := func() (n [4]uint32) {
		t.Helper()
		for i, name := range []string{"INBOX", "Lists", "Trash", "Junk"} {
			m, err := f.Mailbox(ctx, ann.ID, name)
			f.Must(err)
			n[i] = m.Messages
		}
		return n
	}
	deliver("From: spammer@x.example\r\nSubject: 1", false)
	deliver("From: a@x.example\r\nSubject: =?utf-8?q?GR=C3=9C=C3=9FE?=", false)
	deliver("From: list@x.example\r\nCc: Ann <ann@example.org>\r\nSubject: 3", false)
	deliver("From: list@x.example\r\nSubject: 4", false)
	deliver("From: list@x.example\r\nTo: ann@example.org\r\nSubject: 5", true)
	if got := counts(); got != [4]uint32{1, 2, 1, 1} {
		t.Errorf("INBOX, Lists, Trash, Junk have %v", got)
	}
	items := f.AllItems(lists, 0)
	if items[0].Flags != mailbox.FlagFlagged || items[1].Flags != mailbox.FlagSeen {
		t.Errorf("flags %v %v", items[0].Flags, items[1].Flags)
	}
	if m, err := f.Mailbox(ctx, bob.ID, "INBOX"); err != nil || m.Messages != 4 {
		t.Errorf("bob has %d, %v", m.Messages, err)
	}
	// A mailbox that is gone is no reason to lose mail.
	f.Must(f.DeleteMailbox(ctx, ann.ID, "Lists"))
	deliver("From: list@x.example\r\nTo: ann@example.org\r\nSubject: 6", false)
	if m, err := f.Mailbox(ctx, ann.ID, "INBOX"); err != nil || m.Messages != 2 || m.Unseen != 1 {
		t.Errorf("INBOX has %d, %d unseen, %v", m.Messages, m.Unseen, err)
	}
	f.Must(f.SetFilters(ctx, ann.ID, nil))
	if list, err := f.Filters(ctx, ann.ID); err != nil || len(list) != 0 {
		t.Errorf("%v, %v", list, err)
	}
	f.Sound()
}

func TestPreferences(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	f.Must(f.SetPreference(ctx, ann.ID, "signature", "Ann"))
	f.Must(f.SetPreference(ctx, ann.ID, "other", "x"))
	f.Must(f.SetPreference(ctx, ann.ID, "other", ""))
	if got, err := f.Preferences(ctx, ann.ID); err != nil || len(got) != 1 ||
		got["signature"] != "Ann" {
		t.Errorf("%v, %v", got, err)
	}
	for _, bad := range [][2]string{{"", "x"}, {strings.Repeat("n", mailbox.MaxPreferenceName+1),
		"x"}, {"a", strings.Repeat("x", mailbox.MaxPreference+1)}, {"a", "\xff"}} {
		if f.SetPreference(ctx, ann.ID, bad[0], bad[1]) == nil {
			t.Errorf("%.20q is kept", bad)
		}
	}
	f.Must(f.RemoveAccount(ctx, "ann@example.org"))
	if got, err := f.Preferences(ctx, ann.ID); err != nil || len(got) != 0 {
		t.Errorf("after the account is gone: %v, %v", got, err)
	}
	if f.SetPreference(ctx, ann.ID, "signature", "Ann") == nil {
		t.Error("nobody has preferences")
	}
}

// What an account says of its correspondents is its own, bounded, and goes with it.
func TestContacts(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	f.Must(
		f.SetContacts(ctx, ann.ID, []mailbox.AddressBookEntry{{Address: "x@far.example", Name: "X"},
			{Address: "a@far.example", Hidden: true}}))
	f.Must(f.SetContacts(ctx, ann.ID,
		[]mailbox.AddressBookEntry{{Address: "x@far.example", Name: "Xenia"}}))
	list, err := f.Contacts(ctx, ann.ID)
	if err != nil ||
		!slices.Equal(list, []mailbox.AddressBookEntry{{"a@far.example", "", true},
			{"x@far.example", "Xenia", false}}) {
		t.Errorf("ann's contacts: %+v, %v", list, err)
	}
	if list, err := f.Contacts(ctx, bob.ID); err != nil || len(list) != 0 {
		t.Errorf("bob's contacts: %+v, %v", list, err)
	}
	for _, bad := range [][]mailbox.AddressBookEntry{{{Address: "nobody"}},
		{{Address: "X@far.example"}},
		{{Address: strings.Repeat("x", mailbox.MaxContactAddress) + "@b.example"}},
		{{Address: "a@b.example", Name: strings.Repeat("n", mailbox.MaxContactName+1)}},
		{{Address: "a@b.example", Name: "\xff"}},
		make([]mailbox.AddressBookEntry, mailbox.MaxContactsAtOnce+1)} {
		if err := f.SetContacts(ctx, ann.ID, bad); err == nil {
			t.Errorf("%.60v is taken", bad)
		}
	}
	many := func(from, n int) []mailbox.AddressBookEntry {
		out := make([]mailbox.AddressBookEntry, n)
		for i := range out {
			out[i].Address = fmt.Sprintf("c%d@far.example", from+i)
		}
		return out
	}
	for at := 0; at < mailbox.MaxContacts-mailbox.MaxContactsAtOnce; at += mailbox.MaxContactsAtOnce {
		f.Must(f.SetContacts(ctx, ann.ID, many(at, mailbox.MaxContactsAtOnce)))
	}
	// now they are as many as may be
	f.Must(f.SetContacts(ctx, ann.ID, many(mailbox.MaxContacts, mailbox.MaxContactsAtOnce-2)))
	if err := f.SetContacts(ctx, ann.ID, many(0, 2)); err != nil {
		t.Errorf("a change at the limit: %v", err)
	}
	if err := f.SetContacts(ctx, ann.ID,
		many(-1, 2)); storage.KindOf(err) != storage.KindOverQuota {
		t.Errorf("one too many: %v", err)
	}
	if list, err := f.Contacts(ctx, ann.ID); err != nil || len(list) != mailbox.MaxContacts {
		t.Errorf("%d contacts after a refusal, %v", len(list), err)
	}
	f.Must(f.RemoveAccount(ctx, ann.Address))
	if list, err := f.Contacts(ctx, ann.ID); err != nil || len(list) != 0 {
		t.Errorf("%d contacts of nobody, %v", len(list), err)
	}
	if err := f.SetContacts(ctx, ann.ID, many(0, 1)); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("contacts of nobody: %v", err)
	}
}
