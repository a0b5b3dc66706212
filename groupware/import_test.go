package groupware

import (
	"archive/zip"
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/seeds"
	"trivet/storage/collection"
)

// ics returns a calendar; each component is given as its lines, with spaces between them.
func ics(head string, components ...string) string {
	text := "BEGIN:VCALENDAR " + head
	for _, c := range components {
		text += " BEGIN:VEVENT " + c + " END:VEVENT"
	}
	return strings.Join(strings.Fields(text), "\r\n") + "\r\nEND:VCALENDAR\r\n"
}

func zipOf(f *fixture, namesAndTexts ...string) string {
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for member := range slices.Chunk(namesAndTexts, 2) {
		w, err := archive.Create(member[0])
		f.Must(err)
		w.Write([]byte(member[1]))
	}
	f.Must(archive.Close())
	return file.String()
}

// imports checks the counts of an import, given as "added updated unchanged skipped failed".
func (f *fixture) imports(id int64, file, want string) Imported {
	f.T.Helper()
	r, err := f.ann.Partial(true).ImportByName(f.ctx, id, strings.NewReader(file), "")
	got := fmt.Sprint(r.Added, r.Updated, r.Unchanged, r.Skipped, r.Failed)
	if err != nil || got != want || r.Found != r.Saved()+r.Unchanged+r.Skipped {
		f.T.Fatalf("%+v, %v; want %s", r, err, want)
	}
	return r
}

// agenda lists the instances of a calendar in 2030, in UTC.
func (f *fixture) agenda(id int64) string {
	var all []string
	from := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	for o, err := range f.ann.Objects(f.ctx, id, Query{Data: true}) {
		f.Must(err)
		instances, err := Parsed(o).Instances(from, from.AddDate(1, 0, 0), 100)
		f.Must(err)
		for _, i := range instances {
			all = append(all, i.Expanded().Start().In(time.UTC).Format("0102T15 ")+o.Title)
		}
	}
	slices.Sort(all)
	return strings.Join(all, ", ")
}

func TestImportOfSingleInstances(t *testing.T) {
	const (
		series = "UID:c SUMMARY:C DTSTART:20300107T100000Z RRULE:FREQ=WEEKLY;COUNT=3"
		moved  = "UID:c SUMMARY:C DTSTART:20300115T100000Z RECURRENCE-ID:20300114T100000Z SEQUENCE:1"
		both   = "0107T10 C, 0115T10 C, 0121T10 C"
	)
	deleted := series + " EXDATE:20300114T100000Z"
	for name, c := range map[string]struct {
		files                 []string
		counts, want, problem string
	}{
		"the series first":   {[]string{ics("", series), ics("", moved)}, "0 1 0 0 0", both, ""},
		"the instance first": {[]string{ics("", moved), ics("", series)}, "0 1 0 0 0", both, ""},
		"the instance again": {[]string{ics("", series, moved), ics("", moved)}, "0 0 1 0 0", both, ""},
		"the series again":   {[]string{ics("", series, moved), ics("", series)}, "0 0 1 0 0", both, ""},
		"it was deleted":     {[]string{ics("", deleted), ics("", moved)}, "0 1 0 0 0", both, ""},
		"it is deleted": {[]string{ics("", series, moved), ics("", deleted)}, "0 1 0 0 0",
			"0107T10 C, 0121T10 C", ""},
		"a later series": {[]string{ics("", series, moved), ics("", series+" SEQUENCE:2")},
			"0 1 0 0 0", "0107T10 C, 0114T10 C, 0121T10 C", "lacks 1 of the stored event's changed instances"},
		"an answer": {[]string{ics("", series, moved), ics("METHOD:REPLY", "UID:c DTSTART:20300107")},
			"0 0 0 1 1", both, "an answer to an invitation"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.imports(f.calendar, c.files[0], "1 0 0 0 0")
			problems := strings.Join(f.imports(f.calendar, c.files[1], c.counts).Problems, "")
			if got := f.agenda(f.calendar); got != c.want || !strings.Contains(problems, c.problem) ||
				c.problem == "" && problems != "" {
				t.Errorf("%s; %s", got, problems)
			}
		})
	}
}

func TestImportOfEventsThatShareAUID(t *testing.T) {
	const paper, glass = "UID:b SUMMARY:Paper DTSTART:20300107", "UID:b SUMMARY:Glass DTSTART:20300114"
	f := newFixture(t)
	f.imports(f.calendar, ics("", paper, glass, "UID:b SUMMARY:Tins DTSTART:20300114"), "3 0 0 0 0")
	f.imports(f.calendar, ics("", glass, "UID:b SUMMARY:Paper DTSTART:20300121"), "1 0 1 0 0")
	want := "0107T00 Paper, 0114T00 Glass, 0114T00 Tins, 0121T00 Paper"
	if got := f.agenda(f.calendar); got != want {
		t.Error(got)
	}
}

func TestImportTakesTheZoneOfTheFile(t *testing.T) {
	f := newFixture(t)
	file := ics("X-WR-TIMEZONE:Europe/Berlin", "UID:a SUMMARY:A DTSTART:20300107T190000",
		"UID:b SUMMARY:B DTSTART:20300108T190000Z", "UID:c SUMMARY:C DTSTART;VALUE=DATE:20300109",
		"UID:d SUMMARY:D DTSTART:20300330T190000 RRULE:FREQ=DAILY;UNTIL=20300401T190000 "+
			"EXDATE:20300331T190000") +
		ics("X-WR-TIMEZONE:Asia/Tokyo", "UID:e SUMMARY:E DTSTART:20300501T190000") +
		ics("X-WR-TIMEZONE:Moon", "UID:f SUMMARY:F DTSTART:20300601T190000")
	r := f.imports(f.calendar, file, "6 0 0 0 0")
	want := "0107T18 A, 0108T19 B, 0109T00 C, 0330T18 D, 0401T17 D, 0501T10 E, 0601T19 F"
	if got := f.agenda(f.calendar); got != want || !strings.HasPrefix(r.Problems[0], "Moon") {
		t.Error(got, r.Problems)
	}
	o, err := f.ann.Event(f.ctx, "d")
	if err != nil || !bytes.Contains(o.Data, []byte("BEGIN:VTIMEZONE")) ||
		!bytes.Contains(o.Data, []byte("UNTIL=20300401T170000Z")) {
		t.Errorf("%s, %v", o.Data, err)
	}
	f.imports(f.calendar, file, "0 0 6 0 0")
}

func TestImportOfSeveralCalendars(t *testing.T) {
	const party = "UID:p SUMMARY:Party DTSTART:20300108"
	f := newFixture(t)
	file := zipOf(f, "Private_1.ics", ics("X-WR-CALNAME:Private", party), "broken.ics", "<html>",
		"Family_2.ics", ics("X-WR-CALNAME:Family", party, "UID:s SUMMARY:Play DTSTART:20300107"),
		"Family_3.ics", ics("X-WR-CALNAME:Family", "UID:t SUMMARY:Trip DTSTART:20300109"))
	f.imports(f.calendar, file, "4 0 0 1 1")
	f.imports(f.calendar, file, "0 0 4 1 1")
	for name, want := range map[string]string{"Calendar": "", "Private": "0108T00 Party",
		"Family": "0107T00 Play, 0108T00 Party", "Family (2)": "0109T00 Trip"} {
		c, err := f.ann.Named(f.ctx, collection.Events, map[string]string{collection.PropertyName: name})
		if got := f.agenda(c.ID); err != nil || got != want {
			t.Errorf("%s: %s, %v", name, got, err)
		}
	}
	r, err := f.ann.Import(f.ctx, f.calendar, strings.NewReader(file), "")
	if err != nil || r.Added != 3 || r.Unchanged != 1 {
		t.Errorf("into one calendar: %+v, %v", r, err)
	}
}

// The release 42b56b6 put a whole archive into the default calendar, and chose other UIDs.
func TestImportRecognisesAnEarlierImport(t *testing.T) {
	const (
		party = "UID:p SUMMARY:Party DTSTART:20300108"
		other = "UID:p SUMMARY:Other DTSTART:20300109"
		trip  = "UID:t SUMMARY:Trip DTSTART:20300110"
		noUID = "SUMMARY:Talk DTSTART:20300107T190000"
		work  = "X-WR-CALNAME:Work"
	)
	for name, c := range map[string]struct {
		stored       string
		files        []string
		counts, want string
	}{
		"unchanged": {party, []string{ics(work, party)}, "0 0 1 0 0", "[Calendar: 0108T00 Party]"},
		"changed and new": {party, []string{ics(work, other+" SEQUENCE:1", trip)}, "1 1 0 0 0",
			"[Calendar: 0109T00 Other Work: 0110T00 Trip]"},
		"in two calendars": {party, []string{ics(work, party), ics(work, party)}, "0 0 2 0 0",
			"[Calendar: 0108T00 Party]"},
		"another event with its UID": {party, []string{ics(work, other)}, "1 0 0 0 0",
			"[Calendar: 0108T00 Party Work: 0109T00 Other]"},
		"numbered, at the same time": {"UID:1 SUMMARY:Dentist DTSTART:20300108",
			[]string{ics(work, "UID:1 SUMMARY:Audit DTSTART:20300108")}, "1 0 0 0 0",
			"[Calendar: 0108T00 Dentist Work: 0108T00 Audit]"},
		"numbered, with the same title": {"UID:1@a.test SUMMARY:Match DTSTART:20300108",
			[]string{ics(work, "UID:1@a.test SUMMARY:Match DTSTART:20300109 SEQUENCE:2")}, "1 0 0 0 0",
			"[Calendar: 0108T00 Match Work: 0109T00 Match]"},
		"numbered after a word": {"UID:event-1 SUMMARY:Dentist DTSTART:20300108",
			[]string{ics(work, "UID:event-1 SUMMARY:Audit DTSTART:20300108")}, "1 0 0 0 0",
			"[Calendar: 0108T00 Dentist Work: 0108T00 Audit]"},
		"numbered and unchanged": {"UID:1 SUMMARY:Match DTSTART:20300108",
			[]string{ics(work, "UID:1 SUMMARY:Match DTSTART:20300108")}, "0 0 1 0 0", "[Calendar: 0108T00 Match]"},
		"added by the same import": {trip, []string{ics("", party), ics(work, party)}, "2 0 0 0 0",
			"[Calendar: 0108T00 Party, 0110T00 Trip Work: 0108T00 Party]"},
		"a shared UID": {party, []string{ics("", other, party)}, "1 0 1 0 0",
			"[Calendar: 0108T00 Party, 0109T00 Other]"},
		"no UID and no zone": {noUID, []string{ics(work+" X-WR-TIMEZONE:Europe/Berlin", noUID)}, "0 1 0 0 0",
			"[Calendar: 0107T18 Talk]"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.imports(f.calendar, ics("", c.stored), "1 0 0 0 0")
			var members, got []string
			for i, file := range c.files {
				members = append(members, fmt.Sprintf("Work%d.ics", i), file)
			}
			r := f.imports(f.calendar, zipOf(f, members...), c.counts)
			f.imports(f.calendar, zipOf(f, members...), fmt.Sprint(0, 0, r.Found, 0, 0))
			all, err := f.ann.Collections(f.ctx)
			f.Must(err)
			for _, c := range all {
				if c.Kind == collection.Events {
					got = append(got, c.Name()+": "+f.agenda(c.ID))
				}
			}
			if fmt.Sprint(got) != c.want {
				t.Errorf("got %v, want %s", got, c.want)
			}
		})
	}
}

func TestImportNamesWhatAnEventLoses(t *testing.T) {
	f := newFixture(t)
	for lines, want := range map[string]string{
		"DTSTART:20300107 DESCRIPTION:one two":    `the line "two" cannot be read`,
		"DTSTART:20300107 RRULE:FREQ=OFTEN":       "shown only once",
		"DTSTART;TZID=Moon:20300107T100000":       `its zone "Moon" is unknown`,
		"DTSTART:20300107 BEGIN:VALARM TRIGGER:0": "VALARM: its END is missing",
	} {
		r := f.imports(f.calendar, ics("", "UID:"+NewUID()+" "+lines), "1 0 0 0 0")
		if len(r.Problems) != 1 || !strings.Contains(r.Problems[0], want) {
			t.Errorf("%s: %q", lines, r.Problems)
		}
	}
}

// piece is a kind of item in a generated file. In its text, # stands for a name of its own.
type piece struct {
	text                   string
	added, copies, skipped int
}

// checkBalance imports seeded mixtures of pieces twice. Everything has to be counted, the good
// items have to be stored, and the others named.
func checkBalance(t *testing.T, kind collection.Kind, head, tail string, pieces []piece) {
	f := newFixture(t)
	for _, seed := range seeds.List(12) {
		random, file := rand.New(rand.NewPCG(seed, 0)), head
		var sum piece
		for i := range 1 + random.IntN(40) {
			p := pieces[random.IntN(len(pieces))]
			file += strings.NewReplacer("#", fmt.Sprint("n", i), " ", "\n").Replace(p.text) + "\n"
			sum.added, sum.copies, sum.skipped = sum.added+p.added, sum.copies+p.copies, sum.skipped+p.skipped
		}
		c, err := f.ann.Create(f.ctx, kind, "", nil)
		f.Must(err)
		for _, added := range []int{sum.added, 0} {
			r, err := f.ann.Import(f.ctx, c.ID, strings.NewReader(file+tail), "")
			f.Must(err)
			c, err = f.ann.Collection(f.ctx, c.ID)
			f.Must(err)
			if r.Found != sum.added+sum.copies+sum.skipped || r.Added != added || r.Updated != 0 ||
				r.Unchanged != sum.added-added+sum.copies || r.Skipped != sum.skipped ||
				len(r.Problems) != r.Skipped || int(c.Objects) != sum.added {
				t.Fatalf("seed %d: %+v and %d stored; want %+v", seed, r, c.Objects, sum)
			}
		}
	}
}

func TestBalanceOfCalendars(t *testing.T) {
	e := func(lines string) string { return "BEGIN:VEVENT " + lines + " END:VEVENT " }
	const good = "UID:# SUMMARY:# DTSTART:20300107"
	checkBalance(t, collection.Events, "BEGIN:VCALENDAR\n", "END:VCALENDAR\n", []piece{
		{e(good), 1, 0, 0},
		{e("SUMMARY:# DTSTART:20300107") + e("SUMMARY:# DTSTART:20300107 DTEND:20300109"), 2, 0, 0},
		{e(good) + e(good+" DTSTAMP:20260101T000000Z"), 1, 1, 0},
		{e(good) + e("UID:# SUMMARY:other DTSTART:20300108"), 2, 0, 0},
		{e(good+" SEQUENCE:1") + e(good), 1, 0, 1},
		{e(good+" RRULE:FREQ=DAILY") + e("UID:# RECURRENCE-ID:20300108 DTSTART:20300109"), 1, 0, 0},
		{e("UID:# DTSTART:soon"), 0, 0, 1},
		{"BEGIN:VEVENT UID:cut# " + e(good), 1, 0, 1},
		{good + " END:VEVENT", 0, 0, 1},
		{"END:VCALENDAR " + e(good) + "BEGIN:VCALENDAR", 0, 0, 1},
		{"BEGIN:VFREEBUSY UID:# END:VFREEBUSY", 0, 0, 1},
	})
}

func TestBalanceOfCards(t *testing.T) {
	c := func(lines string) string { return "BEGIN:VCARD " + lines + " END:VCARD " }
	checkBalance(t, collection.Cards, "", "", []piece{
		{c("UID:# FN:#"), 1, 0, 0},
		{c("FN:#") + c("FN:#"), 1, 1, 0},
		{c("FN:# NOTE:a") + c("FN:# NOTE:b"), 2, 0, 0},
		{c("UID:# FN:a") + c("UID:# FN:b"), 1, 0, 1},
		{"BEGIN:VCARD FN:#", 0, 0, 1},
		{c("UID:#"), 0, 0, 1},
	})
	checkBalance(t, collection.Cards, "Name,Email,City\n", "", []piece{
		{"#,#@x.example,Ulm", 1, 0, 0},
		{"#,,Ulm #,,Ulm", 1, 1, 0},
		{"#,,Ulm #,,Bonn", 2, 0, 0},
		{`a"#,,`, 0, 0, 1},
		{",,Ulm", 0, 0, 1},
	})
}

func TestNumberedCardReplacesNobodyInAnotherBook(t *testing.T) {
	f := newFixture(t)
	card := func(name string) []Object {
		return []Object{{Name: "1.vcf", Data: []byte("BEGIN:VCARD\r\nVERSION:3.0\r\nUID:1\r\nFN:" + name + "\r\nEND:VCARD\r\n")}}
	}
	book, err := f.ann.Default(f.ctx, collection.Cards)
	f.Must(err)
	f.Must(f.ann.ImportObjects(f.ctx, book.ID, card("Ida"), &Imported{}))
	for name, want := range map[string]int{"Ida": 0, "Bob": 1} {
		rest, err := f.ann.ImportMerged(f.ctx, collection.Cards, "Second", book.Name(), card(name), &Imported{})
		if err != nil || len(rest) != want {
			t.Errorf("%s: %d cards are left for the second book, want %d; %v", name, len(rest), want, err)
		}
	}
}
