package jscontact

import (
	_ "embed"
	"strings"
	"testing"
)

// withCopies is a card in which the release eb366cf has changed the address and added a service.
//
//go:embed testdata/copies.vcf
var withCopies string

func TestCopiesAreIgnoredAndRemoved(t *testing.T) {
	edited := strings.NewReplacer("CELL:555 0100", "CELL:555 0111", "NOTE:door code 12\n", "").Replace(withCopies)
	card := Decode(parse(t, edited))
	equal(t, card["phones"], fromJSON(t, `{"k1": {"number": "555 0111", "features": {"mobile": true}},
		"k2": {"number": "555 0200", "contexts": {"work": true}}}`))
	equal(t, card["notes"], nil)
	equal(t, keys(object(card["media"])), []string{"k1"})
	equal(t, card["emails"], fromJSON(t, `{"k1": {"address": "ida@new.test", "example.org:rank": 1}}`))
	equal(t, Texts(card, "onlineServices", "k1", "user"), []string{"ida"})

	for _, vcard := range []string{string(Repair([]byte(edited))), roundTrip(t, card, parse(t, edited))} {
		equal(t, Decode(parse(t, vcard)), card)
		equal(t, strings.Count(vcard, "JSPROP"), 2)
		equal(t, Repair([]byte(vcard)), []byte(nil))
	}
}

func TestEntryOfAnotherProgramIsNoCopy(t *testing.T) {
	vcard := strings.Replace(phoneCard, "REV:", `JSPROP;JSPTR=notes/k1:{"note":"hello"}`+"\nREV:", 1)
	equal(t, Repair([]byte(vcard)), []byte(nil))
	card := Decode(parse(t, vcard))
	equal(t, Texts(card, "notes", "*", "note"), []string{"hello"})
	roundTrip(t, card, parse(t, vcard))
}
