package syntax

import "testing"

func TestUnescapeSurrogates(t *testing.T) {
	for in, want := range map[string]string{`\ud83d\ude00`: "😀", `\ud83d\u0041`: "\ufffdA"} {
		if got := Unescape(in); got != want {
			t.Errorf("%s: got %q, want %q", in, got, want)
		}
	}
}
