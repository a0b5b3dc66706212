package queue

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/storage"
	storedqueue "trivet/storage/queue"
)

// smarthost starts a relay, and completes and sets the route of all mail through it.
func (f *fixture) smarthost(route storage.QueueRoute, change ...func(*remote)) *remote {
	f.t.Helper()
	route.Domain = "*"
	route.Host = cmp.Or(route.Host, "10.0.0.1")
	route.Port = cmp.Or(route.Port, 587)
	route.TLS = cmp.Or(route.TLS, "none")
	f.must(f.SetRoute(f.t.Context(), route))
	return f.remote("10.0.0.1", change...)
}

// answering makes a remote give a reply to the commands with a prefix.
func answering(prefix, reply string) func(*remote) {
	return func(r *remote) {
		r.answer = func(line string) string {
			if strings.HasPrefix(line, prefix) {
				return reply
			}
			return ""
		}
	}
}

// wantSent waits until the queue is empty. The clock does not reach a second attempt meanwhile.
func (f *fixture) wantSent(r *remote, count int) []received {
	f.t.Helper()
	f.drained()
	if got := r.got(); len(got) != count {
		f.t.Fatalf("%s got %d messages, want %d", r.address, len(got), count)
	}
	return r.got()
}

func TestDeferredRecipientsGoToTheNextServer(t *testing.T) {
	for prefix, reply := range map[string]string{
		"CONNECT": "554 5.3.2 Not now", "MAIL": "452 4.3.1 Full", "RCPT": "451 4.3.0 Error", "BDAT": "451 Later",
	} {
		t.Run(prefix, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.zone.host("example.net", "192.0.2.1")
			f.zone.a["mx.example.net"] = append(f.zone.a["mx.example.net"], netip.MustParseAddr("192.0.2.2"))
			f.remote("192.0.2.1", answering(prefix, reply))
			second := f.remote("192.0.2.2")

			f.start()
			f.send(sample, nil, "bob@example.net")
			f.wantSent(second, 1)
		})
	}
}

func TestImplicitTLS(t *testing.T) {
	certificate, _ := newCertificate(t, "relay.example")
	for name, c := range map[string]struct {
		port             uint16
		option, implicit bool
	}{
		"port 465": {465, false, true}, "another port": {2465, true, true}, "STARTTLS on port 465": {465, false, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			route := storage.QueueRoute{Port: c.port, TLS: "starttls", User: "us", Password: "secret"}
			route.ImplicitTLS = c.option
			relay := f.smarthost(route, func(r *remote) {
				r.tls = &tls.Config{Certificates: []tls.Certificate{certificate}}
				r.implicitTLS = c.implicit
				r.takeLogins("PLAIN")
			})

			f.start()
			f.send(sample, nil, "bob@example.net")
			f.wantSent(relay, 1)
		})
	}
}

func TestRelayInTheHostsFile(t *testing.T) {
	f := newFixture(t)
	f.smarthost(storage.QueueRoute{Host: "localhost"}) // which the fixture's DNS lacks
	relay := f.remote("127.0.0.1")

	f.start()
	f.send(sample, nil, "bob@example.net")
	f.wantSent(relay, 1)
}

func TestFaultOfARouteKeepsMailQueued(t *testing.T) {
	for name, c := range map[string]struct{ host, prefix, reply string }{
		"unknown name": {"nowhere.example", "-", "has no address"},
		"no mail":      {"", "CONNECT", "521 No mail here"},
		"no login":     {"", "MAIL", "530 5.7.57 Client not authenticated"},
		"no relaying":  {"", "RCPT", "554 5.7.1 <bob@example.net>: Relay access denied"},
		"Microsoft":    {"", "BDAT", "554 5.2.0 STOREDRV.Submission.Exception:SubmissionQuotaExceededException"},
		"Google":       {"", "BDAT", "550 5.4.5 Daily user sending limit exceeded"},
		"full mailbox": {"", "BDAT", "554 5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException"},
		"after errors": {"", "MAIL", "550 5.2.251 Sender throttled"},
		"new address":  {"", "MAIL", "550 5.7.1 Invalid credentials for relay"},
		"cPanel":       {"", "RCPT", "550 Domain example.org has exceeded the max emails per hour (100/100) allowed"},
		"Amazon":       {"", "BDAT", "454 Throttling failure: Daily message quota exceeded"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			f.smarthost(storage.QueueRoute{Host: c.host}, answering(c.prefix, c.reply))

			f.start()
			f.send(sample, nil, "bob@example.net")
			f.wait("an attempt", func() bool { l := f.list(); return len(l) == 0 || l[0].Attempts > 0 })

			fault, err := f.RouteFault(t.Context())
			if err != nil || !strings.Contains(fault, "the route for *") || !strings.Contains(fault, c.reply) {
				t.Errorf("fault = %q, %v; want the route and %q", fault, err, c.reply)
			}
		})
	}
}

func (f *fixture) sendToDomains(count int) {
	for i := range count {
		f.send(sample, nil, fmt.Sprintf("bob@d%d.example", i))
	}
}

func TestLimitsOfARoute(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	f := newFixture(t)
	relay := f.smarthost(storage.QueueRoute{RouteOptions: storedqueue.RouteOptions{Connections: 2, Rate: 240}})
	f.sendToDomains(9)

	begun := time.Now()
	f.start(func(c *Config) { c.Limits.Idle = time.Minute })
	f.wantSent(relay, 9)

	if took := time.Since(begun); took < 2*time.Second || relay.connected() > 2 {
		t.Errorf("took %v and %d connections, want at least 2s and at most 2", took, relay.connected())
	}
}

func TestThrottledRouteSlowsDown(t *testing.T) {
	need.FullRun(t)
	for name, refuses := range map[string]func(r *remote, lastSecond int) bool{
		"432 4.3.2 Concurrent connections limit exceeded":       func(r *remote, _ int) bool { return r.open > 3 },
		"454 Throttling failure: Maximum sending rate exceeded": func(_ *remote, n int) bool { return n >= 14 },
	} {
		t.Run(name[:3], func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			var taken []time.Time
			relay := f.smarthost(storage.QueueRoute{}, func(r *remote) {
				r.final = func(received) string {
					r.mu.Lock()
					defer r.mu.Unlock()

					taken = slices.DeleteFunc(taken, func(at time.Time) bool { return time.Since(at) > time.Second })
					if refuses(r, len(taken)) {
						return name
					}
					taken = append(taken, time.Now())
					return ""
				}
			})

			f.sendToDomains(40)
			f.start()
			f.wantSent(relay, 40)
		})
	}
}

func TestRouteReplacesSenders(t *testing.T) {
	const signatures = "DKIM-Signature: a=ed25519-sha256; d=example.org\r\nDKIM-Signature: a=rsa-sha256; d=example.org\r\n"
	const own = signatures + "From: alice@example.org\r\n\r\ntext\r\n"
	for name, c := range map[string]struct{ raw, sender, wantSender, wantFields string }{
		"own":             {own, "alice@example.org", "alice@example.org", "From: alice@example.org\r\n"},
		"automatic reply": {own, "", "relay@example.org", "From: alice@example.org\r\n"},
		"forward": {"DKIM-Signature: a=rsa-sha256; d=example.com\r\n" + foreignMessage, "srs@example.org", "relay@example.org",
			"From: \"Carl via example.org\" <relay@example.org>\r\nReply-To: \"Carl\" <carl@example.com>\r\nSubject: offer\r\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t)
			relay := f.smarthost(storage.QueueRoute{RouteOptions: storedqueue.RouteOptions{SendAs: "relay@example.org", OneSignature: true}})

			f.start(func(c *Config) {
				c.Sign = func(context.Context, string, []byte) (string, error) { return signatures, nil }
			})
			f.send(c.raw, func(o *storage.Outbound) { o.Sender = c.sender }, "bob@example.net")

			got := f.wantSent(relay, 1)[0]
			want := "DKIM-Signature: a=rsa-sha256; d=example.org\r\n" + c.wantFields + "\r\ntext\r\n"
			if !strings.HasPrefix(got.mail, "FROM:<"+c.wantSender+">") || got.data != want {
				t.Errorf("got %s %q, want %s %q", got.mail, got.data, c.wantSender, want)
			}
		})
	}
}

// Some providers give all their accounts the same user name.
func TestAccountsOfARelayShareNoConnection(t *testing.T) {
	account := func(password string) *route {
		return &route{relay: &storage.QueueRoute{Host: "relay.example", User: "apikey", Password: password}}
	}

	first := idleKey(account("first"), "")
	second := idleKey(account("second"), "")
	if first == second {
		t.Errorf("both accounts use the pool %q, want one for each", first)
	}
}
