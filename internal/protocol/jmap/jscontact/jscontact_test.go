package jscontact

import (
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"trivet/format/contacts"
)

const phoneCard = `BEGIN:VCARD
VERSION:3.0
UID:7f
FN:Ann Lee
N:Lee;Ann;;Dr.;
item1.EMAIL;TYPE=INTERNET;TYPE=pref;X-SOURCE=sim:ann@example.org
item1.X-ABLABEL:club
EMAIL;TYPE=WORK:lee@example.org
TEL;TYPE=CELL,HOME:+1 555 0100
item2.ADR;TYPE=HOME:;;1 Elm St\, rear;Oslo;;0150;Norway
item2.X-ABADR:no
ORG:Example;Sales
BDAY;X-APPLE-OMIT-YEAR=1604:1604-02-29
PHOTO;ENCODING=b;TYPE=PNG:AAEC
CATEGORIES:a\,b,c
X-PET;KIND=cat:Tom\;Jerry;x
REV:2026-01-02T03:04:05Z
END:VCARD
`

const richCard = `{"@type": "Card", "version": "1.0", "uid": "urn:uuid:1", "kind": "group",
	"name": {"components": [{"kind": "given", "value": "Ann"}, {"kind": "surname", "value": "Lee"},
		{"kind": "surname2", "value": "Ruiz"}], "isOrdered": true},
	"emails": {"e": {"@type": "EmailAddress", "address": "ann@example.org", "pref": 2, "label": "a\nEND:VCARD"}},
	"phones": {"p": {"number": "tel:+1-555-0100;ext=5", "features": {"mobile": true}}},
	"addresses": {"a": {"components": [{"kind": "number", "value": "1"}, {"kind": "name", "value": "Elm St"}], "countryCode": "NO"}},
	"onlineServices": {"o": {"service": "Chat", "user": "ann"}}, "links": {}, "titles": {"t": {"name": " Chief\u0000"}},
	"anniversaries": {"b": {"kind": "birth", "date": {"year": 1980, "month": 3, "day": 4}}},
	"members": {"2": true, "urn:uuid:3": true}, "relatedTo": {"a/b": {"relation": {"friend": true}}},
	"vCardProps": [["version", {}, "text", "4.0"], ["x-a", {"group": "g"}, "text", "b,c"]],
	"example.org:rank": {"stars": [1, null]}, "localizations": {"es": {"titles/t/name": "Jefa"}}}`

func parse(t *testing.T, vcard string) *contacts.Card {
	t.Helper()
	card, err := contacts.Parse([]byte(vcard))
	if err != nil {
		t.Fatal(err, vcard)
	}
	return card
}

func fromJSON(t *testing.T, text string) (o Object) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &o); err != nil {
		t.Fatal(err)
	}
	return o
}

func equal(t *testing.T, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got  %s\nwant %s", toJSON(got), toJSON(want))
	}
}

// roundTrip returns the unfolded vCard of a card, which must decode to the same card.
func roundTrip(t *testing.T, card Object, previous *contacts.Card) string {
	t.Helper()
	data, err := Encode(card, previous)
	if err != nil {
		t.Fatal(err)
	}
	equal(t, Decode(parse(t, string(data))), card)
	return strings.NewReplacer("\r\n ", "", "\r\n", "\n").Replace(string(data))
}

func TestDecode(t *testing.T) {
	equal(t, Decode(parse(t, phoneCard)), fromJSON(t, `{"@type": "Card", "version": "1.0", "uid": "7f",
		"name": {"full": "Ann Lee", "components": [{"kind": "surname", "value": "Lee"},
			{"kind": "given", "value": "Ann"}, {"kind": "title", "value": "Dr."}]},
		"emails": {"k1": {"address": "ann@example.org", "pref": 1, "label": "club",
			"vCardParams": {"group": "item1", "type": "internet", "x-source": "sim"}},
			"k2": {"address": "lee@example.org", "contexts": {"work": true}}},
		"phones": {"k1": {"number": "+1 555 0100", "contexts": {"private": true}, "features": {"mobile": true}}},
		"addresses": {"k1": {"contexts": {"private": true}, "vCardParams": {"group": "item2"}, "components": [
			{"kind": "name", "value": "1 Elm St, rear"}, {"kind": "locality", "value": "Oslo"},
			{"kind": "postcode", "value": "0150"}, {"kind": "country", "value": "Norway"}]}},
		"organizations": {"k1": {"name": "Example", "units": [{"name": "Sales"}]}},
		"anniversaries": {"k1": {"kind": "birth", "date": {"month": 2, "day": 29}}},
		"media": {"k1": {"kind": "photo", "uri": "data:image/png;base64,AAEC"}},
		"keywords": {"a,b": true, "c": true}, "updated": "2026-01-02T03:04:05Z",
		"vCardProps": [["x-abadr", {"group": "item2"}, "unknown", "no"],
			["x-pet", {"kind": "cat"}, "unknown", "Tom\\;Jerry;x"]]}`))
}

func TestEditKeepsOtherLines(t *testing.T) {
	previous := parse(t, phoneCard)
	card := Decode(previous)
	if anew := roundTrip(t, card, nil); strings.Contains(anew, "JSPROP") {
		t.Errorf("data from a vCard needs JSPROP:\n%s", anew)
	}
	delete(child(card, "emails"), "k1")
	from, to := strings.Index(phoneCard, "item1"), strings.Index(phoneCard, "TEL")
	equal(t, roundTrip(t, card, previous),
		phoneCard[:from]+"EMAIL;TYPE=WORK;PROP-ID=k2:lee@example.org\n"+phoneCard[to:])

	damaged := parse(t, strings.Replace(phoneCard, "ORG:", "no line\nORG:", 1))
	if _, err := Encode(card, damaged); !errors.Is(err, ErrLossy) {
		t.Errorf("an unreadable line was dropped: %v", err)
	}
}

func TestEditChangesOnlyItsOwnLines(t *testing.T) {
	vcard := strings.Replace(phoneCard, "REV:", "TEL;TYPE=FAX:2\nNOTE:door code\nRELATED;X-A=b:urn:a\nREV:", 1)
	vcard = strings.Replace(vcard, "Ann;;Dr.", "Ann;Bo,Cy;Dr.", 1)
	for _, edit := range []struct {
		path     string
		value    any
		from, to string
	}{
		{"emails/k2/address", "new@example.org", "TYPE=WORK:lee@", "TYPE=work;PROP-ID=k2:new@"},
		{"notes/k1/note", "none", "NOTE:door code", "NOTE;PROP-ID=k1:none"},
		{"phones/k3", Object{"number": "3"}, "END:", "TEL;PROP-ID=k3:3\nEND:"},
		{"phones/k2", nil, "TEL;TYPE=FAX:2\n", ""},
		{"notes", nil, "NOTE;PROP-ID=k1:none\n", ""},
		{"name/full", "Annie", "FN:Ann Lee", "FN:Annie"},
		{"relatedTo/urn:b", Object{}, "END:", "RELATED:urn:b\nEND:"},
	} {
		previous := parse(t, vcard)
		card := Decode(previous)
		patch{path: edit.path, value: edit.value}.apply(card)
		vcard = strings.Replace(vcard, edit.from, edit.to, 1)
		equal(t, roundTrip(t, card, previous), vcard)
	}
}

func TestOtherProgramsReadAndEdit(t *testing.T) {
	vcard := roundTrip(t, fromJSON(t, richCard), nil)
	for _, want := range []string{":Ann Lee Ruiz", "\nN:Lee Ruiz;Ann;;;", "TEL;TYPE=cell;PROP-ID=p:+1-555-0100;ext=5",
		":;;1 Elm St;;;;", "BDAY;PROP-ID=b:1980-03-04", "X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:2", `g.X-A:b\,c`} {
		if !strings.Contains(vcard, want+"\n") {
			t.Errorf("no %q in\n%s", want, vcard)
		}
	}
	card := Decode(parse(t, strings.NewReplacer("Lee Ruiz", "Berg", ":+1-555-0100;", ":+47;",
		"X-ADDRESSBOOKSERVER-MEMBER:urn:uuid:2\n", "URL:https://example.org\nIMPP:xmpp:a@example.org\n").Replace(vcard)))
	equal(t, Components(card["name"], "surname", "surname2"), []string{"Berg"})
	equal(t, Texts(card, "phones", "*", "number"), []string{"+47;ext=5"})
	equal(t, keys(object(card["members"])), []string{"urn:uuid:3"})
	equal(t, Texts(card, "links", "*", "uri"), []string{"https://example.org"})
	equal(t, keys(object(card["onlineServices"])), []string{"k1", "o"})
	equal(t, card["example.org:rank"], fromJSON(t, richCard)["example.org:rank"])
}

func TestValid(t *testing.T) {
	for _, card := range []Object{fromJSON(t, richCard), Decode(parse(t, phoneCard))} {
		for property, value := range card {
			if !Valid(property, value) {
				t.Errorf("%s is refused", property)
			}
		}
	}
	for property, value := range fromJSON(t, `{"uid": null, "@type": "Group", "Emails": {}, "a b": 1, "name": {},
		"emails": {"a b": {"address": "a"}}, "phones": {"a": {"number": 1}}, "links": {"a": {"uri": "a", "pref": 0}},
		"keywords": {"a": false}, "created": "2026-01-01T00:00:00+01:00", "kind": "robot", "media": {"a": {"uri": "a"}},
		"anniversaries": {"a": {"kind": "birth", "date": {"month": 2, "day": 30}}},
		"vCardProps": [["end", {}, "text", "VCARD"]]}`) {
		if Valid(property, value) {
			t.Errorf("%s: %v is accepted", property, value)
		}
	}
}

func FuzzRoundTrip(f *testing.F) {
	f.Add(richCard, phoneCard)
	f.Fuzz(func(t *testing.T, text, vcard string) {
		previous, _ := contacts.Parse([]byte(vcard))
		var card Object
		if json.Unmarshal([]byte(text), &card) != nil || card == nil {
			return
		}
		for property, value := range card {
			if value == nil || !Valid(property, value) {
				delete(card, property)
			}
		}
		if _, err := Encode(card, previous); err == nil {
			roundTrip(t, card, previous)
		}
	})
}
