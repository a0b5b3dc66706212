package itip

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/format/calendar"
)

const (
	series = "DTSTART:20300101T100000Z\nRRULE:FREQ=DAILY\nSEQUENCE:1\n"
	second = "RECURRENCE-ID:20300102T100000Z\nDTSTART:20300102T120000Z\nSEQUENCE:2\n"
	bob    = "ATTENDEE:mailto:bob@x\n"
	coming = "ATTENDEE;PARTSTAT=ACCEPTED:mailto:bob@x\n"
)

var scheduler = Scheduler{Identify: strings.ToLower,
	Now: time.Date(2029, 6, 1, 0, 0, 0, 0, time.UTC)}

func meeting(events ...string) *calendar.Calendar {
	text := "BEGIN:VCALENDAR\n"
	for _, e := range events {
		text += "BEGIN:VEVENT\nUID:u\nORGANIZER:mailto:ann@x\n" + e + "END:VEVENT\n"
	}
	c, _ := calendar.Parse([]byte(text + "END:VCALENDAR\n"))
	return c
}

func TestEachSeesTheirOwnInstances(t *testing.T) {
	m := scheduler.Messages(meeting(series+bob),
		meeting(series+bob, second+"ATTENDEE:mailto:eve@x\n"))
	if len(m) != 2 || !m[0].News || len(m[0].Events()) != 1 ||
		!m[0].Master().Excluded()["20300102T100000Z"] || m[1].To[0] != "eve@x" ||
		m[1].Master().Exists() {
		t.Errorf("%s%s", m[0].Bytes(), m[len(m)-1].Bytes())
	}
}

// Outlook sends the series and its changed instances in messages of their own.
func TestMessagesAboutOneInstance(t *testing.T) {
	mine := scheduler.Update(meeting(series+coming), meeting(second+coming), "bob@x")
	mine = scheduler.Update(mine, meeting(series+bob+"LOCATION:Attic\n"), "bob@x")
	scheduler.TakeCancel(mine, meeting("RECURRENCE-ID:20300103T100000Z\n"))
	var got []string
	for _, e := range mine.Events() {
		got = append(got, e.Text("LOCATION")+e.Status()+" "+e.Attendees()[0].Status())
	}
	if strings.Join(got, ",") != "Attic ACCEPTED,Attic NEEDS-ACTION,AtticCANCELLED ACCEPTED" {
		t.Errorf("%q", got)
	}
}

func TestWhatDoesNotCount(t *testing.T) {
	for name, reply := range map[string]string{
		"an earlier revision": "SEQUENCE:0\n" + coming,
		"no instance":         "RECURRENCE-ID:20300102T103000Z\n" + coming,
		"for another":         "ATTENDEE;PARTSTAT=ACCEPTED:mailto:eve@x\n",
	} {
		if taken, _ := scheduler.TakeReply(meeting(series+bob), meeting(reply), "bob@x"); taken {
			t.Error(name)
		}
	}
	if !scheduler.Outdated(meeting(series), meeting("SEQUENCE:0\n")) ||
		scheduler.Outdated(meeting(series), meeting(second)) {
		t.Error("revisions are not compared")
	}
}

func TestMessagesDoNotMultiply(t *testing.T) {
	long := strings.Repeat("0", 1<<20)
	mine := meeting(series+bob, second+bob)
	scheduler.TakeCancel(mine, meeting("SEQUENCE:"+long+"3\n"))
	scheduler.TakeReply(mine, meeting("ATTENDEE;PARTSTAT="+long+":mailto:bob@x\n"), "bob@x")
	if n := len(mine.Bytes()); n > 1000 || mine.Master().Sequence() != 3 {
		t.Errorf("%d bytes", n)
	}
	var days []string
	for day := 10; day < 30; day++ {
		days = append(days, fmt.Sprintf("RECURRENCE-ID:203001%dT100000Z\n", day))
	}
	mine = meeting(series + "DESCRIPTION:" + long + "\n")
	scheduler.TakeCancel(mine, meeting(days...))
	if len(mine.Events()) > 5 {
		t.Errorf("%d copies of a large event", len(mine.Events()))
	}
}

func TestLateMailKeepsLaterRevisions(t *testing.T) {
	late := meeting(series, "RECURRENCE-ID:20300102T100000Z\nDTSTART:20300102T110000Z\n")
	mine := scheduler.Update(meeting(series, second), late, "bob@x")
	if all := mine.Events(); len(all) != 2 || all[1].Start().Wall.Hour() != 12 {
		t.Errorf("%s", mine.Bytes())
	}
}

func TestCancellingTheRestIncludesMovedInstances(t *testing.T) {
	mine := meeting(series, second)
	scheduler.TakeCancel(mine, meeting("RECURRENCE-ID;RANGE=THISANDFUTURE:20300101T100000Z\n"))
	if !mine.Index()["20300102T100000Z"].Cancelled() || mine.Master().Cancelled() {
		t.Errorf("%s", mine.Bytes())
	}
}

func TestEqualSequencesAreOrderedByStamp(t *testing.T) {
	of := func(month int, attendee string) *calendar.Calendar {
		return meeting(series + attendee + fmt.Sprintf("DTSTAMP:2029%02d01T000000Z\n", month))
	}
	mine := scheduler.Update(nil, of(2, bob), "bob@x")
	mine.Master().Stamp(scheduler.Now) // bob's program saves it
	if !scheduler.Outdated(mine, of(1, bob)) || scheduler.Outdated(mine, of(3, bob)) {
		t.Error("requests are not ordered")
	}
	if scheduler.TakeCancel(mine, of(4, bob)) != nil || !scheduler.Outdated(mine, of(3, bob)) {
		t.Error("a late request revives what was cancelled")
	}
	if scheduler.Outdated(scheduler.Update(nil, of(12, bob), "bob@x"), of(3, bob)) {
		t.Error("a stamp from the future shuts out updates")
	}
	hers := meeting(series + bob)
	for _, month := range []int{2, 1, 3} {
		if taken, _ := scheduler.TakeReply(hers, of(month, coming), "bob@x"); taken != (month > 1) {
			t.Errorf("the reply of month %d is taken: %v", month, taken)
		}
	}
}

func TestTooManyInstancesAreRefused(t *testing.T) {
	for n, want := range map[int]error{50: nil, 51: ErrInstances} {
		var days []string
		fewer := meeting(series + bob)
		for day := range n {
			id := time.Date(2030, 1, 2+day, 10, 0, 0, 0, time.UTC).Format("20060102T150405Z")
			days = append(days, "RECURRENCE-ID:"+id+"\nDTSTART:"+id+"\n"+coming)
			fewer.Exclude(id)
		}
		_, answering := scheduler.Answer(meeting(series+bob), fewer, "bob@x")
		_, taking := scheduler.TakeReply(meeting(series+bob), meeting(days...), "bob@x")
		for i, err := range []error{
			answering, taking, scheduler.TakeCancel(meeting(series), meeting(days...)),
			scheduler.KeepAnswers(meeting(append(days, series)...), meeting(series), "ann@x"),
		} {
			if !errors.Is(err, want) {
				t.Errorf("%d instances, case %d: %v", n, i, err)
			}
		}
	}
}

// FuzzMessages applies any message to any copy, in both roles.
func FuzzMessages(f *testing.F) {
	f.Add(series+coming+"X-TRIVET-DELETED:20300103T100000Z\nEXDATE:20300103T100000Z\n", second+bob)
	f.Add(series+bob+"X-TRIVET-ASKED:-1\n", "RECURRENCE-ID;RANGE=THISANDFUTURE:20300102\n"+coming)
	f.Add(second+bob, series+"DTSTAMP:20290101T000000Z\nSTATUS:CANCELLED\n")
	f.Fuzz(func(t *testing.T, stored, sent string) {
		a, b := meeting(stored), meeting(sent)
		if a == nil || b == nil || len(a.Events()) == 0 || len(b.Events()) == 0 {
			return
		}
		if updated := scheduler.Update(a, b, "bob@x"); len(updated.Events()) == 0 {
			t.Error("the update leaves no event")
		}
		scheduler.TakeCancel(a.Clone(), b)
		scheduler.TakeReply(a.Clone(), b, "bob@x")
		scheduler.Amend(a, b.Clone(), "bob@x", 0)
		scheduler.Revise(a, b)
		for _, m := range scheduler.Messages(a, b) {
			scheduler.Mails(m)
		}
	})
}
