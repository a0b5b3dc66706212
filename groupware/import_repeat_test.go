package groupware

import (
	"strings"
	"testing"

	"trivet/storage/collection"
)

func vcf(lines string) string {
	return strings.Join(strings.Fields("BEGIN:VCARD VERSION:3.0 FN:Ida "+lines+" END:VCARD"), "\r\n") + "\r\n"
}

// only returns the single object of a collection.
func (f *fixture) only(id int64) Object {
	f.T.Helper()
	var all []Object
	for o, err := range f.ann.Objects(f.ctx, id, Query{Data: true}) {
		f.Must(err)
		all = append(all, o)
	}
	if len(all) != 1 {
		f.T.Fatalf("the collection has %d objects, want 1", len(all))
	}
	return all[0]
}

// replace stores an object as a client does, or without data deletes it.
func (f *fixture) replace(id int64, name, data string) {
	f.T.Helper()
	f.Must(f.service.transact(f.ctx, func(t *transaction) error {
		c, err := f.ann.Collection(f.ctx, id)
		f.Must(err)
		at, err := t.slot(c, name)
		f.Must(err)
		if data == "" {
			t.delete(at)
			return nil
		}
		return t.put(at, []byte(data), false)
	}))
}

func TestRepeatedImportKeepsEditsAndTakesNewerItems(t *testing.T) {
	const early, late, future = "20200101T000000Z", "20210101T000000Z", "20990101T000000Z"
	event := func(lines string) string { return ics("", "UID:uid DTSTART:20300107 "+lines) }
	card := func(lines string) string { return vcf("UID:uid " + lines) }
	f := newFixture(t)

	for name, c := range map[string]struct{ first, edit, second, want string }{
		"edited with SEQUENCE":    {event("SUMMARY:old"), ":mine\r\nSEQUENCE:1", event("SUMMARY:old"), ":mine"},
		"edited without SEQUENCE": {event("SUMMARY:old"), ":mine", event("SUMMARY:old"), ":mine"},
		"edited and exported again": {event("SUMMARY:old LAST-MODIFIED:" + early), ":mine",
			event("LAST-MODIFIED:" + future + " SUMMARY:old"), ":mine"},
		"edited here later than there": {event("SUMMARY:old LAST-MODIFIED:" + early), ":mine",
			event("SUMMARY:new LAST-MODIFIED:" + late), ":mine"},
		"edited there later than here": {event("SUMMARY:old LAST-MODIFIED:" + early), ":mine",
			event("SUMMARY:new LAST-MODIFIED:" + future), ":new"},
		"edited, and a later SEQUENCE": {event("SUMMARY:old"), ":mine", event("SUMMARY:new SEQUENCE:1"), ":new"},
		"an earlier SEQUENCE":          {event("SUMMARY:old SEQUENCE:2"), "", event("SUMMARY:new SEQUENCE:1"), ":old"},
		"changed only in the file":     {event("SUMMARY:old"), "", event("SUMMARY:new"), ":new"},
		"an event without a UID": {ics("", "DTSTART:20300107 SUMMARY:old"), ":mine",
			ics("", "DTSTART:20300107 SUMMARY:old"), ":mine"},

		"a card edited with REV":    {card("NOTE:old"), ":mine\r\nREV:" + late, card("NOTE:old"), ":mine"},
		"a card edited without REV": {card("NOTE:old REV:" + early), ":mine", card("NOTE:old REV:" + early), ":mine"},
		"a later REV":               {card("NOTE:old"), ":mine\r\nREV:" + early, card("NOTE:new REV:2021-01-01T00:00:00Z"), ":new"},
		"an earlier REV":            {card("NOTE:old REV:" + late), "", card("NOTE:new REV:" + early), ":old"},
		"a card without a UID":      {vcf("NOTE:old"), ":mine", vcf("NOTE:old"), ":mine"},
		"CSV":                       {"Name,Email,Notes\nIda,i@x.example,old\n", ":mine", "Name;Email;Notes\nIda;i@x.example;old\n", ":mine"},
		"CSV changed in the file":   {"Name,Email,Notes\nIda,i@x.example,old\n", "", "Name,Email,Notes\nIda,i@x.example,new\n", ":new"},
	} {
		kind := collection.Cards
		if strings.Contains(c.first, "VEVENT") {
			kind = collection.Events
		}
		into, err := f.ann.Create(f.ctx, kind, "", nil)
		f.Must(err)
		own := strings.NewReplacer("UID:uid", "UID:"+NewUID(), "Ida", "Ida"+NewUID())

		f.imports(into.ID, own.Replace(c.first), "1 0 0 0 0")
		if o := f.only(into.ID); c.edit != "" {
			f.replace(into.ID, o.Name, strings.Replace(string(o.Data), ":old", c.edit, 1))
		}
		_, err = f.ann.Import(f.ctx, into.ID, strings.NewReader(own.Replace(c.second)), "")
		f.Must(err)

		if got := string(f.only(into.ID).Data); !strings.Contains(got, c.want) {
			t.Errorf("%s: got\n%s\nwant %s", name, got, c.want)
		}
	}
}

func TestRepeatedImportFollowsAMovedEvent(t *testing.T) {
	const event = "UID:moved SUMMARY:Party DTSTART:20300108"
	f := newFixture(t)
	other, err := f.ann.Create(f.ctx, collection.Events, "", nil)
	f.Must(err)
	f.imports(f.calendar, ics("", event), "1 0 0 0 0")

	o := f.only(f.calendar)
	f.replace(other.ID, o.Name, string(o.Data))
	f.replace(f.calendar, o.Name, "")
	f.imports(f.calendar, ics("", event), "0 0 1 0 0")
	f.imports(f.calendar, ics("", "UID:moved SUMMARY:Party DTSTART:20300109 SEQUENCE:1"), "0 1 0 0 0")

	if got := f.agenda(f.calendar) + "|" + f.agenda(other.ID); got != "|0109T00 Party" {
		t.Errorf("got %s, want the event only in the other calendar", got)
	}
}

func TestImportElsewhereHidesNoNewerEvent(t *testing.T) {
	const first, second = "UID:both SUMMARY:Party DTSTART:20300108", "UID:both SUMMARY:Party DTSTART:20300109 SEQUENCE:1"
	f := newFixture(t)
	other, err := f.ann.Create(f.ctx, collection.Events, "", nil)
	f.Must(err)

	f.imports(f.calendar, ics("", first), "1 0 0 0 0")
	f.imports(other.ID, ics("", second), "1 0 0 0 0")
	f.imports(f.calendar, ics("", second), "0 1 0 0 0")
}

func TestImportStopsBeforeItLosesSomething(t *testing.T) {
	const good = "UID:good DTSTART:20300107"
	f := newFixture(t)
	for file, want := range map[string]string{
		ics("", good, "UID:a DTSTART:20300107 DESCRIPTION:one two"):     `the line "two" cannot be read`,
		ics("", good, "UID:a DTSTART:20300107 RRULE:FREQ=OFTEN"):        "RRULE is invalid",
		ics("", good, "UID:a DTSTART;TZID=Moon:20300107T100000"):        `its zone "Moon" is unknown`,
		ics("X-WR-TIMEZONE:Moon", "UID:a DTSTART:20300107T100000"):      "X-WR-TIMEZONE is unknown",
		strings.TrimSuffix(ics("", good), "END:VCALENDAR\r\n"):          "END:VCALENDAR is missing",
		zipOf(f, "a.ics", ics("", good), "b.ics", ics("", good+" two")): `the line "two"`,
		vcf("UID:good") + vcf("UID:a NOTE:one two"):                     "line 11 cannot be read",
		"Name,Email\nIda,i@x.example\nBob,b@x.example,Ulm\n":            "line 3 Bob: the row has more cells",
		"Name,Email,Birthday\nIda,i@x.example,2/3/1980\n":               "1980-12-31",
	} {
		kind := collection.Cards
		if strings.Contains(file, "VEVENT") || strings.HasPrefix(file, "PK") {
			kind = collection.Events
		}
		into, err := f.ann.Create(f.ctx, kind, "", nil)
		f.Must(err)

		_, refusal := f.ann.Import(f.ctx, into.ID, strings.NewReader(file), "")
		into, err = f.ann.Collection(f.ctx, into.ID)
		f.Must(err)
		if refusal == nil || !strings.Contains(refusal.Error(), want) || !strings.Contains(refusal.Error(), "--partial") || into.Objects != 0 {
			t.Errorf("got %v and %d objects, want none and a refusal with %q", refusal, into.Objects, want)
		}
	}
}
