package groupware

import (
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/storagetest"
)

func (f *fixture) zone() string {
	c, err := f.ann.Collection(f.ctx, f.calendar)
	f.Must(err)
	return c.Properties[collection.PropertyZone]
}

func TestCalendarTakesTheZoneOfItsOwnersFirstEvent(t *testing.T) {
	const inTokyo, inLosAngeles = "DTSTART;TZID=Asia/Tokyo:20270101T100000", "DTSTART;TZID=America/Los_Angeles:20270101T100000"

	for name, save := range map[string]func(*fixture){
		"client": func(f *fixture) { f.put("own", inLosAngeles) },
		"import": func(f *fixture) {
			in := f.service.newImporter(f.ctx, must(f.ann.Collection(f.ctx, f.calendar)), new(Imported))
			f.Must(in.add("own", event("", "UID:own", inLosAngeles)))
			f.Must(in.flush())
		},
		"page": func(f *fixture) {
			f.Must(f.ann.PutAll(f.ctx, f.calendar, []Edit{{Name: "own", Data: event("", "UID:own", inTokyo), Zone: "America/Los_Angeles"}}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.Must(f.ann.Share(f.ctx, f.calendar, "bob@example.org", collection.Write))
			f.put("day", "DTSTART;VALUE=DATE:20261123", "BEGIN:VALARM", "TRIGGER:PT9H", "END:VALARM")
			f.put("utc", "DTSTART:20270101T100000Z")
			f.put("invited", inTokyo, "ORGANIZER:mailto:zoe@far.example", "ATTENDEE;SCHEDULE-AGENT=CLIENT:mailto:ann@example.org")
			must(f.bob.Put(f.ctx, f.calendar, "bobs", event("", "UID:bobs", inTokyo), Condition{}))
			if zone := f.zone(); zone != "" {
				t.Fatalf("the calendar has taken the zone %s from somebody else", zone)
			}

			save(f)
			f.put("later", inTokyo)
			if zone := f.zone(); zone != "America/Los_Angeles" {
				t.Fatalf("the calendar has the zone %q", zone)
			}

			for range 30 {
				if len(f.remindAfter(time.Hour)) > 0 {
					break
				}
			}
			if at := f.Clock.Now().UTC().Format("02 15"); at != "23 17" {
				t.Errorf("the reminder for 09:00 came on the day and hour %s in UTC", at)
			}
		})
	}
}

func TestCalendarWithoutZoneHasTheServers(t *testing.T) {
	if zone := Zone(Collection{}); zone != time.Local {
		t.Errorf("the zone is %s", zone)
	}
}

func TestColleagueCannotSaveWhatOnlyTheOwnerWouldSee(t *testing.T) {
	f := newFixture(t)
	f.Must(f.ann.Share(f.ctx, f.calendar, "bob@example.org", collection.Write))
	own := must(f.bob.Default(f.ctx, collection.Events))
	private := event("", "UID:p", "DTSTART:20270101T100000Z", "CLASS:PRIVATE")
	must(f.bob.Put(f.ctx, own.ID, "p", private, Condition{}))
	from, to := Place{Collection: own.ID, Name: "p"}, Place{Collection: f.calendar, Name: "p"}

	for name, err := range map[string]error{
		"put":  storagetest.ErrorOf(f.bob.Put(f.ctx, f.calendar, "p", private, Condition{})),
		"move": storagetest.ErrorOf(f.bob.Move(f.ctx, from, to)),
		"copy": storagetest.ErrorOf(f.bob.Copy(f.ctx, from, to)),
	} {
		if storage.KindOf(err) != storage.KindDenied || !strings.Contains(err.Error(), "a calendar of your own") {
			t.Errorf("%s: %v, want a refusal with the way out", name, err)
		}
	}

	in := f.service.newImporter(f.ctx, must(f.bob.Collection(f.ctx, f.calendar)), new(Imported))
	f.Must(in.add("p", private))
	f.Must(in.flush())
	if _, err := f.ann.Object(f.ctx, f.calendar, "p"); err == nil {
		t.Error("the owner has got the private event")
	}
	must(f.bob.Object(f.ctx, own.ID, "p"))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
