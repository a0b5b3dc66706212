package acl

import (
	"strings"
	"testing"

	"trivet/storage"
)

// The letters are those of RFC 4314 section 4.
func TestRightsOfEachChange(t *testing.T) {
	add, remove := storage.FlagsAdd, storage.FlagsRemove
	for change, c := range map[string]struct{ got, want storage.Rights }{
		"append":       {Add, "i"},
		"expunge":      {Expunge, "e"},
		"move away":    {Remove, "te"},
		"create":       {CreateChild, "k"},
		"rename":       {RemoveMailbox, "x"},
		"nothing":      {ChangeFlags(add, 0, nil), ""},
		"read":         {ChangeFlags(add, storage.FlagSeen, nil), "s"},
		"undelete":     {ChangeFlags(remove, storage.FlagDeleted, nil), "t"},
		"star":         {ChangeFlags(add, storage.FlagFlagged, nil), "w"},
		"read and tag": {ChangeFlags(add, storage.FlagSeen, []string{"Tax"}), "sw"},
		"replace":      {ChangeFlags(storage.FlagsReplace, 0, nil), "stw"},
	} {
		if !c.got.Has(c.want) || !c.want.Has(c.got) {
			t.Errorf("%s needs %q, want %q", change, c.got, c.want)
		}
	}
}

// IMAP drops forbidden flags where the other protocols refuse the change.
func TestPermittedAgreesWithChangeFlags(t *testing.T) {
	for _, rights := range []storage.Rights{"lr", "s", "t", "w", "st", "sw", "tw", "stw"} {
		for flags := range storage.Flags(32) {
			for _, keyword := range []string{"", "Tax"} {
				keywords := strings.Fields(keyword)
				left, words := Permitted(rights, flags, keywords)
				whole := left == flags && len(words) == len(keywords)
				if whole != rights.Has(ChangeFlags(storage.FlagsAdd, flags, keywords)) ||
					!rights.Has(ChangeFlags(storage.FlagsAdd, left, words)) {
					t.Errorf("%q permits %b %v of %b %v", rights, left, words, flags, keywords)
				}
			}
		}
	}
}
