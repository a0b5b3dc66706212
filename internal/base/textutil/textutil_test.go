package textutil

import "testing"

func TestEdges(t *testing.T) {
	rest, found := CutPrefixFold("RE: x", "re:")
	_, short := CutPrefixFold("r", "re:")
	for i, c := range []struct{ got, want any }{
		{IsASCII("a\x7f"), true},
		{IsASCII("a\x80"), false},
		{Truncate("日本", 2), ""},
		{Truncate("日本", 5), "日"},
		{Abbreviate("日本", 3), "日…"},
		{Abbreviate("日本", 6), "日本"},
		{DomainOf(`"a@b"@example.org`), "example.org"},
		{DomainOf("example.org"), "example.org"},
		{rest, " x"},
		{found, true},
		{short, false},
	} {
		if c.got != c.want {
			t.Errorf("case %d: got %v, want %v", i, c.got, c.want)
		}
	}
}
