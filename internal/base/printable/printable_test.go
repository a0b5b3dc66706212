package printable

import (
	"strings"
	"testing"
)

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"Jörg 日本 \ufffd":     "Jörg 日本 \ufffd",
		"\x1b]0;title\a":     `\x1B]0;title\x07`,
		"a\tb\r\n":           `a\tb\r\n`,
		"\u009b2J\x7f":       `\u009B2J\u007F`,
		"\x9b2J \xe6\x97 ok": `\x9B2J \xE6\x97 ok`,
	} {
		if got := Escape(text); got != want {
			t.Errorf("Escape(%q) = %s, want %s", text, got, want)
		}
		if IsLine(text) != (text == want) {
			t.Errorf("IsLine(%q) = %v", text, IsLine(text))
		}
	}
}

func TestWriterJoinsSplitCharacters(t *testing.T) {
	const text, want = "日本\t\u009b\x1b😀\n", "日本\t\\u009B\\x1B😀\n"
	for cut := range len(text) {
		var out strings.Builder
		w := NewWriter(&out)
		w.Write([]byte(text[:cut]))
		w.Write([]byte(text[cut:]))
		if out.String() != want {
			t.Errorf("cut at %d: %q", cut, out.String())
		}
	}
}
