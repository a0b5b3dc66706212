package inbound

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"trivet/storage/message"
)

func report(subtype, kind, fields string) string {
	return "Content-Type: multipart/" + subtype + "; boundary=b\n\n--b\n\nSorry\n--b\nContent-Type: message/" + kind +
		"\n\n" + fields + "\n--b\nContent-Type: text/rfc822-headers\n\n" +
		"Received: by mx with ESMTPSA id abcdefghijklmnop-1\n\tfor <a@b>; today\n--b--\n"
}

func readReport(t *testing.T, raw string, e Envelope) *Report {
	t.Helper()
	scanned, err := message.ScanParts(strings.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	r, err := ReadReport(strings.NewReader(raw), scanned.Root, e)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

const (
	deliveryStatus = "Reporting-MTA: dns; b\n\nFinal-Recipient: rfc822; A@b\nStatus: 5.1.1\n" +
		"Diagnostic-Code: smtp; 550 no\n  such user\nAction: "
	fromDaemon   = "From: MAILER-DAEMON@far.test\nTo: shop@bar.test\n"
	quotedHeader = "\n\n--- Original message ---\n\nMessage-ID: <abcdefghijklmnop-1@bar.test>\n\nYour parcel is delayed."
)

var (
	fromNull = Envelope{NullSender: true}
	returned = Envelope{NullSender: true, Trace: "abcdefghijklmnop-1"}
)

var reports = []struct {
	raw      string
	envelope Envelope
	failures string // each with its address, reply and verdict
}{
	{report("report", "delivery-status", deliveryStatus+"failed"), Envelope{}, "[{a@b 5.1.1 550 no such user 2}]"},
	{report("mixed", "delivery-status", deliveryStatus+"failed"), fromNull, "[{a@b 5.1.1 550 no such user 2}]"},
	{report("mixed", "delivery-status", deliveryStatus+"failed"), Envelope{}, ""},
	{report("report", "delivery-status", deliveryStatus+"failed\nOriginal-Recipient: rfc822; team@b"), fromNull,
		"[{team@b 5.1.1 550 no such user 0}]"},
	{fromDaemon + report("report", "delivery-status", deliveryStatus+"delayed"), returned, ""},
	{fromDaemon + report("report", "disposition-notification", "Disposition: displayed"), returned, ""},
	{report("report", "feedback-report", "Feedback-Type: abuse"), Envelope{}, "[{ reported as abuse 0}]"},
	{report("report", "feedback-report", "Feedback-Type: not-spam"), returned, ""},
	{fromDaemon + "\na@far.test\n 550 5.1.1 gone" + quotedHeader, fromNull, "[{a@far.test 550 5.1.1 gone 2}]"},
	{fromDaemon + "\na@far.test\n 550 5.1.1 gone" + quotedHeader, Envelope{}, ""},
	{fromDaemon + "\na@far.test, after MAIL FROM: 550 5.1.1 who?", returned, "[{a@far.test 550 5.1.1 who? 0}]"},
	{fromDaemon + "\na@far.test (from team@far.test) 550 5.1.1", returned,
		"[{a@far.test 550 5.1.1 0} {team@far.test 550 5.1.1 0}]"},
	{fromDaemon + "\n550 No such user\n\nEnvelope:\nRCPT TO: a@far.test", returned, "[{a@far.test 550 No such user 1}]"},
	{fromDaemon + "\nafter RCPT TO:<a@far.test>: 550 No such user", returned, "[{a@far.test 550 No such user 2}]"},
	{fromDaemon + "\na@far.test\n>>> DATA\n<<< 550 5.1.1 gone", returned, "[{a@far.test 550 5.1.1 gone 1}]"},
	{fromDaemon + "\na@far.test\n>>> DATA\n<<< 550 5.1.1 gone\n\n<<< 503 Need RCPT", returned, "[{a@far.test 550 5.1.1 gone 2}]"},
	{"From: a@far.test\nSubject: Re: Parcel\n\nWe have your message: The parcel could not be delivered.", returned, ""},
	{"From: a@far.test\nSubject: Ticket 7\n\nThank you.\n> The parcel could not be delivered.", returned, ""},
	{fromDaemon + "Content-Type: text/html\n\n<p>Ei onnistunut", returned, "[{ Ei onnistunut 0}]"},
	{fromDaemon + "\nMail for a@far.test has not yet been\ndelivered.", returned, ""},
	{"From: gate@far.test\n\nIt was not delivered.", Envelope{Trace: returned.Trace}, "[{ It was not delivered. 0}]"},
	{fromDaemon + report("report", "disposition-notification", "Disposition: deleted"), returned, "[{ Sorry 0}]"},
	{"From: a@far.test\nSubject: Away: Delivery failed\n\nBack on Monday.", returned, ""},
	{"From: postmaster@far.test\nSubject: Automatic reply: Hello\n\nBack on Monday.", returned, ""},
}

func TestReadReport(t *testing.T) {
	for _, c := range reports {
		got := ""
		if r := readReport(t, c.raw, c.envelope); r != nil {
			got = fmt.Sprint(r.Failures)
			if r.Traces[0] != returned.Trace || r.Complaint != strings.Contains(c.raw, "abuse") {
				t.Errorf("%s\ngot %+v", c.raw, r)
			}
		}
		if got != c.failures {
			t.Errorf("%s\ngot %s, want %s", c.raw, got, c.failures)
		}
	}
}

func FuzzReadReport(f *testing.F) {
	for _, c := range reports {
		f.Add(c.raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		r := readReport(t, raw, returned)
		if r != nil && (len(r.Failures) > maxFailures || !utf8.ValidString(fmt.Sprint(r.Failures))) {
			t.Errorf("the log cannot hold %+v", r)
		}
	})
}
