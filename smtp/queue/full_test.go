package queue

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"

	"trivet/storage"
	storedqueue "trivet/storage/queue"
)

// fullFixture has a postmaster, alice, and an account whose mailbox is full.
type fullFixture struct {
	*fixture
	full storage.Account
}

func newFullFixture(t *testing.T) fullFixture {
	f := newFixture(t)
	f.must(f.RaiseLevel(t.Context(), storage.Level))
	full, err := f.CreateAccount(t.Context(),
		storage.NewAccount{Address: "full@example.org", QuotaBytes: 1})
	f.must(err)
	_, err = f.CreateAlias(t.Context(), "postmaster@example.org", []string{f.alice.Address})
	f.must(err)
	return fullFixture{f, full}
}

// overflow delivers a message from outside to the full account, whose copy has to wait.
func (f fullFixture) overflow(junk bool) {
	content, err := f.Prepare(f.t.Context(), strings.NewReader("Subject: plans\r\n\r\nprivate\r\n"))
	f.must(err)
	defer content.Close()

	d := storage.Delivery{Content: content, Received: f.clock.Now(), Junk: junk,
		Recipients: []int64{f.full.ID}, Overflow: &storedqueue.Overflow{Always: true},
		Trail: &storage.Trail{Sender: "stranger@example.net"}}
	rand.Read(d.Transaction[:])
	_, err = f.Deliver(f.t.Context(), d)
	f.must(err)
}

// deferred waits until the queue holds only copies that found their mailbox full, n of them.
func (f fullFixture) deferred(n int) {
	f.wait("the copies are deferred", func() bool {
		list := f.list()
		return len(list) == n && !slices.ContainsFunc(list, func(e storage.QueueEntry) bool {
			return e.State != storage.StateDue || !strings.HasPrefix(e.Reply, storedqueue.MailboxFull)
		})
	})
}

func (f fullFixture) makeRoom() {
	f.must(f.SetQuota(f.t.Context(), f.full.Address, 0, 0))
	f.must(f.RetryMailboxes(f.t.Context()))
	f.drained()
}

func (f fullFixture) count(account storage.Account, name string) int {
	box, err := f.Mailbox(f.t.Context(), account.ID, name)
	f.must(err)
	items, err := f.Items(f.t.Context(), box.ID, []storage.Range{{First: 1, Last: 1<<32 - 1}}, 0, 0)
	f.must(err)
	return len(items)
}

// reportEvent returns the last step about a report in the traces of an address.
func (f *fixture) reportEvent(address string) (found storage.Event) {
	traces, err := f.Trace(f.t.Context(), address)
	f.must(err)
	for _, e := range traces[len(traces)-1].Events {
		if e.Kind == storage.EventReported || e.Kind == storedqueue.EventNotice {
			found = e
		}
	}
	return found
}

// refusing is the server of example.net, which knows nobody.
func (f *fixture) refusing() *remote {
	f.zone.host("example.net", "192.0.2.1")
	return f.remote("192.0.2.1", func(r *remote) {
		r.answer = func(line string) string {
			if strings.HasPrefix(line, "RCPT") {
				return "550 5.1.1 nobody"
			}
			return ""
		}
	})
}

func TestWaitingCopyArrivesWhenThereIsRoom(t *testing.T) {
	f := newFullFixture(t)
	f.must(f.SetRoute(t.Context(),
		storage.QueueRoute{Domain: "*", Host: "192.0.2.9", Port: 25, TLS: "none"}))
	f.must(f.SetForward(t.Context(),
		storage.Forward{Address: f.full.Address, Targets: []string{f.alice.Address}, Keep: true}))
	f.start()
	f.overflow(false)
	f.overflow(true)
	f.deferred(2)
	f.must(f.RetryMailboxes(t.Context()))

	if e := f.list()[0]; e.Attempts != 1 || !e.Next.After(f.clock.Now()) {
		t.Errorf("tried again without room: %+v", e)
	}

	f.makeRoom()
	inbox := f.count(f.full, storage.Inbox)
	junk := f.count(f.full, "Junk")
	if inbox != 1 || junk != 1 || len(f.inbox()) != 0 {
		t.Errorf("%d in the inbox, %d in Junk, %d forwarded again", inbox, junk, len(f.inbox()))
	}
}

func TestPostmasterHearsOfCopyThatExpired(t *testing.T) {
	f := newFullFixture(t)
	stranger := f.refusing()
	f.start(func(c *Config) { c.Limits.Expire = 1 })
	f.overflow(false)
	f.drained()

	reports := f.inbox()
	if len(reports) != 1 || stranger.connected() != 0 {
		t.Fatalf("%d reports, %d connections to the sender", len(reports), stranger.connected())
	}
	if r := reports[0]; !strings.Contains(r, "Final-Recipient: rfc822; full@example.org") ||
		!strings.Contains(r, "The mailbox is full") || strings.Contains(r, "private") {
		t.Errorf("got %v, want a report of the full mailbox without the body", r)
	}
	if e := f.reportEvent("stranger@example.net"); e.Kind != storedqueue.EventNotice ||
		!strings.Contains(e.Text, "postmaster") {
		t.Errorf("the trace has %+v", e)
	}
}

func TestReportsToFullPostmasterEnd(t *testing.T) {
	f := newFullFixture(t)
	f.must(f.SetQuota(t.Context(), f.alice.Address, 1, 0))
	f.start(func(c *Config) { c.Limits.Expire = 1 })
	f.overflow(false)
	f.drained()
}

func TestOwnBounceWaitsForRoom(t *testing.T) {
	f := newFullFixture(t)
	f.refusing()
	f.start()
	f.send(sample, func(o *storage.Outbound) { o.Sender = f.full.Address }, "bob@example.net")
	f.deferred(1)

	if e := f.reportEvent("bob@example.net"); e.Kind != storedqueue.EventNotice ||
		!strings.Contains(e.Text, "waits") {
		t.Errorf("while the bounce waits, the trace has %+v", e)
	}

	f.makeRoom()
	e := f.reportEvent("bob@example.net")
	if n := f.count(f.full, storage.Inbox); n != 1 || e.Kind != storage.EventReported {
		t.Errorf("%d bounces, and the trace has %+v", n, e)
	}
}

func TestRefusedReportIsNotTracedAsReported(t *testing.T) {
	f := newFixture(t)
	f.refusing()
	f.start()
	f.send(sample, func(o *storage.Outbound) { o.Sender = "ann@example.net" }, "bob@example.net")
	f.drained()

	if e := f.reportEvent("bob@example.net"); e.Kind != storedqueue.EventNotice ||
		!strings.Contains(e.Text, "could not be delivered") {
		t.Errorf("the trace has %+v", e)
	}
}

func TestQueuedForAliasThatIsHostedByNow(t *testing.T) {
	f := newFullFixture(t)
	f.zone.host("example.net", "192.0.2.1")
	far := f.remote("192.0.2.1")
	_, err := f.CreateAlias(t.Context(), "all@example.org",
		[]string{f.alice.Address, f.full.Address, "far@example.net"})
	f.must(err)
	f.start()
	f.send(sample, nil, "all@example.org")
	f.deferred(1)

	if len(f.inbox()) != 1 || len(far.got()) != 1 {
		t.Errorf("%d delivered here, %d elsewhere", len(f.inbox()), len(far.got()))
	}
}

func TestForeignAddressesAreSentAndReported(t *testing.T) {
	f := newFixture(t)
	f.refusing()
	f.zone.host("mail_out.example.com", "192.0.2.2")
	far := f.remote("192.0.2.2")
	f.start()
	sender := strings.Repeat("x", 200) + "@mail_out.example.com"
	f.send(sample, func(o *storage.Outbound) { o.Sender = sender },
		"bob@example.net", "ann,bob@mail_out.example.com")
	f.drained()

	var got []string
	for _, m := range far.got() {
		got = append(got, strings.Fields(m.rcpt[0])[0])
	}

	slices.Sort(got)
	want := []string{`TO:<"ann,bob"@mail_out.example.com>`, "TO:<" + sender + ">"}
	if !slices.Equal(got, want) {
		t.Errorf("sent %q, want %v", got, want)
	}
}

func TestWaitingJunkTakesNoLaterForward(t *testing.T) {
	f := newFullFixture(t)
	outside := f.refusing()
	f.overflow(true)
	f.must(f.SetForward(t.Context(), storage.Forward{Address: f.full.Address, Targets: []string{"me@example.net"}}))

	f.start()
	f.deferred(1)
	f.makeRoom()

	if junk := f.count(f.full, "Junk"); junk != 1 || outside.connected() != 0 {
		t.Errorf("%d in Junk and %d connections to the forward's target, want 1 and 0", junk, outside.connected())
	}
}
