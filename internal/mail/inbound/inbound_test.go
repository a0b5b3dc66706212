package inbound

import (
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"

	"trivet/storage/message"
)

func read(t *testing.T, raw string) *Message {
	t.Helper()
	m, err := Read(strings.NewReader(raw), int64(len(raw)))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

const sample = `From: =?iso-8859-1?q?J=FCrgen?= <J@Example.net>
To: a@example.org, team: b@example.org;
Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=
Message-ID: <3@x>
References: <1@x> <2@x>
In-Reply-To: <2@x>
Content-Type: multipart/mixed; boundary=b

--b
Content-Type: text/plain; charset=iso-8859-1
Content-Transfer-Encoding: quoted-printable

sch=F6n=00
> old
--b
Content-Type: application/pdf; name=a.pdf
Content-Transfer-Encoding: base64

AAEC
--b--
`

func TestRead(t *testing.T) {
	want := &Message{MessageID: "<3@x>", From: "j@example.net", FromName: "Jürgen", ReplyTo: "j@example.net",
		To: []string{"a@example.org", "b@example.org"}, Subject: "Grüße", Text: "schön\n> old", ReplyText: "schön\n> old",
		References: []string{"<2@x>", "<1@x>"}, texts: 1,
		Attachments: []Attachment{{Filename: "a.pdf", ContentType: "application/pdf", Content: []byte{0, 1, 2}}}}
	for _, end := range []string{"\n", "\r\n"} {
		if got := read(t, strings.ReplaceAll(sample, "\n", end)); !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v\nwant %+v", got, want)
		}
	}
}

func TestAutomatic(t *testing.T) {
	for field, want := range map[string]bool{"Auto-Submitted: auto-replied": true, "Auto-Submitted: No": false,
		"Return-Path: <>": true, "Return-Path: <a@b>": false, "Precedence: Bulk": true, "List-Id: <a.b>": true} {
		if got := read(t, field+"\n\n").Automatic; got != want {
			t.Errorf("%s: %v", field, got)
		}
	}
}

func report(kind, fields string) string {
	return "Content-Type: multipart/report; boundary=b\n\n--b\n\nSorry\n--b\nContent-Type: message/" + kind +
		"\n\n" + fields + "\n--b\nContent-Type: text/rfc822-headers\n\n" +
		"Received: by mx with ESMTPSA id abcdefghijklmnop-1\n\tfor <a@b>; today\n--b--\n"
}

func readReport(t *testing.T, raw string) *Report {
	t.Helper()
	scanned, err := message.ScanParts(strings.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}
	r, err := ReadReport(strings.NewReader(raw), scanned.Root)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestReadReport(t *testing.T) {
	const status = "Reporting-MTA: dns; b\n\nFinal-Recipient: rfc822; A@b\nStatus: 5.1.1\n" +
		"Diagnostic-Code: smtp; 550 no\n  such user\nAction: "
	ids := []string{"abcdefghijklmnop-1"}
	for raw, want := range map[string]*Report{
		report("delivery-status", status+"failed"):           {false, ids, []Failure{{"a@b", "5.1.1 550 no such user"}}},
		report("delivery-status", status+"delayed"):          nil,
		report("feedback-report", "Feedback-Type: abuse"):    {true, ids, []Failure{{"", "reported as abuse"}}},
		report("feedback-report", "Feedback-Type: not-spam"): nil,
		sample: nil,
	} {
		if got := readReport(t, raw); !reflect.DeepEqual(got, want) {
			t.Errorf("%s\ngot %+v, want %+v", raw, got, want)
		}
	}
}

func FuzzRead(f *testing.F) {
	f.Add(sample)
	f.Add(report("delivery-status", "Final-Recipient: a@b\nAction: failed"))
	f.Fuzz(func(t *testing.T, raw string) {
		readReport(t, raw)
		m := read(t, raw)
		text := m.MessageID + m.From + m.FromName + m.ReplyTo + m.Subject + m.Text + m.HTML + m.ReplyText
		if !utf8.ValidString(text) || strings.Contains(text, "\x00") {
			t.Errorf("a column cannot hold %q", text)
		}
	})
}
