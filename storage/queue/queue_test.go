package queue_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/queue"
	"trivet/storage/storagetest"
)

func TestDeliveryToLocalAndRemoteRecipients(t *testing.T) {
	f := storagetest.NewFixture(t)
	a := f.AddAccount("alice@example.org")
	d := f.Outbound(1, "bob@example.net", "eve@example.com", "bob@example.net", "joe@[192.0.2.1]")
	d.Recipients = []int64{a.ID}
	out, err := f.Deliver(context.Background(), d)
	f.Must(err)
	if len(f.AllItems(f.Inbox(a), 0)) != 1 ||
		len(f.Queued(queue.QueueFilter{Queue: out.QueueID})) != 3 {
		t.Fatal("not everybody has it once")
	}
	again, err := f.Deliver(context.Background(), d)
	f.Must(err)
	if !again.Duplicate || len(f.Queued(queue.QueueFilter{})) != 3 {
		t.Fatal("the same transaction was queued twice")
	}
	f.Sound()

	f.Must(f.SetQuota(context.Background(), a.Address, 1, 0))
	refused := f.Outbound(2, "bob@example.net")
	refused.Recipients = []int64{a.ID}
	if _, err := f.Deliver(context.Background(), refused); storage.KindOf(
		err) != storage.KindOverQuota || len(f.Queued(queue.QueueFilter{})) != 3 {
		t.Fatalf("a refused delivery: %v, %d queued", err, len(f.Queued(queue.QueueFilter{})))
	}
	f.Sound()
}

func TestOutboundIsChecked(t *testing.T) {
	f := storagetest.NewFixture(t)
	many := make([]string, queue.MaxOutbound+1)
	for i := range many {
		many[i] = fmt.Sprintf("u%d@example.net", i)
	}

	for name, d := range map[string]queue.Delivery{
		"no domain": f.Outbound(1, "bob"),
		"control":   f.Outbound(1, "b\rob@example.net"),
		"bracket":   f.Outbound(1, "bob@example.net>x"),
		"long":      f.Outbound(1, strings.Repeat("b", directory.MaxRecipient)+"@example.net"),
		"too many":  f.Outbound(1, many...),
		"nobody":    f.Outbound(1),
		"long ORCPT": func() queue.Delivery {
			d := f.Outbound(1, "b@example.net")
			d.Outbound.Recipients[0].Original = strings.Repeat("x", queue.MaxOriginal+1)
			return d
		}(),
		"long ENVID": func() queue.Delivery {
			d := f.Outbound(1, "b@example.net")
			d.Outbound.EnvelopeID = strings.Repeat("x", queue.MaxEnvelopeID+1)
			return d
		}(),
		"unknown report": func() queue.Delivery {
			d := f.Outbound(1, "b@example.net")
			d.Reports = []queue.QueueReport{{7, queue.NoticeFailed}}
			return d
		}(),
	} {
		if _, err := f.Deliver(context.Background(), d); err == nil {
			t.Errorf("%s: accepted, want an error", name)
		}
	}

	if out := f.QueueMail(2, many[:queue.MaxOutbound]...); len(
		f.Queued(queue.QueueFilter{Queue: out.QueueID})) != queue.MaxQueuePage {
		t.Fatal("the most recipients there may be are not queued")
	}
	f.Sound()
}

// TestLeaseFences checks that a result under a lost or superseded lease has no effect.
func TestLeaseFences(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.QueueMail(1, "a@example.net", "b@example.net", "c@example.net", "d@example.com")

	first, mine := f.Lease("one", "example.net", 2)
	if first == 0 || len(mine) != 2 {
		t.Fatalf("leased %v, want two recipients and a token", mine)
	}

	_, theirs := f.Lease("two", "example.net", 10)
	if len(theirs) != 1 ||
		slices.ContainsFunc(mine, func(r queue.QueueRecipient) bool {
			return r.ID == theirs[0].ID
		}) {
		t.Fatalf("the other node got %v", theirs)
	}

	if again, _ := f.Lease("one", "example.net", 10); again != 0 {
		t.Fatal("a recipient was leased twice")
	}

	n, err := f.ExpireLeases(context.Background(), time.Minute, time.Second)
	f.Must(err)
	f.Clock.Set(2 * time.Minute) // the clock jumps: that ends nothing

	if early, err := f.ExpireLeases(context.Background(), time.Minute, time.Second); n+early != 0 ||
		err != nil {
		t.Fatalf("%d leases ended by a jump of the clock, %v, want 0", n+early, err)
	}

	f.Clock.Advance(2 * time.Minute)
	n, err = f.ExpireLeases(context.Background(), time.Minute, time.Second)
	f.Must(err)

	if n != 3 {
		t.Fatalf("%d recipients came back, want 3", n)
	}
	if refused := f.Settle("one", queue.OutcomeSent, 0, mine...); len(refused) != 2 {
		t.Fatalf("a lost lease recorded: refused %v, want length 2", refused)
	}

	f.Clock.Advance(time.Minute)
	second, again := f.Lease("two", "example.net", 10)
	if second <= first || len(again) != 3 || !again[0].MaybeDuplicate || again[0].Attempts != 1 {
		t.Fatalf("the second lease: %d, %+v", second, again)
	}
	if refused := f.Settle("one", queue.OutcomeFailed, queue.NoticeFailed,
		mine...); len(refused) != 2 {
		t.Fatalf("a superseded lease recorded: refused %v, want length 2", refused)
	}
	if refused := f.Settle("two", queue.OutcomeSent, 0, again...); len(refused) != 0 {
		t.Fatalf("refused %v, want none", refused)
	}

	if doubtful := f.Queued(queue.QueueFilter{MaybeDuplicate: true}); len(doubtful) != 3 ||
		doubtful[0].State != queue.StateSent {
		t.Fatalf("listed as perhaps duplicates: %+v", doubtful)
	}
	if rest := f.Queued(queue.QueueFilter{}); len(rest) != 1 || rest[0].Domain != "example.com" {
		t.Fatalf("left in the queue: %+v", rest)
	}

	f.Sound()
	f.Clock.Advance(queue.DoubtfulAge + time.Hour)
	f.Must(f.Housekeep(context.Background()))

	if left := f.Queued(queue.QueueFilter{MaybeDuplicate: true}); len(left) != 0 {
		t.Fatalf("still listed: %+v, want none", left)
	}
	f.Sound()
}

func TestRenewedLeaseLasts(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.QueueMail(1, "a@example.net")

	_, mine := f.Lease("one", "example.net", 1)
	for range 5 {
		f.Clock.Advance(50 * time.Second)
		if _, err := f.RenewLeases(context.Background(), "one", time.Minute); err != nil {
			t.Fatal(err)
		}
		if n, err := f.ExpireLeases(context.Background(), time.Minute, 0); n != 0 || err != nil {
			t.Fatalf("expired %d, %v, want 0", n, err)
		}
	}

	if refused := f.Settle("one", queue.OutcomeSent, 0, mine...); len(refused) != 0 {
		t.Fatal("a renewed lease cannot record")
	}
	if n := f.Count("SELECT count(*) FROM queue_lease"); n != 0 {
		t.Fatalf("%d leases are left without recipients, want 0", n)
	}
}

// TestBodyIsReleasedAfterLastRecipient checks that the queue references a body until all recipients and
// reports are finished.
func TestBodyIsReleasedAfterLastRecipient(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	out := f.QueueMail(1, "a@example.net", "b@example.net")
	collected := func() bool {
		f.Clock.Advance(storage.CollectAfter + time.Minute)
		f.Must(f.Housekeep(ctx))
		f.Sound()
		_, err := f.OpenBody(ctx, out.MessageID)
		return storage.KindOf(err) == storage.KindNotFound && err != nil
	}

	_, both := f.Lease("one", "example.net", 10)
	f.Settle("one", queue.OutcomeSent, 0, both[0])
	f.Settle("one", queue.OutcomeFailed, queue.NoticeFailed, both[1])

	if collected() {
		t.Fatal("the body is gone before the report")
	}

	notices, err := f.QueueNotices(ctx, 10)
	f.Must(err)
	if len(notices[out.QueueID]) != 1 || notices[out.QueueID][0].Notice != queue.NoticeFailed {
		t.Fatalf("reports to send: %+v", notices)
	}

	bounce := f.Outbound(2, "alice@example.org")
	bounce.Outbound.Sender = ""
	bounce.Reports = []queue.QueueReport{{both[1].ID, queue.NoticeFailed}}

	if _, err := f.Deliver(ctx, bounce); err != nil {
		t.Fatal(err)
	}

	bounce.Transaction[0]++
	if _, err := f.Deliver(ctx, bounce); storage.KindOf(err) != storage.KindExists {
		t.Fatalf("a second report: %v, want kind %v", err, storage.KindExists)
	}
	if !collected() {
		t.Fatal("the body stays")
	}
}

func TestOperatorsChanges(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	f.QueueMail(1, "a@example.net", "b@example.net", "c@example.net", "d@example.net")

	var ids []int64
	for _, e := range f.Queued(queue.QueueFilter{}) {
		ids = append(ids, e.ID)
	}

	change := func(c queue.QueueChange, want int, ids ...int64) {
		t.Helper()
		n, err := f.ChangeQueue(ctx, c, ids)
		f.Must(err)
		if n != want {
			t.Fatalf("change %d did %d, want %d", c, n, want)
		}
		f.Sound()
	}

	change(queue.QueueHold, 2, ids[0], ids[1])
	_, leased := f.Lease("one", "example.net", 10)
	if len(leased) != 2 {
		t.Fatalf("leased %+v, want length 2", leased)
	}

	change(queue.QueueDrop, 0, ids[2]) // just being tried
	f.Settle("one", queue.OutcomeDeferred, 0, leased...)
	if _, early := f.Lease("one", "example.net", 10); len(early) != 0 {
		t.Fatal("tried before its time")
	}

	change(queue.QueueRetry, 3, ids[0], ids[2], ids[3])
	if _, now := f.Lease("two", "example.net", 10); len(now) != 3 {
		t.Fatalf("retried: %+v, want length 3", now)
	}

	change(queue.QueueErase, 1, ids[1], 12345)
	f.Must(storagetest.ErrorOf(f.RevokeLeases(ctx, "two", 0)))
	change(queue.QueueDrop, 3, ids...)

	if n, err := f.QueueNotices(ctx, 10); err != nil || len(n) != 1 {
		t.Fatalf("reports of what was dropped: %+v, %v, want length 1", n, err)
	}
}

func TestTraceListsEvents(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	a := f.AddAccount("alice@example.org")
	d := f.Outbound(7, "Bob@example.net")
	d.Recipients = []int64{a.ID}
	d.Trail.Via, d.Trail.Verdict = "ESMTPS", "spf=pass"
	f.Must(storagetest.ErrorOf(f.Deliver(ctx, d)))
	_, r := f.Lease("one", "example.net", 10)
	f.Settle("one", queue.OutcomeDeferred, 0, r...)
	f.Clock.Advance(time.Hour)
	_, r = f.Lease("two", "example.net", 10)
	f.Settle("two", queue.OutcomeSent, 0, r...)

	for _, what := range []string{"t7", "bob@EXAMPLE.net", "alice@example.org"} {
		ways, err := f.Trace(ctx, what)
		f.Must(err)
		if len(ways) != 1 {
			t.Fatalf("trace %s: %+v, want length 1", what, ways)
		}

		var steps []string
		for _, e := range ways[0].Events {
			steps = append(steps, e.Kind.String()+" "+e.Address+" "+e.Node)
		}

		want := []string{"received alice@example.org ", "delivered alice@example.org ",
			"queued Bob@example.net ", "deferred Bob@example.net one", "sent Bob@example.net two"}
		if !slices.Equal(steps, want) {
			t.Fatalf("trace %s: %q, want %v", what, steps, want)
		}
	}

	f.Clock.Advance(queue.TrailAge + time.Hour)
	f.Must(f.Housekeep(ctx))
	if ways, err := f.Trace(ctx, "t7"); err != nil || len(ways) != 0 {
		t.Fatalf("still remembered: %+v, %v, want none", ways, err)
	}

	for _, table := range []string{"event", "trail", "trail_address"} {
		if n := f.Count("SELECT count(*) FROM " + table); n != 0 {
			t.Errorf("%d rows are left in %s, want 0", n, table)
		}
	}
	f.Sound()
}

func TestLargeDestinationHidesNoOther(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()

	many := make([]string, 3000)
	for i := range many {
		many[i] = fmt.Sprintf("u%d@big.example", i)
	}

	f.QueueMail(1, many...)
	f.QueueMail(2, "x@small.example", "y@other.example")
	found, err := f.QueueDestinations(ctx, f.Clock.Now().Add(time.Second),
		queue.QueueDestination{}, 10)
	f.Must(err)

	if len(found) != 3 {
		t.Fatalf("destinations: %+v, want length 3", found)
	}
	if rest, err := f.QueueDestinations(ctx, f.Clock.Now().Add(time.Second), found[0],
		10); err != nil || !slices.Equal(rest, found[1:]) {
		t.Fatalf("after the first: %+v, %v", rest, err)
	}

	for taken := 0; taken < len(many); {
		_, r := f.Lease("one", "big.example", 400)
		if len(r) == 0 {
			t.Fatalf("%d were leased, want more", taken)
		}
		taken += len(r)
		f.Settle("one", queue.OutcomeSent, 0, r...)
	}

	if found, err = f.QueueDestinations(ctx, f.Clock.Now().Add(time.Second),
		queue.QueueDestination{}, 10); err != nil || len(found) != 2 {
		t.Fatalf("destinations: %+v, %v, want length 2", found, err)
	}
	f.Sound()
}

// TestDeliverAllIsAllOrNothing checks that the copies of a transaction are stored together and once, or not
// at all.
func TestDeliverAllIsAllOrNothing(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	a := f.AddAccount("ann@example.org")
	b := f.AddAccount("bob@example.org")

	some := func(n, size int, to storage.Account, elsewhere ...string) queue.Delivery {
		d := f.Outbound(n, elsewhere...)
		raw := storagetest.RawMessage(n, size)
		d.Content, d.Transaction, d.Recipients = f.Content(raw), sha256.Sum256(raw), []int64{to.ID}
		if len(elsewhere) == 0 {
			d.Outbound = nil
		}
		return d
	}

	f.Must(f.SetQuota(ctx, b.Address, 1000, 0))
	if _, err := f.DeliverAll(ctx, []queue.Delivery{some(1, 500, a, "x@example.net"),
		some(2, 5000, b)}); storage.KindOf(err) != storage.KindOverQuota {
		t.Fatalf("over quota says %v, want kind %v", err, storage.KindOverQuota)
	}
	if n := int(f.Inbox(a).Messages) + len(f.Queued(queue.QueueFilter{})); n != 0 {
		t.Fatalf("%d are there of what was refused, want 0", n)
	}

	f.Must(f.SetQuota(ctx, b.Address, 0, 0))
	for round := range 2 { // large bodies go ahead in parts
		out, err := f.DeliverAll(ctx, []queue.Delivery{some(1, 300_000, a, "x@example.net"),
			some(2, 5000, b), some(3, 400, a, "y@example.net")})
		if err != nil || len(out) != 3 || out[1].Duplicate != (round > 0) {
			t.Fatalf("got %+v, %v, want three results, duplicates after the first round", out, err)
		}
	}

	if f.Inbox(a).Messages != 2 || f.Inbox(b).Messages != 1 ||
		len(f.Queued(queue.QueueFilter{})) != 2 {
		t.Fatalf("%+v, %+v, %d queued, want 2 and 1 messages, and 2 queued", f.Inbox(a), f.Inbox(b), len(f.Queued(queue.QueueFilter{})))
	}

	want := f.Sound()
	if f.Replayed(3).Sum != want.Sum {
		t.Fatal("replaying the log gives another state")
	}
}

func TestNothingIsForgottenWhenTheClockJumps(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	f.QueueMail(1, "a@example.net")
	_, mine := f.Lease("one", "example.net", 1)
	f.Must(storagetest.ErrorOf(f.RevokeLeases(ctx, "one", 0)))
	f.Clock.Advance(time.Minute)
	_, mine = f.Lease("one", "example.net", len(mine))
	f.Settle("one", queue.OutcomeSent, 0, mine...)
	f.Must(f.Housekeep(ctx))
	f.Clock.Set(10 * 365 * 24 * time.Hour)

	kept := func() bool {
		f.Must(f.Housekeep(ctx))
		ways, err := f.Trace(ctx, "a@example.net")
		f.Must(err)
		return len(ways) == 1 && len(f.Queued(queue.QueueFilter{MaybeDuplicate: true})) == 1
	}

	if !kept() {
		t.Fatal("forgotten because the clock jumped")
	}

	f.Clock.Advance(engine.TrustAgain)
	if !kept() {
		t.Fatal("forgotten too soon")
	}

	f.Clock.Advance(time.Minute)
	if kept() {
		t.Fatal("never forgotten")
	}
}

func TestSenderRoutes(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	route := func(domain, host string, sender bool) queue.QueueRoute {
		return queue.QueueRoute{Domain: domain, Host: host, Port: 587, TLS: "verify", User: "us",
			Password: "secret", Sender: sender}
	}

	f.Must(f.SetRoute(ctx, route("*", "all.example", false)))
	f.Must(f.SetRoute(ctx, route("inside.example", "inside.example", false)))
	f.Must(f.SetRoute(ctx, route("Example.ORG", "smart.example", true)))

	if err := f.SetRoute(ctx, route("*", "all.example", true)); err == nil {
		t.Error("a route of all senders was taken: that is a route to all destinations")
	}

	for _, c := range []struct{ sender, destination, want string }{
		{"example.org", "example.net", "smart.example"}, {"example.org", "inside.example", ""},
		{"example.com", "example.net", ""},
	} {
		r, err := f.SenderRouteFor(ctx, c.sender, c.destination)
		f.Must(err)

		got := ""
		if r != nil {
			if got = r.Host; got != c.want || r.Password != "secret" {
				t.Errorf("%+v: %+v, want the case's route, with its password", c, r)
			}
		} else if c.want != "" {
			t.Errorf("%+v: got no route, want %s", c, c.want)
		}
	}

	listed, err := f.Routes(ctx)
	f.Must(err)
	if len(listed) != 3 || !listed[2].Sender || listed[2].Password != "" {
		t.Errorf("listed: %+v, want three routes, the last a sender's without its password", listed)
	}

	f.Must(f.RemoveRoute(ctx, "example.org", true))
	if err := f.RemoveRoute(ctx, "example.org", true); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("removing it again: %v, want kind %v", err, storage.KindNotFound)
	}
	f.Sound()
}

// TestTraceIncludesForwards checks that a forwarded copy is part of its message's trace, found by sender
// and by recipient.
func TestTraceIncludesForwards(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	a := f.AddAccount("alice@example.org")
	own := queue.Delivery{Transaction: [32]byte{1},
		Content:  f.Content(storagetest.RawMessage(1, 100)),
		Received: f.Clock.Now(), Recipients: []int64{a.ID},
		Trail: &queue.Trail{ID: "t-1", Sender: "eve@far.example", Via: "ESMTP",
			To: []string{"Info@example.org"}}}
	onward := f.Outbound(2, "bob@example.net")
	onward.Outbound.Sender = "SRS0=x=y=far.example=eve@example.org"
	onward.Trail = &queue.Trail{ID: "t-1", Sender: onward.Outbound.Sender,
		Origin: "eve@far.example",
		For:    "bob@example.org"}
	f.Must(storagetest.ErrorOf(f.DeliverAll(ctx, []queue.Delivery{own, onward})))
	_, r := f.Lease("one", "example.net", 10)
	f.Settle("one", queue.OutcomeSent, 0, r...)

	want := []string{"received eve@far.example", "delivered alice@example.org",
		"forwarded bob@example.org", "queued bob@example.net", "sent bob@example.net"}
	for _, what := range []string{"t-1", "eve@far.example", "info@example.org", "bob@example.org",
		"bob@example.net", "alice@example.org", onward.Outbound.Sender} {
		ways, err := f.Trace(ctx, what)
		f.Must(err)

		var steps []string
		for _, way := range ways {
			for _, e := range way.Events {
				steps = append(steps, e.Kind.String()+" "+e.Address)
			}
		}

		if len(ways) != 1 || ways[0].Sender != "eve@far.example" || !slices.Equal(steps, want) {
			t.Errorf("trace %s: %d ways, %q, want one trace from eve@far.example with all steps", what, len(ways), steps)
		}
	}

	f.Clock.Advance(queue.TrailAge + time.Hour)
	f.Must(f.Housekeep(ctx))
	if n := f.Count("SELECT count(*) FROM trail_address"); n != 0 {
		t.Errorf("%d addresses are left, want 0", n)
	}
}
