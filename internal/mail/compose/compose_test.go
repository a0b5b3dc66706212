package compose

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"mime"
	stdmultipart "mime/multipart"
	"mime/quotedprintable"
	"net/mail"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"trivet/internal/testkit/need"
)

// leaf is a part that is not multipart, as a parser sees it.
type leaf struct{ Path, Name, Content string }

func written(t testing.TB, m *Message) []byte {
	t.Helper()
	raw, err := m.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	for line := range bytes.Lines(raw) {
		text, ok := bytes.CutSuffix(line, []byte("\r\n"))
		if !ok || len(text) > maxLine || bytes.ContainsAny(text, "\r\x00") {
			t.Fatalf("SMTP does not allow the line %q", line)
		}
	}
	return raw
}

// parse reads a message with the standard library.
func parse(t testing.TB, raw []byte) (mail.Header, []leaf) {
	t.Helper()
	m, err := mail.ReadMessage(bytes.NewReader(raw))
	if err != nil {
		t.Fatalf("%v in\n%s", err, raw)
	}
	return m.Header, leaves(t, "", m.Header, m.Body)
}

func leaves(t testing.TB, path string, h mail.Header, body io.Reader) (all []leaf) {
	mediaType, params, err := mime.ParseMediaType(h.Get("Content-Type"))
	if err != nil {
		t.Fatalf("Content-Type %q: %v", h.Get("Content-Type"), err)
	}
	if subtype, ok := strings.CutPrefix(mediaType, "multipart/"); ok {
		for parts := stdmultipart.NewReader(body, params["boundary"]); ; {
			p, err := parts.NextRawPart()
			if err == io.EOF {
				return all
			} else if err != nil {
				t.Fatal(err)
			}
			all = append(all, leaves(t, path+subtype+" ", mail.Header(p.Header), p)...)
		}
	}
	switch h.Get("Content-Transfer-Encoding") {
	case "base64":
		body = base64.NewDecoder(base64.StdEncoding, body)
	case "quoted-printable":
		body = quotedprintable.NewReader(body)
	}
	content, err := io.ReadAll(body)
	if err != nil {
		t.Fatal(err)
	}
	_, params, _ = mime.ParseMediaType(h.Get("Content-Disposition"))
	return []leaf{{path + mediaType, params["filename"], string(content)}}
}

const forwarded = "Subject: old\r\n\r\nGrüße\r\n"

func sample() (*Message, []leaf) {
	stored := "Content-Type: text/csv; charset=latin1\r\nnot a field\r\n" +
		"Content-Transfer-Encoding: base64\r\n\r\nYTti\r\n"
	large := strings.Repeat("0123456789", 10_000)
	return &Message{
		From:    mail.Address{Name: "Müller, Jörg", Address: "jorg@example.org"},
		To:      []mail.Address{{Name: `Ann "A." Lee`, Address: "ann lee@example.com"}},
		Subject: strings.Repeat("Grüße aus 東京 ", 9) + "!",
		Date:    time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC),
		ID:      "<1@example.org>",
		Body: Mixed(
			Alternative(Text("a=b \nü"),
				Related(HTML("<p>ü"), Inline("1@x", "image/png", Data([]byte("png")))),
				Calendar("REPLY", []byte("BEGIN:VCALENDAR\r\n"))),
			Attachment("Übersicht; 1.pdf", "application/pdf", Data([]byte(large))),
			Stored(io.NewSectionReader(strings.NewReader(stored), 0, int64(len(stored))))),
	}, []leaf{
		{"mixed alternative text/plain", "", "a=b \r\nü\r\n"},
		{"mixed alternative related text/html", "", "<p>ü\r\n"},
		{"mixed alternative related image/png", "", "png"},
		{"mixed alternative text/calendar", "", "BEGIN:VCALENDAR\r\n"},
		{"mixed application/pdf", "Übersicht; 1.pdf", large},
		{"mixed text/csv", "", "a;b"},
	}
}

func TestStandardLibraryReadsItBack(t *testing.T) {
	m, want := sample()
	m.Cc = []mail.Address{{Name: "李", Address: "李@例え.jp"}, {Address: "b@example.com"}}
	h, got := parse(t, written(t, m))
	if !slices.Equal(got, want) {
		t.Errorf("parts: %.60q", got)
	}
	for name, want := range map[string][]mail.Address{"From": {m.From}, "To": m.To, "Cc": m.Cc} {
		got, err := h.AddressList(name)
		if !slices.EqualFunc(got, want, func(a *mail.Address, b mail.Address) bool { return *a == b }) {
			t.Errorf("%s: %v, %v", name, got, err)
		}
	}
}

const pythonReader = `
import email, email.policy, json, sys
m = email.message_from_bytes(sys.stdin.buffer.read(), policy=email.policy.strict)
def leaves(p, path):
    if p.get_content_maintype() == "multipart":
        return [l for c in p.iter_parts() for l in leaves(c, path + p.get_content_subtype() + " ")]
    return [{"Path": path + p.get_content_type(), "Name": p.get_filename(""),
             "Content": p.get_payload(decode=True).decode()}]
json.dump({"Subject": m["subject"], "Parts": leaves(m, ""),
           "People": [{"Name": a.display_name, "Address": a.username + "@" + a.domain}
                      for a in m["from"].addresses + m["to"].addresses]}, sys.stdout)
`

func TestPythonReadsItBack(t *testing.T) {
	need.Program(t, "python3")
	m, parts := sample()
	python := need.CommandContext(t.Context(), t, "python3", "-c", pythonReader)
	python.Stdin, python.Stderr = bytes.NewReader(written(t, m)), t.Output()
	output, err := python.Output()
	if err != nil {
		t.Fatal(err)
	}
	type result struct {
		Subject string
		People  []mail.Address
		Parts   []leaf
	}
	var got result
	if err := json.Unmarshal(output, &got); err != nil {
		t.Fatal(err)
	}
	if want := (result{m.Subject, []mail.Address{m.From, m.To[0]}, parts}); !reflect.DeepEqual(got, want) {
		t.Errorf("got  %.200q\nwant %.200q", got, want)
	}
}

func TestAttachedMessage(t *testing.T) {
	for content, mediaType := range map[string]string{
		forwarded:                             "message/rfc822",
		forwarded + "bare\n":                  octetStream,
		forwarded + strings.Repeat("x", 5000): octetStream,
	} {
		raw := written(t, &Message{Body: Mixed(Text(""), AttachedMessage("", Data([]byte(content))))})
		h, parts := parse(t, raw)
		if want := (leaf{"mixed " + mediaType, "message.eml", content}); parts[1] != want {
			t.Errorf("got %.60q, want %.60q", parts[1], want)
		}
		if (h.Get("Content-Transfer-Encoding") == "8bit") != (content == forwarded) {
			t.Errorf("%.40q: the multipart has the header %q", content, h)
		}
	}
}

func TestEqualMessagesHaveEqualBytesAndCanBeNested(t *testing.T) {
	report := func(quoted []byte) []byte {
		return written(t, &Message{
			Body: Report("delivery-status", Text("failed"), Verbatim("message/rfc822", quoted)),
		})
	}
	inner := report([]byte(forwarded))
	if !bytes.Equal(inner, report([]byte(forwarded))) {
		t.Error("the same message was written in two ways")
	}
	if _, parts := parse(t, report(inner)); len(parts) != 2 || parts[1].Content != string(inner) {
		t.Errorf("a report about a report: %q", parts)
	}
}

func TestErrors(t *testing.T) {
	broken := func() (io.ReadCloser, error) {
		return io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF)), nil
	}
	missing := func() (io.ReadCloser, error) { return nil, errors.New("file is gone") }
	for want, m := range map[string]Message{
		`To: "ann" is not`:      {To: Addresses("ann")},
		`Cc: "a@b>, <c" is not`: {Cc: Addresses("a@b>, <c")},
		`From: "a@b\r\nX: y"`:   {From: mail.Address{Address: "a@b\r\nX: y"}},
		"Message-ID":            {ID: "<a@b>\r\nBcc: c@d"},
		"field name":            {Fields: []Field{{"A: b\r\nC", "d"}}},
		"Content-ID":            {Body: Related(HTML(""), Inline("\n", "image/png", Data(nil)))},
		"unexpected EOF":        {Body: Attachment("a", "", broken)},
		"file is gone":          {Body: Mixed(Text(""), AttachedMessage("a", missing))},
	} {
		if _, err := m.Bytes(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func TestQuotedEnvelopeAddressIsNotQuotedTwice(t *testing.T) {
	h, _ := parse(t, written(t, &Message{To: Addresses(`"a b"@example.org`, "c@[IPv6:::1]")}))
	if got, want := h.Get("To"), `<"a b"@example.org>, <c@[IPv6:::1]>`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

// FuzzText puts the same text everywhere, and checks that it stays text.
func FuzzText(f *testing.F) {
	for _, seed := range []string{
		"", "plain", "a\r\nBcc: eve@example.com\r\n\r\nbody", "=?utf-8?q?x?=", "\x00\xff\r", `ü\"(`,
		"text/plain; charset=\"a\r\nb\"", "multipart/mixed", "--=_", strings.Repeat("x", 3000) + ".pdf",
		strings.Repeat("東", 1000), "a" + strings.Repeat(" ", 2000) + "b", strings.Repeat(`"`, 700),
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		h, parts := parse(t, written(t, &Message{
			From: mail.Address{Name: text, Address: "a@example.org"}, Subject: text, References: text,
			Body: Mixed(Text(text), Attachment(text, text, Data([]byte(text))),
				Verbatim("text/rfc822-headers", []byte(text))),
		}))
		for name := range maps.Keys(h) {
			if !slices.Contains([]string{"From", "Subject", "References", "Mime-Version",
				"Content-Type", "Content-Transfer-Encoding"}, name) {
				t.Errorf("the text added the field %s", name)
			}
		}
		// net/mail collapses the white space around a fold.
		sameWords := func(got string) bool {
			return slices.Equal(strings.Fields(got), strings.Fields(singleLine(text)))
		}
		if got, err := new(mime.WordDecoder).DecodeHeader(h.Get("Subject")); !sameWords(got) {
			t.Errorf("subject %q, %v", got, err)
		}
		from, err := mail.ParseAddress(h.Get("From"))
		if err != nil || from.Address != "a@example.org" || !sameWords(from.Name) {
			t.Errorf("From %q is read as %v, %v", h.Get("From"), from, err)
		}
		if len(parts) != 3 || parts[0].Content != withCRLF(strings.ToValidUTF8(text, "\uFFFD")) ||
			parts[1].Content != text || parts[1].Name != fileName(text) {
			t.Errorf("parts: %q", parts)
		}
		if raw, err := (&Message{To: Addresses(text)}).Bytes(); err == nil {
			h, _ := parse(t, raw)
			if list, _ := h.AddressList("To"); len(list) > 1 || len(h) != 4 {
				t.Errorf("one address became %q", h)
			}
		}
	})
}
