package mailfile

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

const from = "From x@example.org Mon Nov  2 10:00:00 2026\n"

// split also holds that each message can be read again by its span.
func split(t *testing.T, file string) (all []Message) {
	t.Helper()
	err := Split(iotest.HalfReader(strings.NewReader(file)), 1<<24, func(m Message) error {
		again, err := m.Span.Read(strings.NewReader(file))
		if !bytes.Equal(again, m.Octets) {
			t.Errorf("%q is read again as %q", m.Octets, again)
		}
		all = append(all, m)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestFromLinesOfPrograms(t *testing.T) {
	const text = "Date: 1 Nov 2026 08:00 +0000\nSubject: s\n\nHello,\n\nFrom now on we meet.\n\n" +
		"From Mon Nov 2 10:00 2026\nFrom next Mon Nov 2 10:00\nFrom Monday 2 Nov 2026 10:00\n"
	const received, sent = "2026-11-02 10:00:00", "2026-11-01 08:00:00"
	for program, c := range map[string]struct{ line, date string }{
		"Postfix":         {"x@example.org  Mon Nov  2 10:00:00 2026", received},
		"Thunderbird":     {"- Mon Nov 02 10:00:00 2026", received},
		"new Thunderbird": {"", sent},
		"Takeout":         {"17@xxx Mon Nov 02 11:00:00 +0100 2026", received},
		"Pipermail":       {"x at example.org  Mon Nov  2 10:00:00 2026", received},
		"Eudora":          {"???@??? Mon Nov 02 10:00:00 2026", received},
		"Pine":            {`"a b"@example.org Mon Nov  2 05:00:00 2026 -0500`, received},
		"UUCP":            {"x Mon Nov 2 05:00 EST 2026 remote from y", received},
		"a script":        {"x Mon, 2 Nov 2026 10:00:00 +0000", received},
		"in German":       {"- Mi Dez 02 10:00:00 2026", sent},
		"git":             {"8e84b96 Mon Sep 17 00:00:00 2001", sent},
		"no date":         {"MAILER-DAEMON", sent},
	} {
		file := strings.Repeat("From "+c.line+"\n"+text+"\n", 3)
		for _, variant := range []string{file, "\n\n" + file, "\ufeff" + file,
			strings.TrimSpace(file),
			strings.ReplaceAll(file, "\n", "\r\n"), strings.ReplaceAll(file, "\n", "\r")} {
			all := split(t, variant)
			if len(all) != 3 || !IsMbox([]byte(variant)) {
				t.Errorf("%s: %d messages in %q", program, len(all), variant)
			}
			for _, m := range all {
				date := m.Date.UTC().Format(time.DateTime)
				if string(m.Octets) != strings.ReplaceAll(text, "\n", "\r\n") || date != c.date {
					t.Errorf("%s: %s, %q", program, date, m.Octets)
				}
			}
		}
	}
}

// One file may mix dated and undated "From " lines; a sentence that begins with From is neither.
func TestUndatedAmongDated(t *testing.T) {
	const text = "Received: by x;\n 2 Nov 2026\nSubject: s\n\ntext\n\n"
	for line, want := range map[string]int{
		"x@example.org\n" + text:                        3,
		"MAILER-DAEMON\n" + text:                        3,
		"root \n" + text:                                3,
		"x@example.org 2026-11-02T10:00:00Z\n" + text:   3,
		"x@example.org 1793610000\n" + text:             3,
		"x@example.org\nNote: no mail\n\n":              2,
		"x@example.org\nSubject: s\nwas all I got.\n\n": 2,
		"what I was sent:\n" + text:                     2,
	} {
		if got := len(split(t, from+text+"From "+line+from+text)); got != want {
			t.Errorf("%q: %d messages, want %d", line, got, want)
		}
	}
}

func TestTooManyLabels(t *testing.T) {
	for labels, want := range map[int]bool{maxLabels: false, maxLabels + 1: true} {
		m := split(t, from+"X-Gmail-Labels: Inbox"+strings.Repeat(",a", labels-1)+"\n\ntext\n")[0]
		if m.Truncated != want {
			t.Errorf("%d labels: truncated is %v", labels, m.Truncated)
		}
	}
}

func TestDialects(t *testing.T) {
	counted := func(body string, off int) string {
		return fmt.Sprintf("Content-Length: %d\n\n%s\n", len(body)+off, body)
	}
	for name, c := range map[string]struct{ stored, body string }{
		"mboxo":  {"To: a\n\n>From a\n\n", "From a\n"},
		"mboxrd": {"To: a\n\n>From a\n>>From b\n\n", "From a\n>From b\n"},
		"mboxcl": {counted(">From a\n>>From b\n", 0), "From a\n>>From b\n"},
		"mboxcl2": {counted(">From a\n\n"+from+"To: b\n", 0),
			">From a\n\n" + from + "To: b\n"},
		"too long":      {counted("text\n", 20), "text\n"},
		"too short":     {counted("text\n", -3), "text\n"},
		"no empty line": {"To: a\n\ntext\n", "text\n"},
	} {
		var bodies []string
		for _, m := range split(t, from+c.stored+from+c.stored) {
			_, body, _ := strings.Cut(strings.ReplaceAll(string(m.Octets), "\r", ""), "\n\n")
			bodies = append(bodies, body)
		}
		if !slices.Equal(bodies, []string{c.body, c.body}) {
			t.Errorf("%s: %q", name, bodies)
		}
	}
}

func TestMeta(t *testing.T) {
	for _, c := range [][2]string{
		{">" + from + "Status: RO\nX-Status: F", `{[\Seen \Flagged] [] false false}`},
		{"X-Mozilla-Status: 1002\nX-Mozilla-Keys: work  ",
			`{[\Answered $Forwarded work] [] false false}`},
		{"X-Mozilla-Status: 0009", `{[\Seen] [] true false}`},
		{"X-Mozilla-Status: 0009\nX-Gmail-Labels: Spam\nStatus: O", `{[] [] false false}`},
		{"X-Gmail-Labels: Archived,Opened,Category Updates", `{[\Seen] [Archive] false false}`},
		{"X-Gmail-Labels: Inbox,\n \"a, b\",Starred,Unread",
			`{[\Flagged] [INBOX a, b] false false}`},
		{"X-Gmail-Labels: =?UTF-8?Q?Gesendet=2CK=C3=B6ln?=",
			`{[\Seen] [Sent Köln] false false}`},
		{"X-Gmail-Labels: Travail,Corbeille,Non lus", `{[] [Trash] false false}`},
		{"X-Gmail-Labels: Kuka,Olvasatlan", `{[] [Trash] false false}`},
		{"X-Gmail-Labels: Inbox,Opened,Kuka", `{[\Seen] [INBOX Kuka] false false}`},
		{"X-Gmail-Labels: Spam,Chưa đọc", `{[] [Junk] false false}`},
		{"X-Gmail-Labels: Capsa", `{[\Seen] [Capsa] false true}`},
		{"X-Gmail-Labels: Спам,Входящие", `{[\Seen] [Junk] false false}`},
	} {
		if got := fmt.Sprint(split(t, from+c[0]+"\n\ntext\n")[0].Meta); got != c[1] {
			t.Errorf("%q: %s, want %s", c[0], got, c[1])
		}
	}
}

const lz4File = lz4Magic + "\x00\x01\x00\x00" +
	"\x00\x00\x00\x09\x80Subject:" + "\x00\x00\x00\x0a\x90 s\n\ntext\n"

func xzOf(text string, blockSize int64) []byte {
	var b bytes.Buffer
	w, _ := xz.WriterConfig{DictCap: 4096, BlockSize: blockSize}.NewWriter(&b)
	fmt.Fprint(w, text)
	w.Close()
	return b.Bytes()
}

const partial = "Content-Type: multipart/mixed; boundary=b\n\n--b\n\ntext\n--b\n" +
	"Content-Type: image/png\nX-Apple-Content-Length: 4\n\n\n--b\nX-Apple-Content-Length: 9\n\n" +
	"\n--b--\n"

func secondPart(part string) ([]byte, error) {
	return map[string][]byte{"2": []byte("Cat")}[part], nil
}

func TestJoin(t *testing.T) {
	want := strings.Replace(partial, "Content-Type: image/png\nX-Apple-Content-Length: 4\n\n",
		"Content-Transfer-Encoding: base64\nContent-Type: image/png\n\nQ2F0\n", 1)
	got, missing, err := Join(CRLF([]byte(partial)), secondPart)
	if !bytes.Equal(got, CRLF([]byte(want))) || missing != 1 {
		t.Errorf("%q, %d missing, %v", got, missing, err)
	}
}

func TestDecompress(t *testing.T) {
	const text = "Subject: s\n\ntext\n"
	var gz bytes.Buffer
	w := gzip.NewWriter(&gz)
	fmt.Fprint(w, text)
	w.Close()
	z, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1))
	for _, file := range [][]byte{[]byte(text), gz.Bytes(), z.EncodeAll([]byte(text), nil),
		xzOf(text, 0), []byte(lz4File)} {
		if got, err := Decompress(bytes.NewReader(file), 14); string(got) != text[:14] {
			t.Errorf("%q: %q, %v", file, got, err)
		}
	}
	for _, file := range []string{
		gz.String()[:20], "BZh9 cut", lz4File[:25], lz4Magic + "\xff\xff\xff\xff",
		string(xzOf(text, 1)), string(xzOf(text, 0)[:30]), "CRYPTED\x03\x07",
	} {
		if got, err := Decompress(strings.NewReader(file), 100); err == nil {
			t.Errorf("%q: %q", file, got)
		}
	}
}

func FuzzMailFile(f *testing.F) {
	f.Add(from + "Content-Length: 5\nX-Gmail-Labels: a,\"b\n\ntext\n\nFrom \nX-Mozilla-Status: 9\n")
	f.Add("7 \nTo: a\n\n<key>flags</key><integer>5</integer>")
	f.Add(partial)
	f.Add(lz4File)
	f.Add(string(xzOf(partial, 0)))
	f.Fuzz(func(t *testing.T, file string) {
		_, _, _ = Join([]byte(file), secondPart)
		_, _ = Decompress(strings.NewReader(file), 1<<16)
		split(t, file)
		if m, _ := ReadSingle([]byte(file)); !bytes.Equal(CRLF(m.Octets), m.Octets) {
			t.Errorf("bare line feeds in %q", m.Octets)
		}
	})
}
