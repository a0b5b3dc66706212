package calendar

import (
	"cmp"
	"io"
	"net/mail"
	"strings"
	"time"

	"trivet/format/recur"
)

// maxCalendar is the number of bytes that [Read] reads.
const maxCalendar = 256 << 10

// Invitation summarises the event attached to a message, for display.
type Invitation struct {
	Method                string // iTIP method (RFC 5546) in lower case: request, cancel, reply, publish
	Summary, Place, Notes string
	Organizer             mail.Address
	Attendees             []Attendee
	Start, End            time.Time // zero if not given
	AllDay                bool
	Floating              bool   // Start and End are wall times without a zone
	UnknownZone           string // the unrecognised zone name of floating times, if any
	Rule                  Rule

	Calendar *Calendar // the complete calendar
}

// Attendee is an invited person and their response.
type Attendee struct {
	mail.Address
	Status string // in lower case: accepted, declined, tentative, needs-action
}

// Rule is a simplified recurrence rule, for display.
type Rule struct {
	Frequency string // daily, weekly, monthly or yearly; empty for a single event
	Interval  int
	Count     int       // 0: for ever, or Until
	Until     time.Time // zero: for ever, or Count times
	Days      []recur.Day
}

// Read returns the invitation in an iCalendar file, or nil if it has no event. For a series with
// exceptions it describes the master.
func Read(file io.Reader) *Invitation {
	c, err := ReadSent(io.LimitReader(file, maxCalendar))
	if err != nil || len(c.Components(KindEvent)) == 0 {
		return nil
	}
	e := c.Main()
	i := &Invitation{Method: strings.ToLower(cmp.Or(c.Method(), "publish")), Calendar: c,
		Summary: e.Text("SUMMARY"), Place: e.Text("LOCATION"), Notes: e.Text("DESCRIPTION"),
		Organizer: e.Organizer().Mailbox()}
	for _, a := range e.Attendees() {
		i.Attendees = append(i.Attendees, Attendee{a.Mailbox(), strings.ToLower(a.Status())})
	}
	if start := e.Start(); !start.IsZero() {
		there := time.FixedZone("", int(start.Wall.Unix()-start.In(time.UTC).Unix()))
		i.Start, i.End = start.In(there), e.End().In(there)
		i.AllDay, i.Floating = start.Date, start.Floating()
		if i.Floating {
			i.UnknownZone = start.TZID
		}
	}
	if r, ok := e.Rule(); ok && r.Frequency >= recur.Daily {
		i.Rule = Rule{strings.ToLower(r.Frequency.String()), max(1, r.Interval), r.Count,
			parseTime(r.Until).Wall, daysOf(r)}
	}
	return i
}

// daysOf returns a rule's weekdays, or nil if they are not a simple list, as in "the last working
// day".
func daysOf(r recur.Rule) (days []recur.Day) {
	for _, day := range r.Days {
		if len(r.Position) > 0 { // Outlook's way to say "the second Tuesday"
			day.Nth = r.Position[0]
		}
		if day.Nth < -2 || day.Nth > 5 || len(r.Position)*len(r.Days) > 1 {
			return nil
		}
		days = append(days, day)
	}
	return days
}

// Reply returns an attendee's response as an iTIP REPLY (RFC 5546, 3.2.3).
func (i *Invitation) Reply(who Attendee, now time.Time) string {
	reply := New()
	reply.AddReply(i.Calendar.Main(), who.Address, strings.ToUpper(who.Status)).Stamp(now)
	reply.AddZonesOf(i.Calendar)
	reply.DescribeZones()
	return string(reply.Bytes())
}

// AddReply sets the method to REPLY and adds an attendee's response to an event.
func (c *Calendar) AddReply(to Event, who mail.Address, status string) Event {
	c.Set("METHOD", "REPLY")
	e := c.AddEvent(to.Kind, to.Text("UID"))
	e.CopyFrom(to.Component, "SEQUENCE", "RECURRENCE-ID", "SUMMARY", "DTSTART", "DTEND", "DURATION")
	e.SetOrganizer(to.Organizer().Mailbox())
	e.Invite(who).SetStatus(status)
	return e
}
