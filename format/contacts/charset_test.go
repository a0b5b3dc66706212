package contacts

import (
	"strings"
	"testing"
)

func TestCharsetOfFile(t *testing.T) {
	for _, c := range []struct{ line, charset, want string }{
		{"FN:\xc5\r\n \x81ódź", "windows-1250", "Ann Łódź "},
		{"FN;CHARSET=windows-1250:\xa3\xf3d\x9f", "", "Ann Łódź "},
		{"FN;CHARSET=windows-1250;QUOTED-PRINTABLE:=A3=F3d=9F", "windows-1251", "Ann Łódź "},
		{"FN;QUOTED-PRINTABLE:=A3=F3d=9F", "windows-1250", "Ann Łódź "},
		{"FN;QUOTED-PRINTABLE:=A3=F3d=9F", "", "line 5 is not UTF-8"},
		{"FN;CHARSET=UTF-8:\xa3\xf3d\x9f", "", "line 5 is not UTF-8"},
		{"ADR;LABEL=\xa3\xf3d\x9f:", "", "line 5 is not UTF-8"},
	} {
		file := "\ufeffBEGIN:VCARD\r\n" + c.line + "\r\nEND:VCARD\r\n"
		got := ""
		err := Read(strings.NewReader("BEGIN:VCARD\r\nFN:Ann\r\nEND:VCARD\r\n"+file), c.charset, func(c Card) error {
			got += c.Name + " "
			return nil
		})
		if err != nil {
			got += err.Error()
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%q as %q: got %q, want %q", c.line, c.charset, got, c.want)
		}
	}
}

func TestSentCardKeepsItsFallback(t *testing.T) {
	card, err := Parse([]byte("\ufeffBEGIN:VCARD\r\nFN:J\xf6rg\r\nEND:VCARD\r\n"))
	if err != nil || card.Name != "Jörg" {
		t.Errorf("got %+v, %v; want Jörg", card, err)
	}
}
