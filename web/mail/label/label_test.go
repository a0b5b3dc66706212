package label

import (
	"strings"
	"testing"
)

func TestNames(t *testing.T) {
	for name, want := range map[string]Label{"To pay": "To_pay", "Büro": "B&APw-ro", "R&D": "R&-D"} {
		if l, ok := New(name); !ok || l != want || l.Name() != name {
			t.Errorf("%q is %q, read as %q", name, l, l.Name())
		}
	}
	for _, name := range []string{" ", "junk", "$Junk", `\Seen`, "a(b", strings.Repeat("ü", 100)} {
		if _, ok := New(name); ok {
			t.Errorf("%q is a label", name)
		}
	}
	if s := Parse("$Forwarded $label2 NonJunk a A"); s.String() != "$label2 a" {
		t.Errorf("got %q", s)
	}
}
