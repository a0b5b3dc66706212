package spam_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"trivet/internal/spam/decoded"
	"trivet/spam"
	"trivet/spam/threat"
	"trivet/storage/message"
)

// FuzzSharedText checks that links, text and features are the same with and without a cache.
func FuzzSharedText(f *testing.F) {
	const maxTextBytes = 1 << 20 // as in package threat
	const (
		html = "Content-Type: text/html; charset=utf-8\r\n\r\n"
		page = `<title>T</title><p style="display:none">Caf&eacute; <a href="http://a.example/">€ 5</a>` +
			"</p><script>x()</script><td>www.b.example<br/>\xe9<textarea>t</textarea>\r\n"
	)
	alternatives := func(text, markup string) string {
		return "Content-Type: multipart/alternative; boundary=x\r\n\r\n--x\r\n\r\n" + text +
			"\r\n--x\r\n" + html + markup + "\r\n--x--\r\n"
	}

	for _, raw := range []string{
		html + page,
		html + strings.Repeat(page, 300),
		html + strings.Repeat("<i></i>", decoded.MaxPart/7+1) + page,
		html + strings.Repeat("<a href=//c.example></a>", threat.MaxLinks+1) + page,
		"Content-Transfer-Encoding: quoted-printable\r\n" + html + "<b>caf=C3=\r\n=A9</b>",
		alternatives(strings.Repeat("a", maxTextBytes-20), page),
		alternatives(strings.Repeat("a", decoded.MaxReadable-10), strings.Repeat("€", 10)),
		alternatives(strings.Repeat("word ", 500), strings.Repeat(page, 300)),
	} {
		f.Add(raw)
	}

	f.Fuzz(func(t *testing.T, text string) {
		m, err := message.ScanParts(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}

		raw := strings.NewReader(text)
		header := []byte(text[:m.HeaderSize])
		shared := &spam.Message{Header: header, Raw: raw, Structure: m, Texts: decoded.NewCache()}
		defer shared.Texts.Release()

		if got, want := threat.BodyOf(shared), threat.ReadBody(m.Root, raw); !reflect.DeepEqual(got, want) {
			t.Errorf("body %+v, want %+v", got, want)
		}

		want, err := spam.Extract(nil, spam.Key{1}, header, raw, m)
		if err != nil {
			t.Fatal(err)
		}

		got, err := spam.ExtractShared(nil, spam.Key{1}, shared)
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%d features differ from the %d without a cache: %v", len(got), len(want), err)
		}
	})
}
