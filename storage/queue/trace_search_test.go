package queue_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail/mailtrace"
	"trivet/rule"
	"trivet/storage"
	"trivet/storage/journal"
	"trivet/storage/mailbox"
	"trivet/storage/queue"
	"trivet/storage/storagetest"
)

// traceFiled delivers a message to an account that has one rule, and returns the account's trace.
func traceFiled(f *storagetest.Fixture, action rule.Action) queue.Traced {
	ctx := f.T.Context()
	ann := f.AddAccount("ann@example.org")
	f.Must(f.SetRules(ctx, ann.ID, []rule.Rule{
		{Name: "Bills", If: rule.Condition{Test: rule.Over, Size: 1}, Then: []rule.Action{action}}}))
	f.MustDeliver([]byte(invoice), ann)
	return onlyTrace(f, ann)
}

const invoice = "From: a@example.net\r\nSubject: Invoice\r\n\r\nx\r\n"

func onlyTrace(f *storagetest.Fixture, of storage.Account) queue.Traced {
	traces, err := f.SearchTraces(f.T.Context(), mailtrace.Query{Account: of.ID})
	if err != nil || len(traces) != 1 || len(traces[0].Outcomes) != 1 {
		f.T.Fatalf("got %+v, %v, want one trace with one outcome", traces, err)
	}
	return traces[0]
}

func TestTraceNamesTheRule(t *testing.T) {
	for cause, action := range map[string]rule.Action{
		mailtrace.CauseRule:      {Do: rule.Trash},
		mailtrace.CauseNoMailbox: {Do: rule.FileInto, Mailbox: 404},
	} {
		f := storagetest.NewFixture(t)
		if o := traceFiled(f, action).Outcomes[0]; o.Cause != cause || o.Filter != "Bills" {
			t.Errorf("want the cause %s, got %+v", cause, o)
		}

		f.Clock.Advance(queue.TrailAge + time.Hour)
		f.Must(f.Housekeep(t.Context()))
		if n := f.Count("SELECT count(*) FROM trail_account"); n != 0 {
			t.Errorf("%d rows outlive their trace, want 0", n)
		}
	}
}

func TestTraceAtAnOlderLevel(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.SetLevel(8)

	ann := f.AddAccount("ann@example.org")

	// A delivery that a rule files in Trash, as a node proposed it at that level.
	const kindDispatch = 80
	f.Must(f.Engine().Decide(t.Context(), f.Engine().Command(kindDispatch), map[int]any{
		1: f.Engine().Record(f.Content([]byte(invoice))), 2: []int64{ann.ID}, 3: f.Clock.Now().Unix(),
		5: map[int]string{1: "a1"}, 12: []mailbox.Filing{{Account: ann.ID, Trash: true}}}))

	got := onlyTrace(f, ann)
	if o := got.Outcomes[0]; got.Subject != "" || o.State != mailtrace.Delivered || o.Mailbox != "" {
		t.Errorf("got %+v, want delivered, without subject or mailbox", got)
	}
}

func TestTraceMergesRetries(t *testing.T) {
	f := storagetest.NewFixture(t)
	for range 3 {
		f.Note(storage.JournalEntry{Kind: storage.JournalRefusal, Address: "ann@example.org",
			Outcome: "452", Text: "Mailbox full"})
		f.Must(f.WriteJournal(t.Context()))
	}

	traces, err := f.SearchTraces(t.Context(), mailtrace.Query{Text: "example.org"})
	if err != nil || len(traces) != 1 || len(traces[0].Events) != 3 {
		t.Errorf("got %+v, %v, want one trace with three events", traces, err)
	}
}

func TestTraceSearchLimits(t *testing.T) {
	f := storagetest.NewFixture(t)
	for n := range mailtrace.MaxResults + 1 {
		f.QueueMail(n, "bob@example.net")
	}

	traces, err := f.SearchTraces(t.Context(), mailtrace.Query{Text: strings.Repeat("bob ", 30)})
	if err != nil || len(traces) != mailtrace.MaxResults || traces[0].ID != "t100" {
		t.Errorf("got %d traces, %v, want MaxResults, beginning with t100", len(traces), err)
	}

	_, err = f.SearchTraces(t.Context(), mailtrace.Query{Text: strings.Repeat("x", 501)})
	if storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("a long search: %v, want kind %v", err, storage.KindInvalid)
	}
}

func TestRepeatHidesItsClientFromRecipients(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	content, err := f.Prepare(t.Context(), strings.NewReader("Subject: x\r\n\r\nx\r\n"))
	f.Must(err)
	defer content.Close()

	trail := queue.Trail{ID: "first", Remote: "192.0.2.9"}
	_, err = f.Deliver(t.Context(), storage.Delivery{Transaction: [32]byte{1}, Content: content,
		Received: time.Now(), Recipients: []int64{ann.ID}, Trail: &trail})
	f.Must(err)
	f.Must(f.NoteRepeat(t.Context(), trail))

	for account, want := range map[int64]string{0: trail.Remote, ann.ID: ""} {
		traces, err := f.SearchTraces(t.Context(), mailtrace.Query{Account: account})
		f.Must(err)

		events := traces[0].Events
		last := events[len(events)-1]
		if last.Kind.String() != "repeated" || last.Remote != want {
			t.Errorf("account %d: got %+v, want a repeat from %q", account, events, want)
		}
	}
}

func TestAnonymousRefusalsDisplaceNoTrace(t *testing.T) {
	f := storagetest.NewFixture(t)
	for n := range mailtrace.MaxResults {
		f.QueueMail(n, "bob@example.net")
	}
	for n := range 3 * mailtrace.MaxResults {
		f.Note(storage.JournalEntry{Kind: journal.JournalAnonymous, Sender: fmt.Sprint(n/2, "@example.net"),
			Remote: fmt.Sprint("192.0.2.", n%2), Outcome: "530", Text: "Authentication required"})
	}
	f.Must(f.WriteJournal(t.Context()))

	traces, err := f.SearchTraces(t.Context(), mailtrace.Query{Text: "example.net"})
	f.Must(err)
	refused := 0
	for _, trace := range traces {
		if trace.ID == "" && trace.Outcomes[0].Cause == "login" {
			refused++
		}
	}
	if len(traces)-refused != mailtrace.MaxResults || refused != 10 {
		t.Errorf("got %d traces and %d refusals, want %d and 10", len(traces)-refused, refused, mailtrace.MaxResults)
	}
}
