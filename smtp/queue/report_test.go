package queue

import (
	"context"
	"fmt"
	"math/rand/v2"
	"mime"
	"slices"
	"strings"
	"sync"
	"testing"

	"trivet/internal/mail/compose"
	"trivet/storage"
)

// TestProviderReplies classifies large providers' replies to RCPT, with and without other accepted
// recipients.
func TestProviderReplies(t *testing.T) {
	const final, later, next = "final", "later", "next transaction"
	for _, c := range []struct {
		who, reply    string
		alone, beside string
		cause         cause
	}{
		{"Gmail", "452 4.2.2 over quota", later, later, causeFull},
		{"Gmail", "552 5.2.2 out of storage space", final, final, causeFull},
		{"Gmail", "550 5.1.1 does not exist", final, final, causeNoAddress},
		{"Gmail", "550 5.2.1 disabled", final, final, causeClosed},
		{"Gmail", "550 5.7.26 unauthenticated", final, final, causeUnproven},
		{"Gmail", "550 5.7.29 blocked because it wasn't sent over a TLS connection", final, final, causeRefused},
		{"Gmail", "550 5.7.30 blocked because DKIM authentication didn't pass", final, final, causeUnproven},
		{"Gmail", "550 5.7.40 blocked because the domain has no DMARC record", final, final, causeUnproven},
		{"Trivet", "550 5.7.30 the sender requires REQUIRETLS, which dkim.example does not offer", final, final, causeNoTLS},
		{"Trivet", "550 5.7.1 may write only to hosted addresses; see the policy sendmail-outside", final, final, causeRefused},
		{"Gmail", "550 5.4.5 daily limit exceeded", later, later, causeUnreachable},
		{"Gmail", "552 5.7.0 potential security issue", final, final, causeUnwanted},
		{"Gmail", "552 5.3.4 larger than the limit", final, final, causeTooLarge},
		{"Microsoft", "550 5.4.1 access denied", final, final, causeNoAddress},
		{"Microsoft", "550 5.5.0 mailbox unavailable", final, final, causeNoAddress},
		{"Microsoft", "554 5.2.2 mailbox full", final, final, causeFull},
		{"Microsoft", "451 4.7.500 server busy", later, later, causeUnwanted},
		{"Microsoft", "452 4.5.3 too many recipients", later, next, causeRefused},
		{"Yahoo", "421 4.7.0 [TSS04] deferred", later, later, causeUnwanted},
		{"Yahoo", "552 mailbox not found", final, next, causeNoAddress},
		{"iCloud", "552 5.2.2 over quota", final, final, causeFull},
		{"GMX", "552 exceeded storage allocation", final, next, causeFull},
		{"GMX", "550 mailbox unavailable", final, final, causeNoAddress},
		{"T-Online", "550 5.1.1 unknown", final, final, causeNoAddress},
		{"Exchange", "452 4.3.1 insufficient system resources", later, later, causeUnreachable},
		{"Exchange", "550 5.3.2 not accepting messages", later, later, causeUnreachable},
		{"Sendmail", "552 5.5.3 too many recipients", later, next, causeRefused},
		{"Postfix", "452 too many recipients", later, next, causeRefused},
		{"Microsoft", "550 5.1.10 Recipient not found", final, final, causeNoAddress},
		{"Microsoft", "550 5.7.509 does not pass DMARC", final, final, causeUnproven},
		{"Yahoo", "554 This user doesn't have a yahoo.com account", final, final, causeNoAddress},
		{"Yandex", "550 5.7.1 No such user!", final, final, causeNoAddress},
		{"Yandex", "554 5.7.1 rejected under suspicion of SPAM", final, final, causeUnwanted},
		{"Mail.ru", "550 spam message rejected", final, final, causeUnwanted},
		{"Mail.ru", "550 invalid mailbox: user not found", final, final, causeNoAddress},
		{"QQ", "550 Mail content denied", final, final, causeUnwanted},
		{"QQ", "550 Ip frequency limited", final, final, causeRefused},
		{"null MX", "556 5.1.10 takes no mail", final, final, causeNoDomain},
		{"NetEase", "553 no such user", final, final, causeNoAddress},
	} {
		code, rest, _ := strings.Cut(c.reply, " ")
		response := reply{lines: []string{rest}}
		fmt.Sscan(code, &response.code)
		response.enhanced = response.takeEnhanced()

		for _, others := range []bool{false, true} {
			response.transient = response.isTransient(others)
			got, want := final, c.alone
			if others {
				want = c.beside
			}
			if response.temporary() {
				got = later
			}
			if others && got == later && response.tooMany(true) {
				got = next
			}

			if got != want {
				t.Errorf("%s: %q is %s, want %s (others accepted: %t)", c.who, c.reply, got, want, others)
			}
		}

		if got := causeOf(c.reply); got != c.cause {
			t.Errorf("%s: %q is explained as %d, want %d", c.who, c.reply, got, c.cause)
		}
	}
}

const thought = "Message-ID: <m3@example.org>\r\nReferences: <m1@example.org> <m2@example.org>\r\nDate: Tue, 22 Dec 2026 23:30:00 +0100\r\n" +
	"From: alice@example.org\r\nSubject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\nContent-Language: de-AT\r\n\r\nHallo!\r\n"

// TestReportText checks that a report uses the author's language and time zone, joins the thread, and gives
// advice.
func TestReportText(t *testing.T) {
	f := newFixture(t)
	f.zone.host("example.net", "192.0.2.1")
	f.remote("192.0.2.1", func(r *remote) {
		r.answer = func(line string) string {
			switch {
			case strings.HasPrefix(line, "RCPT TO:<full"):
				return "552 5.2.2 over quota"
			case strings.HasPrefix(line, "RCPT TO:"):
				return "550 5.1.1 nobody"
			}
			return ""
		}
	})

	f.start()
	f.send(thought, nil, "full@example.net", "no@example.net")
	f.wait("the sender hears", func() bool { return len(f.inbox()) == 1 })

	report := f.inbox()[0]
	for _, want := range []string{"In-Reply-To: <m3@example.org>\r\n", "References: <m1@example.org> <m2@example.org> <m3@example.org>\r\n",
		"konnte an 2 Empfänger nicht zugestellt werden", "mx.example.net said: 552 5.2.2 over quota", "full@example.net:\r\nDas Postfach ist voll.", "no@example.net:\r\nDiese Adresse gibt es nicht.",
		"Betreff: Grüße", "(UTC+01:00)", "Hallo!", "552 5.2.2 over quota"} {
		if !strings.Contains(report, want) {
			t.Errorf("the report has no %q:\n%s", want, report)
		}
	}

	subject, _, _ := strings.Cut(report[strings.Index(report, "Subject: ")+9:], "\r\n")
	if got, err := new(mime.WordDecoder).DecodeHeader(subject); err != nil || got != "Nicht zugestellt: Grüße" {
		t.Errorf("the subject is %q, %v, want Nicht zugestellt: Grüße", got, err)
	}
}

// TestEveryRecipientEnds checks that each recipient reaches one of the final outcomes, and that due reports
// arrive.
func TestEveryRecipientEnds(t *testing.T) {
	ctx := context.Background()
	f := newFixture(t)
	f.zone.host("example.net", "192.0.2.1")
	sink := f.remote("192.0.2.1", func(r *remote) {
		r.answer = func(line string) string {
			if strings.HasPrefix(line, "RCPT TO:<no") {
				return "550 5.1.1 nobody"
			}
			return ""
		}
	})
	_, err := f.CreateAlias(ctx, "postmaster@example.org", []string{"alice@example.org"})
	f.must(err)
	_, err = f.CreateAlias(ctx, "gone@example.org", []string{"elsewhere@example.net"})
	f.must(err)

	var mu sync.Mutex
	ends := map[string]int{}
	f.start(func(c *Config) {
		c.Hostname = "host.provider.example" // below no hosted domain
		c.Ended = func(end string, n int) {
			mu.Lock()
			defer mu.Unlock()
			ends[end] += n
		}

		c.ReturnTo = func(_ context.Context, sender string) (string, error) {
			if strings.HasPrefix(sender, "SRS0=") {
				return "stranger@example.net", nil
			}
			return sender, nil
		}
	})
	want := map[string]int{}
	seed := rand.New(rand.NewPCG(1, 2))
	senders := []struct{ address, end string }{{"alice@example.org", EndReported}, {"nobody@example.org", EndPostmaster},
		{"gone@example.org", EndReported}, {"SRS0=x@example.org", EndReported}, {"", EndNullSender}}
	for i := range 60 {
		from := senders[seed.IntN(len(senders))]
		to := "yes"
		notify := storage.Notify(0)
		end := EndSent

		if seed.IntN(2) == 0 {
			to, end = "no", from.end
			if seed.IntN(4) == 0 && from.address != "" {
				notify = storage.NotifyNever
				end = EndNotWanted
			}
		}

		want[end]++
		if end == EndReported && from.address != f.alice.Address {
			want[EndSent]++ // the report goes to another system
		}
		f.send(sample, func(o *storage.Outbound) { o.Sender, o.Recipients[0].Notify = from.address, notify }, fmt.Sprintf("%s%d@example.net", to, i))
	}
	f.drained()
	mu.Lock()
	defer mu.Unlock()
	if fmt.Sprint(ends) != fmt.Sprint(want) {
		t.Errorf("ended %v, want %v", ends, want)
	}
	if got := len(f.inbox()); got == 0 || ends[EndPostmaster] == 0 {
		t.Errorf("the postmaster has %d reports", got)
	}
	for _, who := range []string{"elsewhere@example.net", "stranger@example.net"} {
		if !slices.ContainsFunc(sink.got(), func(m received) bool {
			return slices.ContainsFunc(m.rcpt, func(r string) bool { return strings.Contains(r, who) })
		}) {
			t.Errorf("%s has no report", who)
		}
	}
}

// TestReadersChangeNothing checks that finding a report's readers does not modify the store's cached
// slices.
func TestReadersChangeNothing(t *testing.T) {
	ctx := context.Background()
	f := newFixture(t)
	bob, err := f.CreateAccount(ctx, storage.NewAccount{Address: "bob@example.org", Verifier: storage.Verifier{Salt: []byte("s"), Iterations: 4096, StoredKey: []byte("k"), ServerKey: []byte("v")}})
	f.must(err)
	_, err = f.CreateAlias(ctx, "both@example.org", []string{bob.Address, f.alice.Address})
	f.must(err)
	shared, err := f.Resolve(ctx, "both@example.org")
	f.must(err)
	slices.SortFunc(shared.Accounts, func(a, b storage.Account) int { return int(b.ID - a.ID) }) // not as a delivery sorts them
	first := shared.Accounts[0].ID
	rp := f.queue().reports
	report := rp.newMessage("postmaster@example.org", "both@example.org", "Report", "auto-replied")
	report.Body = compose.Text("text")
	f.must(rp.deliver(ctx, report, "both@example.org", "", [32]byte{1}, nil))

	if got := len(f.inbox()); got != 1 || shared.Accounts[0].ID != first {
		t.Errorf("Alice has %d reports, and the first reader is %d; want 1 and %d", got, shared.Accounts[0].ID, first)
	}
}
