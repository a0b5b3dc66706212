package imap

import (
	"bufio"
	"compress/flate"
	"fmt"
	"strings"
	"testing"
)

// TestCompressedSession gives commands through COMPRESS, with both ways in which clients flush.
func TestCompressedSession(t *testing.T) {
	f := newFixture(t, nil)
	f.fill(50)
	c := f.login()
	c.no("COMPRESS LZW", "NO …")
	c.ok("COMPRESS DEFLATE")

	out, err := flate.NewWriter(c.Conn, flate.DefaultCompression)
	if err != nil {
		t.Fatal(err)
	}

	in := flate.NewReader(c.r)
	d := struct{ r *bufio.Reader }{bufio.NewReader(in)}
	command := func(text string) []string {
		fmt.Fprintf(out, "x %s\r\n", text)
		_ = out.Flush()

		var lines []string
		for {
			line, err := d.r.ReadString('\n')
			if err != nil {
				t.Fatalf("%s: %v after %q", text, err, lines)
			}
			lines = append(lines, line)
			if strings.HasPrefix(line, "x ") {
				return lines
			}
		}
	}

	if got := command("SELECT INBOX"); !strings.HasPrefix(got[len(got)-1], "x OK") {
		t.Fatalf("got %q, want OK", got)
	}

	for range 3 {
		if got := command("FETCH 1:* (UID FLAGS ENVELOPE)"); len(got) != 51 {
			t.Fatalf("%d lines, want 51", len(got))
		}
	}

	if got := command("COMPRESS DEFLATE"); !strings.HasPrefix(got[0], "x NO [COMPRESSIONACTIVE]") {
		t.Fatalf("got %q, want NO [COMPRESSIONACTIVE]", got)
	}
	if got := command("UNAUTHENTICATE"); !strings.HasPrefix(got[0], "x OK [CAPABILITY") {
		t.Fatalf("got %q, want OK with capabilities", got)
	}
	if got := command("SELECT INBOX"); !strings.HasPrefix(got[0], "x BAD") {
		t.Fatalf("got %q, want BAD", got)
	}
	if got := command("LOGIN " + ann + " " + password); !strings.HasPrefix(got[0], "x OK") {
		t.Fatalf("got %q, want OK", got)
	}
}
