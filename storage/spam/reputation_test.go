package spam_test

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/spam"
	"trivet/storage/storagetest"
)

func TestGreylist(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	who := spam.Contact{"192.0.2.0/24", "a@example.net", "b@example.org"}
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	look := func() string {
		t.Helper()
		e, known, err := f.Greylisted(ctx, who)
		f.Must(err)
		if !known {
			return "unknown"
		}
		return fmt.Sprint(e.First.Unix(), " ", e.Last.Unix(), " ", !e.Passed.IsZero())
	}
	for i, step := range []struct {
		contact spam.GreylistContact
		want    string
	}{
		{spam.GreylistContact{Contact: who, At: at(100)}, "100 100 false"},
		// of another node, whose clock is behind
		{spam.GreylistContact{Contact: who, At: at(90)}, "100 100 false"},
		{spam.GreylistContact{Contact: who, At: at(150)}, "100 150 false"},
		{spam.GreylistContact{Contact: who, At: at(900), Again: true}, "900 900 false"},
		{spam.GreylistContact{Contact: who, At: at(1000), Passed: true}, "900 1000 true"},
		// nobody starts anew who has passed
		{spam.GreylistContact{Contact: who, At: at(5000), Again: true}, "900 5000 true"},
	} {
		f.Must(f.NoteContacts(ctx, []spam.GreylistContact{step.contact}))
		if got := look(); got != step.want {
			t.Errorf("step %d: %s, want %s", i, got, step.want)
		}
	}
	f.Must(f.PruneEdge(ctx, at(10_000), at(5000)))
	if got := look(); got != "900 5000 true" {
		t.Error("after pruning what is older:", got)
	}
	f.Must(f.PruneEdge(ctx, at(0), at(5001)))
	if got := look(); got != "unknown" {
		t.Error("after pruning:", got)
	}
	f.Must(f.NoteContacts(ctx, []spam.GreylistContact{{Contact: who, At: at(1)}}))
	f.Must(f.ForgetSender(ctx, "a@example.net"))
	if got := look(); got != "unknown" {
		t.Error("after it was forgotten:", got)
	}
	f.Sound()
}

func TestDecay(t *testing.T) {
	half := spam.ReputationHalfLife.Milliseconds()
	for _, c := range []struct{ count, elapsed, want int64 }{
		{1000, 0, 1000}, {1000, -5, 1000}, {1000, half / 2, 750}, {1000, half - 1, 501},
		{1000, half, 500}, {1000, 2 * half, 250}, {1000, 63 * half, 0},
		{spam.MaxReputation, half / 2, spam.MaxReputation / 4 * 3}, {0, half, 0},
	} {
		if got := spam.Decayed(c.count, c.elapsed); got != c.want {
			t.Errorf("decayed(%d, %d) = %d, want %d", c.count, c.elapsed, got, c.want)
		}
	}
}

func TestReputation(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	f.Must(
		f.CountReputation(ctx,
			[]spam.ReputationCount{{spam.ReputationDomain, "example.net", 4000, 0},
				{spam.ReputationNetwork, "192.0.2.0/24", 0, 1000},
				{spam.ReputationDomain, "", 1, 1}}))
	f.Must(f.CountReputation(ctx,
		[]spam.ReputationCount{{spam.ReputationDomain, "example.net", -1000, 5000}}))
	list, err := f.ListReputations(ctx, "EXAMPLE", 10)
	f.Must(err)
	if len(list) != 1 || list[0].Wanted < 2.9 || list[0].Wanted > 3 || list[0].Unwanted < 4.9 {
		t.Fatalf("%+v", list)
	}
	f.Clock.Advance(spam.ReputationHalfLife)
	now, err := f.Reputations(ctx,
		[]spam.ReputationCount{{Kind: spam.ReputationDomain, Name: "example.net"},
			{Kind: spam.ReputationAddress, Name: "nobody"}})
	f.Must(err)
	if len(now) != 1 || now[0].Wanted > 1.6 || now[0].Wanted < 1.4 {
		t.Fatalf("after a half-life: %+v", now)
	}
	f.Clock.Advance(spam.ReputationKeep)
	f.Must(f.PruneEdge(ctx, time.Time{}, time.Time{}))
	if n := f.Count("SELECT count(*) FROM reputation"); n != 0 {
		t.Errorf("%d rows are kept for ever", n)
	}
	f.Sound()
}

func TestManyReputationsAtOnce(t *testing.T) {
	f := storagetest.NewFixture(t)
	var asked, stored []spam.ReputationCount
	for i := range int64(20) {
		name := fmt.Sprintf("%d.example", 20-i)
		asked = append(asked, spam.ReputationCount{Kind: spam.ReputationDomain, Name: name})
		if i%3 != 0 {
			stored = append(stored, spam.ReputationCount{Kind: spam.ReputationDomain, Name: name, Wanted: 1000})
		}
	}
	other := spam.ReputationCount{Kind: spam.ReputationURLHost, Name: asked[0].Name, Wanted: 1000}
	f.Must(f.CountReputation(t.Context(), append([]spam.ReputationCount{other}, stored...)))
	_, err := f.Reputations(t.Context(), asked[5:10])
	f.Must(err)
	for _, cached := range []string{"some", "all"} {
		found, err := f.Reputations(t.Context(), asked)
		f.Must(err)
		if !slices.EqualFunc(found, stored, func(r spam.Reputation, c spam.ReputationCount) bool {
			return r.Kind == c.Kind && r.Name == c.Name && r.Wanted > 0.9
		}) {
			t.Errorf("with %s cached: %+v", cached, found)
		}
	}
}

func TestKnownSenders(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	a := f.AddAccount("alice@example.org")
	var many []spam.KnownSender
	for i := range spam.MaxKnownSenders {
		many = append(many,
			spam.KnownSender{a.ID, fmt.Sprintf("s%d@example.net", i), "", spam.SenderSeen})
	}
	many[0].How = spam.SenderWritten
	f.Must(f.RememberSenders(ctx, many))
	f.Clock.Advance(time.Minute)
	f.Must(
		f.RememberSenders(ctx,
			[]spam.KnownSender{{a.ID, "new@example.net", "jane doe", spam.SenderSeen},
				{a.ID, "s1@example.net", "", spam.SenderSeen},
				{a.ID + 1, "x@example.net", "", spam.SenderSeen}}))
	if n := f.Count("SELECT count(*) FROM known_sender"); n != spam.MaxKnownSenders {
		t.Errorf("%d senders are known", n)
	}
	for address, want := range map[string]spam.SenderKnown{"s0@example.net": spam.SenderWritten,
		"S1@example.net": spam.SenderSeen, "new@example.net": spam.SenderSeen} {
		got, err := f.SenderKnownTo(ctx, a.ID, address)
		f.Must(err)
		if got != want {
			t.Errorf("%s is known as %d, want %d", address, got, want)
		}
	}
	f.Must(
		f.RememberSenders(ctx, []spam.KnownSender{{a.ID, "s0@example.net", "", spam.SenderSeen}}))
	if got, err := f.SenderKnownTo(ctx, a.ID, "s0@example.net"); err != nil ||
		got != spam.SenderWritten {
		t.Error("what was known better is forgotten:", got, err)
	}
	f.Must(f.RemoveAccount(ctx, a.Address))
	f.ExpireRemovals()
	if n := f.Count("SELECT count(*) FROM known_sender"); n != 0 {
		t.Errorf("%d senders are known to nobody", n)
	}
	f.Sound()
}

// keep keeps a copy of message n.
func keep(f *storagetest.Fixture, n, size int, accounts ...storage.Account) (int64, bool, error) {
	f.T.Helper()
	k := spam.Keeping{Content: f.Content(storagetest.RawMessage(n, size)),
		Transaction: sha256.Sum256([]byte{byte(n), byte(n >> 8)}), Sender: "new@example.net",
		Expires: f.Clock.Now().Add(time.Hour)}
	for _, a := range accounts {
		k.Accounts = append(k.Accounts, a.ID)
	}
	return f.KeepCopy(f.T.Context(), k)
}

// releaseInOldLog proposes the command that released a copy below feature level 20.
func releaseInOldLog(f *storagetest.Fixture, id int64) error {
	const kindReleaseCopy = 124
	return f.Engine().Decide(f.T.Context(), f.Engine().Command(kindReleaseCopy), map[int]any{1: id, 2: f.Clock.Now().Unix()})
}

func TestKeptCopies(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	a, b := f.AddAccount("alice@example.org"), f.AddAccount("bob@example.org")
	id, released, err := keep(f, 1, 2000, a, b)
	f.Must(err)
	again, _, err := keep(f, 1, 2000, a, b)
	f.Must(err)
	if again != id || released {
		t.Fatalf("offered again it is copy %d, not %d", again, id)
	}
	f.Sound() // its body is referred to
	k, err := f.KeptCopy(ctx, id)
	f.Must(err)
	if fmt.Sprint(k.Accounts) != "[alice@example.org bob@example.org]" ||
		k.Sender != "new@example.net" || !k.Released.IsZero() {
		t.Fatalf("%+v", k)
	}
	f.Must(releaseInOldLog(f, id))
	f.Must(releaseInOldLog(f, id))
	for _, who := range []storage.Account{a, b} {
		if n := len(f.AllItems(f.Inbox(who), 0)); n != 1 {
			t.Errorf("%s has %d messages", who.Address, n)
		}
		if how, err := f.SenderKnownTo(ctx, who.ID,
			"new@example.net"); how != spam.SenderReleased || err != nil {
			t.Errorf("%s knows the sender as %d: %v", who.Address, how, err)
		}
	}
	if _, released, err := keep(f, 1, 2000, a, b); !released || err != nil {
		t.Error("a repetition after the release is kept again", err)
	}
	late, _, err := keep(f, 2, 3000, a)
	f.Must(err)
	f.Clock.Advance(time.Hour)
	if err := releaseInOldLog(f, late); storage.KindOf(err) != storage.KindNotFound {
		t.Error("an expired copy is released:", err)
	}
	f.Must(f.Housekeep(ctx))
	if n := f.Count("SELECT count(*) FROM kept_copy"); n != 0 {
		t.Errorf("%d copies after their time", n)
	}
	f.Sound()
}

func TestKeptCopiesAreBounded(t *testing.T) {
	f := storagetest.NewFixture(t)
	a, b := f.AddAccount("alice@example.org"), f.AddAccount("bob@example.org")
	for i := range spam.MaxKeptCopiesAccount {
		_, _, err := keep(f, i, 300, a)
		f.Must(err)
	}
	if _, _, err := keep(f, spam.MaxKeptCopiesAccount, 300, a,
		b); storage.KindOf(err) != storage.KindOverQuota {
		t.Error("one too many says", err)
	}
	id, _, err := keep(f, spam.MaxKeptCopiesAccount, 300, b)
	f.Must(err)
	f.Must(f.SetQuota(t.Context(), b.Address, 10, 0))
	if err := releaseInOldLog(f, id); storage.KindOf(err) != storage.KindOverQuota {
		t.Error("an account without room says", err)
	}
	f.Must(f.DropCopy(t.Context(), id))
	f.Must(f.RemoveAccount(t.Context(), a.Address)) // what is kept for nobody else goes with it
	f.ExpireRemovals()
	if n := f.Count("SELECT count(*) FROM kept_copy") +
		f.Count("SELECT count(*) FROM message WHERE refs > 0"); n != 0 {
		t.Errorf("%d copies or bodies are left", n)
	}
	if sum := f.Sound(); f.Replayed(5).Sum != sum.Sum {
		t.Error("a replay differs")
	}
}

func TestSpamChoice(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	a := f.AddAccount("alice@example.org")
	f.Must(f.SetSpamChoice(ctx, spam.SpamChoice{Account: a.ID, Challenge: spam.ChallengeRefuse,
		Digest: true, Digested: 20}))
	f.Must(f.SetSpamChoice(ctx, spam.SpamChoice{Account: a.ID, Challenge: spam.ChallengeDefer,
		Digest: true, Digested: 10}))
	c, err := f.SpamChoiceOf(ctx, a.ID)
	f.Must(err)
	if c != (spam.SpamChoice{a.ID, a.Address, spam.ChallengeDefer, true, 20}) {
		t.Errorf("%+v", c)
	}
	if err := f.SetSpamChoice(ctx, spam.SpamChoice{Account: a.ID + 1}); storage.KindOf(
		err) != storage.KindNotFound {
		t.Error(err)
	}
	if all, err := f.SpamChoices(ctx); len(all) != 1 || err != nil {
		t.Error(all, err)
	}
	f.Sound()
}
