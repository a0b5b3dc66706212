package calendar

import (
	"fmt"
	"strings"
	"testing"
)

func TestCharsetOfFile(t *testing.T) {
	for _, c := range []struct{ lines, charset, want string }{
		{"SUMMARY:\xc5\r\n \x81ódź", "", "Łódź"},
		{"SUMMARY:\xc5\r\n\t\x81ódź", "windows-1250", "Łódź"},
		{"SUMMARY:\x93\r\n \xfa\x96{", "shift_jis", "日本"},
		{"SUMMARY;CHARSET=windows-1250:\xa3\xf3d\x9f", "windows-1251", "Łódź"},
		{"UID:a\r\n b\r\nSUMMARY:\xa3\xf3d\x9f", "", `line 5 is not UTF-8 ("SUMMARY:\xa3\xf3d\x9f")`},
	} {
		file := "BEGIN:VCALENDAR\r\nBEGIN:VEVENT\r\n" + c.lines + "\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n"
		read, err := ReadFile(strings.NewReader(file), c.charset)
		got := fmt.Sprint(err)
		if err == nil {
			got = read.Children[0].Text("SUMMARY")
		}
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%q as %q: got %q, want %q", c.lines, c.charset, got, c.want)
		}
	}
}

func TestSentCalendarKeepsItsFallback(t *testing.T) {
	read, err := ReadSent(strings.NewReader("BEGIN:VCALENDAR\rBEGIN:VEVENT\rSUMMARY:K\xf6ln \xc5\r \x81\rEND:VEVENT\rEND:VCALENDAR\r"))
	if err != nil {
		t.Fatal(err)
	}
	if got := read.Children[0].Text("SUMMARY"); got != "Köln Ł" {
		t.Errorf("got %q, want Köln Ł", got)
	}
}
