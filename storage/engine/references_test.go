package engine_test

import (
	"fmt"
	"testing"

	"trivet/storage/engine"
)

func TestReferences(t *testing.T) {
	for header, want := range map[string]string{
		"Subject: x\r\n\r\n":                                  "",
		"References: <a@b>\r\n <c@d>junk <e @f>\r\n\r\n":      "<a@b> <c@d> <e@f>",
		"references:<a@b><c@d\r\nX: y\r\n\r\n":                "<a@b>",
		"References: <x <y@z> <>\r\nReferences: none\r\n\r\n": "<y@z>",
	} {
		if got := engine.References([]byte(header)); got != want {
			t.Errorf("%q: %q, want %q", header, got, want)
		}
	}

	long := "References:"
	for i := range 5000 {
		long += fmt.Sprintf(" <%d@example.org>", i)
	}

	if got := engine.MessageIDs(engine.References([]byte(long + "\r\n\r\n"))); len(got) != engine.MaxReferences || got[0] != "<0@example.org>" ||
		got[len(got)-1] != "<4999@example.org>" {
		t.Errorf("of 5000 references %d are kept, %s to %s, want MaxReferences with the first and the last", len(got), got[0], got[len(got)-1])
	}
}
