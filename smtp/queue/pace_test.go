package queue

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/storage"
	storedqueue "trivet/storage/queue"
)

// hosts gives example.net an MX host for each behaviour, in the order of preference.
func (f *fixture) hosts(behaviours ...func(*remote)) (all []*remote) {
	for i, behave := range behaviours {
		name, address := fmt.Sprintf("mx%d.example.net", i), fmt.Sprint("192.0.2.", i+1)
		f.zone.mx["example.net"] = append(f.zone.mx["example.net"], &net.MX{Host: name + ".", Pref: uint16(i)})
		f.zone.a[name] = []netip.Addr{netip.MustParseAddr(address)}
		all = append(all, f.remote(address, behave))
	}
	return all
}

// wantDeferred waits until all recipients have had an attempt, and checks how many are left.
func (f *fixture) wantDeferred(count int, reply string) {
	f.t.Helper()
	f.wait("all attempts", func() bool {
		return !slices.ContainsFunc(f.list(), func(e storage.QueueEntry) bool { return e.Attempts == 0 })
	})

	other := func(e storage.QueueEntry) bool { return e.Reply[0] != '4' || !strings.Contains(e.Reply, reply) }
	if left := f.list(); len(left) != count || slices.ContainsFunc(left, other) {
		f.t.Fatalf("the queue has %+v, want %d deferrals with %q", left, count, reply)
	}
}

// awaitPause waits until all recipients are put off for a reply, and returns how many have had an attempt.
func (f *fixture) awaitPause(reply string) (tried int) {
	f.t.Helper()
	f.wait("the pause", func() bool {
		tried = 0
		return !slices.ContainsFunc(f.list(), func(e storage.QueueEntry) bool {
			tried += min(e.Attempts, 1)
			return e.State != storage.StateDue || !strings.Contains(e.Reply, reply) || e.Next.Sub(f.clock.Now()) < 20*time.Second
		})
	})
	return tried
}

func TestRefusalsOfOneSenderDelayNoOther(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	f := newFixture(t)
	host := f.hosts(func(r *remote) {
		r.final = func(m received) string {
			if strings.Contains(m.mail, "SRS0") {
				return "421 4.7.0 This message is suspicious because of its content"
			}
			return ""
		}
	})[0]
	for range 7 {
		f.send(sample, func(o *storage.Outbound) { o.Sender = "SRS0=spam@example.org" }, "bob@example.net")
	}

	f.start()
	if tried := f.awaitPause("4.7.0"); tried != 5 {
		t.Errorf("%d messages were tried, want 5", tried)
	}

	f.send(sample, func(o *storage.Outbound) { o.Account = f.alice.ID }, "customer@example.net")
	f.wait("the colleague's letter", func() bool { return len(host.got()) == 1 })
	if tried := f.awaitPause("4.7.0"); tried != 5 {
		t.Errorf("%d of the doubtful messages were tried, want still 5", tried)
	}
}

func TestOrderAfterAPause(t *testing.T) {
	began := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	p := pause{senders: []string{"1", "2"}, began: began, quiet: began.Add(30 * time.Second), end: began.Add(time.Minute)}

	var last time.Time
	for _, c := range []struct {
		name     string
		account  int64
		age      time.Duration // when the pause began
		attempts int
	}{
		{"a new message", 3, -time.Second, 0},
		{"a new message of a refused sender", 1, -time.Second, 0},
		{"another sender's", 3, time.Second, 0},
		{"an untried one", 1, time.Second, 0},
		{"a refused one", 1, time.Second, 1},
	} {
		m := storage.QueueMessage{Account: c.account, Created: began.Add(-c.age)}
		_, due := p.until(m, storage.QueueRecipient{Attempts: c.attempts})
		if !p.covers(senderOf(m)) || !due.After(last) {
			t.Errorf("%s is due at %v, want it to wait until after %v", c.name, due, last)
		}
		last = due
	}
}

func TestReceiverThatAsksForLess(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	f := newFixture(t)

	var refused atomic.Int32
	var relented atomic.Bool
	limit := func(r *remote) {
		r.final = func(received) string {
			if relented.Load() {
				return ""
			}
			refused.Add(1)
			return "421 4.7.28 Unusual amounts of mail"
		}
	}
	hosts := f.hosts(limit, limit, limit, limit, limit)
	for range 40 {
		f.send(sample, nil, "bob@example.net")
	}

	f.start()
	if tried := f.awaitPause("4.7.28"); refused.Load() != 5 || tried != 5 || hosts[1].connected() > 0 {
		t.Errorf("%d transmissions, %d attempts, and %d connections to the second host; want 5, 5 and 0",
			refused.Load(), tried, hosts[1].connected())
	}

	// After a minute one message finds out that the limit still holds, and the next pause takes five.
	for _, step := range []time.Duration{90 * time.Second, 4 * time.Minute} {
		f.clock.advance(step)
		if f.awaitPause("4.7.28"); refused.Load() != 6 {
			t.Errorf("%d transmissions, want 6", refused.Load())
		}
	}

	relented.Store(true)
	f.clock.advance(2 * time.Minute)
	f.wait("the end of the pause", func() bool { return len(hosts[0].got()) > 1 })
}

func TestLesserHostDoesNotOverruleADeferral(t *testing.T) {
	greylists, denies := answering("RCPT", "450 Greylisted"), answering("RCPT", "554 5.7.1 Relay access denied")
	for name, c := range map[string]struct {
		hosts []func(*remote)
		reply string
	}{
		"third":      {[]func(*remote){greylists, greylists, answering("RCPT", "550 Who?")}, "Greylisted"},
		"second":     {[]func(*remote){greylists, denies}, "Greylisted"},
		"no session": {[]func(*remote){answering("CONNECT", "421 Restarting"), denies}, "no session"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.hosts(c.hosts...)
			f.send(sample, nil, "bob@example.net")

			f.start()
			f.wantDeferred(1, c.reply)
		})
	}
}

func TestOtherMailPassesATroubledAccount(t *testing.T) {
	f := newFixture(t)
	relay := f.smarthost(storage.QueueRoute{}, answering("RCPT TO:<bob", "550 5.7.1 Invalid credentials for relay"))
	f.send(sample, nil, "bob@example.net")
	f.send(sample, nil, "cyd@example.net")

	f.start()
	f.wait("the other message", func() bool { return len(relay.got()) == 1 && len(f.list()) == 1 })
	f.wantDeferred(1, "the route for *")
}

func TestSendersTakeTurns(t *testing.T) {
	need.FullRun(t)
	for _, domains := range []int{1, 4, 60} {
		t.Run(fmt.Sprint(domains, " domains"), func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			relay := f.smarthost(storage.QueueRoute{RouteOptions: storedqueue.RouteOptions{Connections: 3, Rate: 60}})
			for i := range 60 {
				f.send(sample, func(o *storage.Outbound) { o.Account = f.alice.ID }, fmt.Sprintf("x@d%d.example", i%domains))
			}
			for range 2 {
				f.send(sample, func(o *storage.Outbound) { o.Sender = "bob@example.org" }, fmt.Sprintf("y@d%d.example", domains-1))
			}

			f.start()
			const most = 20
			bobs := func() int {
				return len(slices.DeleteFunc(relay.got(), func(m received) bool { return !strings.Contains(m.mail, "bob@") }))
			}
			f.wait("Bob's turns", func() bool { return bobs() == 2 || len(relay.got()) >= most })
			if bobs() != 2 {
				t.Errorf("%d of the first %d messages are Bob's, want 2", bobs(), most)
			}
		})
	}
}

func TestMeaningOfARelaysReply(t *testing.T) {
	r := &route{relay: &storage.QueueRoute{}}
	for _, c := range []struct {
		code          int
		status, text  string
		account, slow bool
	}{
		{550, "5.7.1", "Your account has been suspended", true, false},
		{502, "5.7.0", "Please authenticate first", true, false},
		{502, "5.7.0", "Your SMTP account is not yet activated", true, false},
		{550, "5.4.6", "Unusual sending activity detected", true, false},
		{550, "5.2.1", "The recipient's account has been suspended", false, false},
		{450, "4.7.1", "Error: too much mail from 192.0.2.1", false, true},
		{451, "4.7.652", "The server has exceeded the maximum number of connections", false, true},
		{450, "4.2.1", "This user gets too much mail", false, false},
	} {
		response := localReply(c.code, c.status, "%s", c.text)
		if account, slow := response.blamesRoute(), r.throttles(response); account != c.account || slow != c.slow {
			t.Errorf("%s: blames the account %t, slows down %t; want %t, %t", response, account, slow, c.account, c.slow)
		}
	}
}
