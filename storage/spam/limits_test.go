package spam_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/spam"
	"trivet/storage/storagetest"
)

// fill runs a statement that writes rows, with the numbers from 1 to n as its table "numbers (i)".
func fill(f *storagetest.Fixture, n int, statement string, args ...any) {
	f.T.Helper()
	f.Exec(fmt.Sprintf("WITH RECURSIVE numbers (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM "+
		"numbers WHERE i < %d) %s", n, statement), args...)
}

// What is remembered of senders stays within its numbers: those not heard of the longest go.
func TestRowsOfSendersAreBounded(t *testing.T) {
	need.FullRun(t)
	f := storagetest.NewFixture(t)
	now := f.Clock.Now().UnixMilli()
	fill(f, spam.MaxGreylist+1, "INSERT INTO greylist SELECT '192.0.2.0/24', i, "+
		"'ann@example.org', ?1, ?1 + i, 1 FROM numbers", now)
	fill(f, spam.MaxReputations+1,
		"INSERT INTO reputation SELECT 'host', i, 1000, 0, ?1, ?1 + i FROM numbers", now)
	f.Must(f.PruneEdge(t.Context(), time.Time{}, time.Time{}))
	if n, first := f.Count("SELECT count(*) FROM greylist"),
		f.Count("SELECT count(*) FROM greylist WHERE sender = '1'"); n != spam.MaxGreylist ||
		first != 0 {
		t.Errorf("%d contacts, the oldest %d times", n, first)
	}
	if n, first := f.Count("SELECT count(*) FROM reputation"),
		f.Count("SELECT count(*) FROM reputation WHERE name = '1'"); n != spam.MaxReputations ||
		first != 0 {
		t.Errorf("%d reputations, the oldest %d times", n, first)
	}
}

// Names from outside are noted up to their length, and commands carry no more than a batch.
func TestNamesOfSendersAreBounded(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	ann := f.AddAccount("ann@example.org")
	for over := range 2 {
		contact, name := strings.Repeat("c", spam.MaxGreylistName+over),
			strings.Repeat("n", spam.MaxReputationName+over)
		f.Must(
			f.NoteContacts(ctx,
				[]spam.GreylistContact{
					{Contact: spam.Contact{"192.0.2.0/24", contact, "ann@example.org"},
						At: f.Clock.Now()}}))
		f.Must(
			f.CountReputation(ctx, []spam.ReputationCount{{spam.ReputationURLHost, name, 1000, 0}}))
		f.Must(f.RememberSenders(ctx,
			[]spam.KnownSender{{Account: ann.ID, Address: name, How: spam.SenderSeen}}))
	}
	for _, table := range []string{"greylist", "reputation", "known_sender"} {
		if n := f.Count("SELECT count(*) FROM " + table); n != 1 {
			t.Errorf("%s has %d rows", table, n)
		}
	}
	for name, err := range map[string]error{
		"contacts": f.Engine().Decide(ctx, spam.KindGreylist,
			make([]spam.Greylisted, spam.MaxGreylistBatch+1)),
		"counts": f.Engine().Decide(ctx, spam.KindCountReputation,
			make([]spam.ReputationCount, spam.MaxReputationBatch+1)),
		"senders": f.Engine().Decide(ctx, spam.KindRememberSenders,
			make([]spam.KnownSender, spam.MaxReputationBatch+1)),
	} {
		if storage.KindOf(err) != storage.KindTooLarge {
			t.Errorf("more %s than a batch: %v", name, err)
		}
	}
}

func TestSpamPoliciesAreBounded(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.AddAccount("ann@example.org")
	fill(f, spam.MaxSpamPolicies-1, "INSERT INTO spam_policy SELECT i, '', 0.9, 0, 0 FROM numbers")
	f.Must(f.SetSpamPolicy(t.Context(), spam.SpamPolicy{Scope: "example.org", Junk: 0.8}))
	if err := f.SetSpamPolicy(t.Context(), spam.SpamPolicy{Scope: "ann@example.org",
		Junk: 0.8}); storage.KindOf(err) != storage.KindTooLarge {
		t.Errorf("one more: %v", err)
	}
	f.Must(f.SetSpamPolicy(t.Context(), spam.SpamPolicy{Scope: "example.org", Junk: 0.7}))
}

// One change teaches so many messages; the rest of them teaches nothing.
func TestLessonsOfOneChangeAreBounded(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	ann := f.AddAccount("ann@example.org")
	inbox, all := f.Inbox(ann), []storage.Range{{First: 1, Last: spam.MaxChangeLessons + 1}}
	f.MustAppend(inbox, []byte("Subject: offer\r\n\r\n"), 0)
	for n := uint32(1); n <= spam.MaxChangeLessons; n *= 2 {
		_, err := f.Copy(ctx, inbox.ID,
			[]storage.Range{{First: 1, Last: min(n, spam.MaxChangeLessons+1-n)}}, inbox.ID)
		f.Must(err)
	}
	lessons := func(what string) {
		t.Helper()
		if n := f.Count("SELECT count(*) FROM spam_lesson"); n != spam.MaxChangeLessons {
			t.Errorf("%s: %d lessons", what, n)
		}
		f.Exec("DELETE FROM spam_lesson")
	}
	_, err := f.StoreFlags(ctx, inbox.ID,
		storage.FlagChange{UIDs: all, Op: storage.FlagsAdd, Flags: storage.FlagAnswered})
	f.Must(err)
	lessons("answered")
	_, err = f.Move(ctx, inbox.ID, all, findMailbox(f, ann, "Junk").ID)
	f.Must(err)
	lessons("moved")
}

// The oldest of the messages that an account taught are forgotten.
func TestLearnedMessagesAreBounded(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	fill(f, spam.MaxLearned, "INSERT INTO spam_learned SELECT ?1, CAST(printf('%016d', "+
		"i) AS BLOB), 0, 0, i - ?2 FROM numbers", ann.ID, spam.MaxLearned+1)
	f.Must(
		f.Train(t.Context(),
			spam.Training{
				Labels: []spam.LearnedItem{
					{Account: ann.ID, Hash: make([]byte, spam.SpamHashSize)}}}))
	if n, first := f.Count("SELECT count(*) FROM spam_learned"),
		f.Count(
			"SELECT count(*) FROM spam_learned WHERE hash = x'30303030303030303030303030303031'"); n != spam.MaxLearned || first != 0 {
		t.Errorf("%d messages are remembered, the oldest %d times", n, first)
	}
}

func TestHeadOfModelIsBounded(t *testing.T) {
	f := storagetest.NewFixture(t)
	for over := range 2 {
		var training spam.Training
		training.Change(spam.SpamModel{}, spam.SpamModel{Head: make([]byte, spam.MaxSpamHead+over),
			Slots: make([]byte, spam.SpamSlots*spam.SpamSlotSize)})
		if err := f.Train(t.Context(),
			training); (storage.KindOf(err) == storage.KindTooLarge) != (over > 0) {
			t.Errorf("a head of %d bytes: %v", spam.MaxSpamHead+over, err)
		}
	}
}

// When models begin anew, the newest messages of an account are learned again.
func TestRelearnedMessagesAreBounded(t *testing.T) {
	ctx := context.Background()
	f := storagetest.OpenFixture(t, storagetest.EmptyState(t))
	defer func() { f.Store.Close() }()
	f.Must(f.RaiseLevel(ctx, 3))
	ann := f.AddAccount("ann@example.org")
	for i := range spam.MaxRelearned + 1 {
		f.MustAppend(f.Inbox(ann), fmt.Appendf(nil, "Subject: %d\r\n\r\n", i), 0)
	}
	f.Exec("INSERT INTO spam_learned SELECT ?, substr(hash, 1, ?), 1, 0, id FROM message", ann.ID,
		spam.SpamHashSize)
	f.Must(f.RaiseLevel(ctx, 4))
	if n, first := f.Count("SELECT count(*) FROM spam_lesson"),
		f.Count(
			"SELECT count(*) FROM spam_lesson WHERE message_id = (SELECT min(id) FROM message)"); n != spam.MaxRelearned || first != 0 {
		t.Errorf("%d messages are learned again, the oldest %d times", n, first)
	}
}

func TestReasonsInScoresAreBounded(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	v := spam.SpamVerdict{Account: ann.ID, Points: 1, Probability: 0.7, Action: "accept"}
	for i := range spam.MaxScoredReasons + 1 {
		v.Reasons = append(v.Reasons, spam.SpamReason{fmt.Sprintf("reason.%02d", i), 1, ""})
	}
	judged(f, "message", []storage.Account{ann}, v)
	s, err := f.SpamScores(t.Context(), nil)
	f.Must(err)
	if len(s.Reasons) != spam.MaxScoredReasons {
		t.Errorf("%d reasons are told", len(s.Reasons))
	}
}
