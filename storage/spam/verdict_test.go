package spam_test

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/spam"
	"trivet/storage/storagetest"
)

// judged delivers a message with verdicts and returns its id.
func judged(
	f *storagetest.Fixture, body string, accounts []storage.Account, verdicts ...spam.SpamVerdict,
) int64 {
	f.T.Helper()
	d := storage.Delivery{Content: f.Content([]byte(body)), Received: f.Clock.Now(),
		Verdicts: verdicts}
	copy(d.Transaction[:], body)
	for _, a := range accounts {
		d.Recipients = append(d.Recipients, a.ID)
	}
	out, err := f.Deliver(context.Background(), d)
	f.Must(err)
	return out.MessageID
}

func TestVerdictsAreKept(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	many := make([]spam.SpamReason, spam.MaxSpamReasons+1)
	for i := range many {
		many[i] = spam.SpamReason{Name: fmt.Sprint("r", i), Points: 1,
			Text: strings.Repeat("x", spam.MaxSpamReasonText+1)}
	}
	id := judged(f, "one", []storage.Account{ann, bob},
		spam.SpamVerdict{Account: ann.ID, Points: 3, Probability: 0.95, Action: "junk", Junk: true,
			Reasons: []spam.SpamReason{{"dnsbl", 3, "listed"}, {"nan", math.NaN(), ""}}},
		spam.SpamVerdict{Account: bob.ID, Points: math.Inf(1), Probability: 0.5, Action: "accept",
			Reasons: many},
		spam.SpamVerdict{Account: 999, Points: 1, Action: "junk", Junk: true})
	v, err := f.SpamVerdict(ctx, id, ann.ID)
	f.Must(err)
	if want := (spam.SpamVerdict{Account: ann.ID, Points: 3, Probability: 0.95, Action: "junk",
		Reasons: []spam.SpamReason{{"dnsbl", 3, "listed"}, {"nan", 0, ""}}}); fmt.Sprint(
		v) != fmt.Sprint(want) {
		t.Errorf("got %v", v)
	}
	v, err = f.SpamVerdict(ctx, id, bob.ID)
	f.Must(err)
	if v.Points != 0 || len(v.Reasons) != spam.MaxSpamReasons ||
		len(v.Reasons[0].Text) != spam.MaxSpamReasonText {
		t.Errorf("not bounded: %v points, %d reasons", v.Points, len(v.Reasons))
	}
	if _, err := f.SpamVerdict(ctx, id, 999); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("of who has not got it: %v", err)
	}
	junk := func(a storage.Account) int {
		m, err := f.Mailbox(ctx, a.ID, "Junk")
		f.Must(err)
		return len(f.AllItems(m, 0))
	}
	if junk(ann) != 1 || junk(bob) != 0 || len(f.AllItems(f.Inbox(bob), 0)) != 1 {
		t.Error("each has it where their own verdict says")
	}
	f.Sound()
}

// TestVerdictsGoWithTheirMessage has all copies expunged, and the content collected.
func TestVerdictsGoWithTheirMessage(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	judged(f, "one", []storage.Account{ann}, spam.SpamVerdict{Account: ann.ID, Points: 1,
		Action: "accept", Reasons: []spam.SpamReason{{"a", 1, ""}}})
	in := f.Inbox(ann)
	_, err := f.StoreFlags(ctx, in.ID,
		storage.FlagChange{UIDs: []storage.Range{{First: 1, Last: 1}}, Op: storage.FlagsAdd,
			Flags: storage.FlagDeleted})
	f.Must(err)
	_, err = f.Expunge(ctx, in.ID, nil)
	f.Must(err)
	f.Clock.Advance(2 * storage.CollectAfter)
	f.Must(f.Housekeep(ctx))
	if n := f.Count(
		"SELECT (SELECT count(*) FROM spam_verdict) + (SELECT count(*) FROM spam_reason)"); n != 0 {
		t.Errorf("%d rows are left", n)
	}
}

func TestSpamPolicies(t *testing.T) {
	ctx := context.Background()
	f := storagetest.NewFixture(t)
	f.AddAccount("ann@example.org")
	for _, p := range []spam.SpamPolicy{{Scope: "*", Junk: 0.8, Reject: 1},
		{Scope: "Example.org", Mode: "off", Junk: 0.7},
		{Scope: "ann@example.org", Mode: "on", Defer: 0.5}} {
		f.Must(f.SetSpamPolicy(ctx, p))
	}
	for address, want := range map[string]spam.SpamPolicy{
		"ann@example.org": {"ann@example.org", "on", 0.7, 0.5, 1},
		"bob@example.org": {"bob@example.org", "off", 0.7, 0, 1},
		"bob@example.net": {"bob@example.net", "", 0.8, 0, 1},
		"":                {"", "", 0.8, 0, 1},
	} {
		got, err := f.SpamPolicyFor(ctx, address)
		f.Must(err)
		if got != want {
			t.Errorf("%s: %+v", address, got)
		}
	}
	for _, p := range []spam.SpamPolicy{{Scope: "*", Junk: 0.4}, {Scope: "*", Junk: 1.1},
		{Scope: "*", Reject: math.NaN()}, {Scope: "*", Mode: "maybe"}, {Scope: "no such@@"}} {
		if err := f.SetSpamPolicy(ctx, p); storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("%+v: %v", p, err)
		}
	}
	for _, scope := range []string{"example.com", "nobody@example.org"} {
		if err := f.SetSpamPolicy(ctx, spam.SpamPolicy{Scope: scope, Junk: 0.9}); storage.KindOf(
			err) != storage.KindNotFound {
			t.Errorf("%s: %v", scope, err)
		}
	}
	f.Must(f.RemoveAccount(ctx, "ann@example.org"))
	f.Must(f.RemoveDomain(ctx, "example.org"))
	f.Must(f.SetSpamPolicy(ctx, spam.SpamPolicy{Scope: "*"}))
	left, err := f.SpamPolicies(ctx)
	f.Must(err)
	if got, err := f.SpamPolicyFor(ctx, "ann@example.org"); len(left) != 0 || err != nil ||
		got.Junk != 0 {
		t.Errorf("left: %v %v", left, got)
	}
}
