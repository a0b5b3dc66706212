package engine_test

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/mail/mailindex"
	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// TestCostDoesNotGrow does what is done for each message, login and query, with 100 and with
// 100,000 rows in every table that it touches, and counts SQLite's steps.
func TestCostDoesNotGrow(t *testing.T) {
	t.Parallel()
	need.FullRun(t)

	few, many := costsWith(t, 100), costsWith(t, 100_000)
	if len(few) < 70 {
		t.Fatalf("only %d statements were seen, want at least 70", len(few))
	}

	for sql, cost := range many {
		if background.MatchString(sql) {
			continue
		}

		if cost.Steps > 2*few[sql].Steps+500 {
			t.Errorf("%d steps become %d: %s, want at most twice as many plus 500", few[sql].Steps, cost.Steps, sql)
		}
		if cost.Plans > 0 {
			t.Errorf("planned again for its arguments: %s", sql)
		}
	}
}

// background matches the statements that the search index and the checkpointer run on timers.
var background = regexp.MustCompile(`FROM message WHERE id > |applied`)

// unfilled are the tables that name files, or are read as a whole once after each change.
var unfilled = []string{"pack", "request", "setting"}

func costsWith(t *testing.T, rows int) map[string]engine.Cost {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabase(t.Context(), "shop", ann.Address, 0)))
	f.Machine().TakeCosts()
	runCommonOperations(t, f, ann, 1)

	asked := strings.Join(slices.Collect(maps.Keys(f.Machine().TakeCosts())), "\n")
	for _, table := range f.Engine().Tables() {
		if regexp.MustCompile(`(FROM|JOIN|INTO|UPDATE)\s+`+table.Name+`\b`).MatchString(asked) &&
			!slices.Contains(unfilled, table.Name) {
			fill(t, f, table.Name, rows, nil)
		}
	}

	fill(t, f, "known_sender", rows, map[string]any{"account_id": ann.ID, "how": 1})
	fill(t, f, "mailbox_message", rows,
		map[string]any{"mailbox_id": f.Inbox(ann).ID, "uid": "i + 1000000", "flags": 0})
	f.Exec("UPDATE mailbox SET uidnext = 1000000 WHERE id = ?", f.Inbox(ann).ID)
	f.AddAccount("bob@example.org") // what was remembered of the directory is read again
	f.Machine().TakeCosts()
	runCommonOperations(t, f, ann, 2)
	return f.Machine().TakeCosts()
}

// fill adds rows that nothing refers to: all their values differ, but for some that are given.
func fill(t *testing.T, f *storagetest.Fixture, table string, rows int, given map[string]any) {
	var columns []string
	f.Must(f.Engine().Read(t.Context(), func(c *engine.Conn) (err error) {
		columns, err = c.Texts("SELECT name || ' ' || type FROM pragma_table_info(?)", table)
		return err
	}))

	for i, column := range columns {
		name, kind, _ := strings.Cut(column, " ")
		columns[i] = "CAST(i AS " + kind + ")"
		if value, ok := given[name]; ok {
			columns[i] = fmt.Sprint(value)
		}
	}

	f.Exec(`WITH RECURSIVE n(i) AS (SELECT -900000 UNION ALL SELECT i + 1 FROM n LIMIT ?)
		INSERT INTO `+table+" SELECT "+strings.Join(columns, ", ")+" FROM n", rows)
}

func runCommonOperations(t *testing.T, f *storagetest.Fixture, ann storage.Account, round int) {
	ctx := t.Context()
	inbox := f.Inbox(ann)
	do := func(_ any, err error) {
		t.Helper()
		if err != nil && storage.KindOf(err) != storage.KindNotFound &&
			storage.KindOf(err) != storage.KindDenied {
			t.Fatal(err)
		}
	}
	sender := fmt.Sprintf("new%d@example.net", round)
	repute := []storage.ReputationCount{{Kind: storage.ReputationAddress, Name: sender, Wanted: 1}}

	var since int64
	f.Must(f.MailIndex.StartLog(ctx, ann.ID))
	f.Must(f.MailIndex.ReadLog(ctx, ann.ID, func(l *mailindex.Log) error {
		since = l.Newest
		return nil
	}))

	// A message comes.
	do(f.Resolve(ctx, ann.Address))
	do(f.Resolve(ctx, "nobody@example.org"))
	do(f.HasLoggedIn(ctx, netip.MustParsePrefix("192.0.2.0/24")))
	do(f.SenderKnownTo(ctx, ann.ID, sender))
	do(f.KnownSenders(ctx, ann.ID, storage.SenderReleased, 500))
	do(f.Reputations(ctx, repute))
	f.Must(f.CountReputation(ctx, repute))
	do(f.SpamChoiceOf(ctx, ann.ID))
	do(f.CopyReleased(ctx, [32]byte{1}))
	do(f.Vacation(ctx, ann.ID))
	do(f.Answered(ctx, ann.ID, sender, time.Time{}))
	raw := storagetest.RawMessage(round, 1000)
	do(f.Deliver(ctx, storage.Delivery{Transaction: sha256.Sum256(raw), Content: f.Content(raw),
		Received: f.Clock.Now(), Recipients: []int64{ann.ID}, Trail: &storage.Trail{Sender: sender},
		Verdicts: []storage.SpamVerdict{{Account: ann.ID, Points: 1}}}))
	do(f.Trace(ctx, sender))

	// It is read and filed.
	do(f.Credentials(ctx, ann.Address))
	do(f.SecondFactor(ctx, ann.ID))
	do(f.WebSessions(ctx, ann.ID))
	do(f.Preferences(ctx, ann.ID))
	do(f.Mailboxes(ctx, ann.ID))
	do(f.SharedMailboxes(ctx, ann.ID, ann.Address))
	do(f.Outbox(ctx, ann.ID))
	uid := f.MustAppend(inbox, storagetest.RawMessage(10+round, 1000), 0).UID
	one := []storage.Range{{First: uid, Last: uid}}
	do(f.CountFrom(ctx, inbox.ID, uid))
	do(f.Items(ctx, inbox.ID, []storage.Range{{First: uid - 1, Last: uid - 1}, {First: uid, Last: 1<<32 - 1}}, 0, 3))
	do(f.StoreFlags(ctx, inbox.ID, storage.FlagChange{UIDs: one, Op: storage.FlagsAdd,
		Flags: storage.FlagAnswered | storage.FlagDeleted}))
	junk, err := f.Mailbox(ctx, ann.ID, "Junk")
	f.Must(err)
	do(f.Copy(ctx, inbox.ID, one, junk.ID))
	do(f.Move(ctx, inbox.ID, []storage.Range{{First: uid - 1, Last: uid - 1}}, junk.ID))
	do(f.Expunge(ctx, inbox.ID, one))
	do(f.Expunge(ctx, inbox.ID, []storage.Range{{First: 1, Last: 1<<32 - 1}}))
	do(f.DeletedSize(ctx, inbox.ID))

	// A reply is listed with its conversation.
	f.MustAppend(junk, fmt.Appendf(nil, "In-Reply-To: <%d@example.org>\r\n\r\n", round), 0)
	scope := mailindex.Scope{Account: ann.ID, Mailboxes: []int64{inbox.ID, junk.ID}}
	do(f.MailIndex.Conversations(ctx, scope, mailindex.Window{Limit: 2}))
	do(f.MailIndex.Edit(ctx, mailindex.Edit{Account: ann.ID, Since: since}))
	f.Must(f.MailIndex.ReadLog(ctx, ann.ID, func(l *mailindex.Log) error {
		do(l.Mailboxes(ann.ID))
		do(l.Latest(since))
		do(l.Changes(since))
		return nil
	}))

	// An answer leaves.
	do(f.Submitted(ctx, ann.ID, storage.SubmissionLimit{}))
	do(f.DKIMKeys(ctx, "example.org"))
	f.QueueMail(20+round, sender)
	do(f.QueueDestinations(ctx, f.Clock.Now(), storage.QueueDestination{}, 10))
	do(f.QueueBacklog(ctx, "example.net", f.Clock.Now(), 10))
	do(f.RouteFor(ctx, "example.net"))
	do(f.STSPolicy(ctx, "example.net"))
	f.Lease("n1", "example.net", 10)

	// A program writes a row.
	do(f.AccountByToken(ctx, "none"))
	session, err := f.OpenSQL(ctx, storage.SQLUser{AccountID: ann.ID}, "shop", "")
	f.Must(err)
	defer session.Close()
	create := fmt.Sprintf("CREATE TABLE t%d (a)", round)
	do(session.Transaction(ctx, []storage.SQLStatement{{SQL: create}}))
}

// Apply holds up everybody's mail, so it must not expand an alias again for each of its targets.
func TestCostOfForwardsIsLinear(t *testing.T) {
	steps := func(n int) (sum int) {
		f := storagetest.NewFixture(t)
		f.AddAccount("ann@example.org")

		var targets []string
		for i := range n {
			targets = append(targets, fmt.Sprintf("u%d@far.example", i))
		}

		f.Must(storagetest.ErrorOf(f.CreateAlias(t.Context(), "all@example.org", targets)))
		d := f.Outbound(1, targets...)
		for i := range d.Outbound.Recipients {
			d.Outbound.Recipients[i].For = "all@example.org"
		}

		f.Machine().TakeCosts()
		f.Must(storagetest.ErrorOf(f.Deliver(t.Context(), d)))
		for _, cost := range f.Machine().TakeCosts() {
			sum += cost.Steps
		}
		return sum
	}

	if few, many := steps(10), steps(100); many > 12*few {
		t.Errorf("%d steps become %d, want at most 12 times as many", few, many)
	}
}
