package readable

import (
	"archive/zip"
	"bytes"
	"errors"
	"strings"
	"testing"
	"testing/fstest"
	"unicode/utf8"

	"trivet/storage/message"
)

const (
	plainPart = "Content-Type: text/plain\n\n"
	htmlPart  = "Content-Type: text/html\n\n"
	hidden    = "\n\n[Left out: text that the sender has hidden]"
)

func multipart(subtype string, parts ...string) string {
	return "Content-Type: multipart/" + subtype + "; boundary=b\n\n--b\n" + strings.Join(parts, "\n--b\n") + "\n--b--\n"
}

var texts = []struct{ raw, want string }{
	{multipart("alternative", plainPart+"Your program cannot show this.", htmlPart+"<p>Gate B12</p>"), "Gate B12"},
	{multipart("alternative", plainPart+"\n", htmlPart+"Room 12"), "Room 12"},
	{multipart("mixed", htmlPart+"<p>Thursday</p>", plainPart+"-- \nThe choir"), "Thursday\n\n-- \r\nThe choir"},
	{plainPart + " Hello\n", " Hello\r\n"},
	{htmlPart + `<a href="https://far.test/77">Follow <b>it</b></a> <a href="https://far.test">https://far.test</a>`,
		"Follow it <https://far.test/77> https://far.test"},
	{htmlPart + `<div style="DISPLAY: none !important"><div>no</div>no</div>yes`, "yes" + hidden},
	{htmlPart + `<p hidden>no<p>yes<img hidden> too`, "yes too" + hidden},
	{htmlPart + `<style>.a{display:none} @media print {i{} .b{display:none}}</style><i class="x a">no</i><i class=b>yes</i>`,
		"yes" + hidden},
	{htmlPart + `<table><tr><td>a<td><td>5<tr><td>b<td>6</table><s>not</s> <img alt=Map><pre>1` + "\n2</pre>",
		"a | | 5\nb | 6\n[Struck out: not] [Picture: Map]\n1\n2"},
	{htmlPart + `No.<blockquote type=cite><div>I agree.</div></blockquote>Bye`, "No.\n[Quote]\nI agree.\n[End of quote]\nBye"},
	{htmlPart + `<ol start=3><li>a<ul><li>b</ul><li>c<li value=9>d</ol><ol><li>e</ol>`, "3. a\n- b\n4. c\n9. d\n1. e"},
	{htmlPart + `$19<sup>99</sup> <span style="text-decoration: Line-Through">$30</span>`, "$19^99 [Struck out: $30]"},
	{htmlPart + "<pre><code>1\n2</code></pre><p style='white-space: pre-wrap'>3\n4</p>5\n6", "1\n2\n3\n4\n5 6"},
	{htmlPart + `<table><tr><td> <p>a</p> <td><p>2</p><td><div>5</div><tr><td colspan=2>Sum<td><p>5<p>net</table>`,
		"a | 2 | 5\nSum | | 5\nnet"},
	{htmlPart + `<style><!-- /* top */ .a{display:none} --></style><p class=a>no</p>yes`, "yes" + hidden},
	{multipart("mixed", plainPart+"See", "Content-Type: application/pdf; name=a.pdf\n\nx"),
		"See\n\n[Left out: the file \"a.pdf\", application/pdf]"},
	{"Content-Type: text/calendar\n\nBEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:1\nSUMMARY:Review\nDTSTART:20260504T090000Z\n" +
		"DTEND:20260504T100000Z\nEND:VEVENT\nEND:VCALENDAR\n",
		"Event: Review\nStarts: 2026-05-04 09:00 UTC\nEnds before: 2026-05-04 10:00 UTC\n\n[Left out: the file \"part 1\", text/calendar]"},
}

func textOf(t *testing.T, raw string) string {
	raw = strings.ReplaceAll(raw, "\n", "\r\n")
	scanned, err := message.Scan(strings.NewReader(raw))
	if err != nil {
		t.Fatal(err)
	}

	text, err := Text(strings.NewReader(raw), scanned.Root)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func TestText(t *testing.T) {
	for _, c := range texts {
		if got := textOf(t, c.raw); got != c.want {
			t.Errorf("%q:\ngot  %q\nwant %q", c.raw, got, c.want)
		}
	}

	for _, part := range []string{plainPart, htmlPart} {
		const note = "\n\n[Left out: the rest of the text]"
		got := textOf(t, part+strings.Repeat("words and words<br>\n", MaxText/10))
		if !strings.HasSuffix(got, note) || len(got) > MaxText+len(note) {
			t.Errorf("%q: got %d bytes that end in %q, want a cut with a note", part, len(got), got[len(got)-40:])
		}
	}
}

func TestSpreadsheetSaysThatItsRowsAreLost(t *testing.T) {
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	err := archive.AddFS(fstest.MapFS{"content.xml": {Data: []byte("<text:p>stool</text:p>")}})
	if err := errors.Join(err, archive.Close()); err != nil {
		t.Fatal(err)
	}

	for subtype, want := range map[string]bool{
		"octet-stream; name=a.XLSX": true, "vnd.oasis.opendocument.spreadsheet": true, "vnd.oasis.opendocument.text": false,
	} {
		raw := strings.NewReader("Content-Type: application/" + subtype + "\r\n\r\n" + file.String())
		scanned, err := message.Scan(raw)
		if err != nil {
			t.Fatal(err)
		}

		got, err := FileText(raw, scanned.Root)
		if err != nil || !strings.HasSuffix(got, "stool") || strings.HasPrefix(got, "[Left out: rows") != want {
			t.Errorf("%s: got %q and %v, want the text, with a note: %t", subtype, got, err, want)
		}
	}
}

func FuzzText(f *testing.F) {
	for _, c := range texts {
		f.Add(c.raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		if got := textOf(t, raw); !utf8.ValidString(got) {
			t.Errorf("got %q, want UTF-8", got)
		}
	})
}
