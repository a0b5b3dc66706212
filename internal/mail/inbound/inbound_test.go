package inbound

import (
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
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

func FuzzRead(f *testing.F) {
	f.Add(sample)
	f.Fuzz(func(t *testing.T, raw string) {
		m := read(t, raw)
		text := m.MessageID + m.From + m.FromName + m.ReplyTo + m.Subject + m.Text + m.HTML + m.ReplyText
		if !utf8.ValidString(text) || strings.Contains(text, "\x00") {
			t.Errorf("a column cannot hold %q", text)
		}
	})
}
