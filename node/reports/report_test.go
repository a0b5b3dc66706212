package reports

import (
	"bytes"
	"io"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/node/clock"
	"trivet/node/config"
	"trivet/node/nodetest"
	"trivet/node/outbound"
	"trivet/node/replica"
	"trivet/smtp"
	"trivet/spf"
	"trivet/spf/dkim"
	"trivet/spf/dmarc"
	"trivet/storage"
)

func newReporter(r *replica.Replica) *Reporter { return New(r, outbound.New(r, nil)) }

// inboxOf returns the messages of an account.
func inboxOf(t *testing.T, n *Reporter, address string) (texts [][]byte) {
	t.Helper()
	r, err := n.Store.Resolve(t.Context(), address)
	if err != nil || len(r.Accounts) != 1 {
		t.Fatal(r, err)
	}
	inbox, err := n.Store.Mailbox(t.Context(), r.Accounts[0].ID, storage.Inbox)
	if err != nil {
		t.Fatal(err)
	}
	items, err := n.Store.Items(t.Context(), inbox.ID, []storage.Range{{
		First: 1,
		Last:  1<<32 - 1,
	}}, 0, 0)
	if err != nil {
		t.Fatal(err)
	}
	for _, item := range items {
		body, err := n.Store.OpenBody(t.Context(), item.MessageID)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(io.NewSectionReader(body, 0, body.Size()))
		if err != nil {
			t.Fatal(err)
		}
		body.Close()
		texts = append(texts, text)
	}
	return texts
}

// What was seen in a domain's name is counted, reported to it once, signed, and read back by
// whoever gets it.
func TestDMARCReportsGoThereAndBack(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	zone := nodetest.TXTZone(t, map[string]string{
		"_dmarc.sender.example": "v=DMARC1; p=reject; " +
			"rua=mailto:postmaster@example.org,mailto:x@refuses.example",
		"sender.example._report._dmarc.example.org": "v=DMARC1",
	})
	n := newReporter(nodetest.Replica(t, func(s *config.Settings) {
		s.Resolver = config.Text(zone)
	}))
	ctx := t.Context()
	record, _ := dmarc.ParseRecord("v=DMARC1; p=reject; rua=mailto:x@y.example")
	for range 3 {
		n.counter.observe(&smtp.Authenticity{
			Origin: smtp.Origin{IP: netip.MustParseAddr("192.0.2.1")},
			SPF:    spf.Verdict{Result: spf.Fail, Domain: "sender.example"},
			DMARC: dmarc.Verdict{
				Result:       dmarc.Fail,
				Domain:       "sender.example",
				RecordDomain: "sender.example",
				Record:       record,
			},
		},
			smtp.Decision{Disposition: dmarc.PolicyReject})
	}
	n.counter.observe(&smtp.Authenticity{}, smtp.Decision{}) // nobody wants to know
	counts := n.counter.take()
	if len(counts) != 1 || counts[0].Count != 3 || len(n.counter.take()) != 0 {
		t.Fatalf("%+v", counts)
	}
	if err := n.Store.CountSenders(ctx, counts); err != nil {
		t.Fatal(err)
	}
	today := time.Now().Unix() / clock.SecondsOfDay
	n.sendReports(ctx, today) // today is not over
	if got := inboxOf(t, n, "admin@example.org"); len(got) != 0 {
		t.Fatalf("%q", got)
	}
	for range 2 {
		n.sendReports(ctx, today+1)
	}
	mails := inboxOf(t, n, "admin@example.org")
	if len(mails) != 1 || !bytes.Contains(mails[0],
		[]byte("Subject: Report Domain: sender.example Submitter: ")) {
		t.Fatalf("%q", mails)
	}
	if h := dkim.ParseHeader(mails[0]); len(h.All("DKIM-Signature")) == 0 {
		t.Errorf("%q", mails[0])
	}
	if _, err := n.Store.CreateDomain(ctx, "sender.example"); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		n.Receive(ctx, bytes.NewReader(mails[0]))
	}
	reports, err := n.listReports(ctx, Query{Domain: "Sender.example", Limit: 10})
	if err != nil || len(reports) != 1 || reports[0].Messages != 3 || reports[0].Failed != 3 {
		t.Fatalf("%+v, %v", reports, err)
	}
	rows, err := n.showReport(ctx, Query{ID: reports[0].ID})
	if err != nil || len(rows) != 1 || rows[0] != (storage.DMARCReportRow{
		Source:      "192.0.2.1",
		Count:       3,
		Disposition: "reject",
		DKIM:        "fail",
		SPF:         "fail",
		HeaderFrom:  "sender.example",
	}) {
		t.Errorf("%+v, %v", rows, err)
	}
}

// What is no report, or too much of one, is not kept.
func TestMailWithoutReport(t *testing.T) {
	head := "From: a@b\r\nSubject: Report Domain: example.org\r\nContent-Type: " +
		"application/zip\r\n\r\n"
	for name, text := range map[string]string{
		"text":   "Subject: Report Domain: x\r\n\r\nhello\r\n",
		"broken": head + "PK\x03\x04",
		"empty":  "",
		"large":  head + strings.Repeat("x", maxReportMail),
	} {
		if r, err := reportOf(strings.NewReader(text)); err == nil {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestSenderCommands(t *testing.T) {
	t.Parallel()
	n := newReporter(nodetest.Replica(t))
	ctx := t.Context()
	none, yes := "none", true
	for _, in := range []SenderChange{
		{Domain: "Lists.example", Sealer: &yes},
		{Domain: "lists.example", Policy: &none},
		{Domain: "b.example", Policy: &none},
	} {
		if _, err := n.setSender(ctx, in); err != nil {
			t.Fatal(err)
		}
	}
	overrides, err := n.senderOverrides(ctx)
	if err != nil || len(overrides.Policies) != 2 ||
		overrides.Policies["b.example"] != dmarc.PolicyNone || !slices.Equal(overrides.Sealers,
		[]string{"lists.example"}) {
		t.Errorf("%+v, %v", overrides, err)
	}
}

// A report on TLS that comes by mail is kept, once, and shown.
func TestTLSReportsAreKept(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	n := newReporter(nodetest.Replica(t))
	ctx := t.Context()
	mail := "From: a@b\r\nSubject: Report Domain: example.org Submitter: them Report-ID: <1>\r\n" +
		"MIME-Version: 1.0\r\n" +
		"Content-Type: multipart/report; report-type=\"tlsrpt\"; boundary=b\r\n\r\n--b\r\n\r\n" +
		"A report.\r\n--b\r\n" +
		"Content-Type: application/tlsrpt+json\r\n\r\n" +
		`{"organization-name":"Them","date-range":{"start-datetime":"2026-11-21T00:00:00Z",` +
		`"end-datetime":"2026-11-21T23:59:59Z"},"report-id":"1",` +
		`"policies":[{"policy":{"policy-type":"sts","policy-domain":"example.org"},` +
		`"summary":{"total-successful-session-count":7,"total-failure-session-count":1},` +
		`"failure-details":[{"result-type":"certificate-expired","failed-session-count":1}]}]}` +
		"\r\n--b--\r\n"
	for range 2 {
		n.Receive(ctx, strings.NewReader(mail))
	}
	// not ours
	n.Receive(ctx, strings.NewReader(strings.ReplaceAll(mail, "example.org", "example.com")))
	reports, err := n.listTLSReports(ctx, Query{Domain: "Example.org", Limit: 10})
	if err != nil || len(reports) != 1 || reports[0].Good != 7 || reports[0].Bad != 1 {
		t.Fatalf("%+v, %v", reports, err)
	}
	policies, err := n.showTLSReport(ctx, Query{ID: reports[0].ID})
	if err != nil || len(policies) != 1 || len(policies[0].Failures) != 1 ||
		policies[0].Failures[0].Result != "certificate-expired" {
		t.Errorf("%+v, %v", policies, err)
	}
}

func TestCountsExpireOnlyByATrustedClock(t *testing.T) {
	t.Parallel()
	n, ctx := newReporter(nodetest.Replica(t)), t.Context()
	n.Resolver.SetCheck(func() error { return io.ErrUnexpectedEOF }) // so that no report can be sent
	if err := n.Store.CountSenders(ctx, []storage.SenderCount{{Day: 1, Domain: "sender.example", Count: 1}}); err != nil {
		t.Fatal(err)
	}
	for _, years := range []int{2, -2, 0} {
		n.Gate.Clock.Trust(time.Now().AddDate(-years, 0, 0))
		n.sendReports(ctx, 700)
		if left, err := n.Store.SenderDomains(ctx, 700, 1); err != nil || (len(left) == 0) != (years == 0) {
			t.Errorf("after a jump of %d years: %v, %v", years, left, err)
		}
	}
}
