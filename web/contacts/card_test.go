package contacts

import (
	"fmt"
	"strings"
	"testing"

	"trivet/format/contacts"
	"trivet/groupware"
)

func parse(lines string) (*contacts.Card, error) {
	return contacts.Parse([]byte("BEGIN:VCARD\nVERSION:4.0\n" + lines + "\nEND:VCARD\n"))
}

// A form that is sent back as it was shown changes no byte.
func FuzzUntouchedForm(f *testing.F) {
	f.Add("N:a,b;c\nTEL;VALUE=uri;TYPE=\"work,cell\":tel:+1-2\nBDAY:--0423\nEMAIL:broken\nX-A:b")
	f.Add(`ADR;LABEL="x":;;one\ntwo;;;;;more` + "\nNOTE:a\\nb\nNOTE:c\nORG:a;b;c\nURL:")
	f.Fuzz(func(t *testing.T, lines string) {
		card, err := parse("FN:Zoe\n" + lines)
		if err != nil {
			return
		}
		before, o := string(card.Bytes()), opened{Rows: rowsOf(card), card: card}
		form := map[string]string{}
		for _, rows := range o.Rows {
			for _, r := range rows {
				form[r.Key+"-type"] = r.Type
				for i, value := range r.Values {
					form[fmt.Sprint(r.Key, "-", i)] = value
				}
			}
		}
		err = o.edit(o.sent(func(name string) string { return form[name] }))
		if after := string(card.Bytes()); err != nil || after != before {
			t.Errorf("%v:\n%s\nbecame\n%s", err, before, after)
		}
	})
}

func TestDuplicates(t *testing.T) {
	var cards []*summary
	for _, lines := range []string{
		"FN:Zoë Müller", "FN:Carl\nTEL:110", "FN:muller\\, zoe\nTEL:+49 30 1234567",
		"FN:Studio\nTEL:030/1234567", "FN:Dora\nTEL:110", "FN:Carl\nKIND:group",
	} {
		card, _ := parse(lines)
		var o groupware.Object
		o.Title = card.Name
		cards = append(cards, summarize(o, card))
	}
	if sets := duplicates(cards); len(sets) != 1 || len(sets[0]) != 3 || sets[0][2] != cards[3] {
		t.Errorf("got %v of %v", sets, cards)
	}
}

func TestMergeKeepsWhatDiffers(t *testing.T) {
	card, _ := parse("FN:Zoe\nBDAY:19900423\nORG:Harbour\nNOTE:tea")
	other, _ := parse("FN:Zoe\nBDAY:1990-04-23\nORG:Dock\nTITLE:Pilot\nNOTE:cake")
	absorb(card, other)
	got := string(card.Bytes())
	if !strings.Contains(got, `NOTE:tea\nDock\ncake`+"\r\nTITLE:Pilot") {
		t.Error(got)
	}
}

func TestCardRunsNoScript(t *testing.T) {
	card, _ := parse("FN:Zoe\nURL:javascript:alert(1)")
	card.SetPhoto("image/png", []byte(`<svg xmlns="http://www.w3.org/2000/svg"><script/></svg>`))
	if mediaType, data := photoOf(card); data != nil {
		t.Errorf("it is served as %s", mediaType)
	}
	for _, rows := range rowsOf(card) {
		if r := rows[0]; r.Property == "URL" && r.Link() != "" {
			t.Errorf("it links to %s", r.Link())
		}
	}
}
