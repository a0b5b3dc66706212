package cli

import (
	"io"
	"strings"
	"testing"

	"trivet/auth"
)

func TestReadPassword(t *testing.T) {
	longest := strings.Repeat("x", auth.MaxPasswordLength)
	tests := []struct{ name, in, want string }{
		{"no end of line", "correct horse", "correct horse"},
		{"LF", "correct horse\n", "correct horse"},
		{"CRLF", "correct horse\r\n", "correct horse"},
		{"spaces are part of it", " correct \n", " correct "},
		{"longest", longest + "\r\n", longest},
	}
	for _, test := range tests {
		if got, err := ReadPassword(strings.NewReader(test.in)); err != nil || got != test.want {
			t.Errorf("%s: %q, %v", test.name, got, err)
		}
	}
	for _, in := range []string{"a\nb", "a\n\n", "a\rb\n"} {
		if _, err := ReadPassword(strings.NewReader(in)); ExitStatus(err) != ExitUsage {
			t.Errorf("%q: %v", in, err)
		}
	}
}

func TestChoosePassword(t *testing.T) {
	choose := func(in string) error {
		c := &Invocation{Streams: Streams{In: strings.NewReader(in), Out: io.Discard}}
		_, made, err := c.ChoosePassword("ann@example.org", true)
		if made != "" {
			t.Errorf("%q: a password was made up", in)
		}
		return err
	}
	for _, in := range []string{"", "\n", strings.Repeat("x", auth.MaxPasswordLength+1), "a long bell\a"} {
		if err := choose(in); ExitStatus(err) != ExitUsage {
			t.Errorf("%.10q: %v", in, err)
		}
	}
	for password, isTaken := range map[string]bool{"12345678": true, "1234567": false, "Example.org": false} {
		if err := choose(password + "\n"); (err == nil) != isTaken {
			t.Errorf("%s: got %v, want it taken: %t", password, err, isTaken)
		}
	}
	c := &Invocation{}
	_, one, err1 := c.ChoosePassword("ann@example.org", false)
	_, two, err2 := c.ChoosePassword("ann@example.org", false)
	if err1 != nil || err2 != nil || len(one) != 23 || one == two {
		t.Errorf("made up: %q, %q", one, two)
	}
}
