package main

import (
	"context"
	"fmt"
	"net/mail"
	"strings"
	"time"

	"trivet/groupware"
	"trivet/storage/collection"
)

// firmWeek has the events of this week. Their times are floating, so they fit every visitor's zone.
var firmWeek = []struct {
	day, hour, hours int // days after Monday
	title, place     string
}{
	{0, 9, 1, "Plan the week with Bob", "Workshop"},
	{0, 13, 3, "Oil the side tables", "Workshop"},
	{1, 8, 1, "Timber delivery", "Yard"},
	{1, 14, 2, "Measure the terrace", "Harbour Café"},
	{2, 10, 1, "Call Okafor Interiors", ""},
	{2, 13, 4, "Glue up the benches", "Workshop"},
	{3, 12, 1, "Lunch with Bob", "By the harbour"},
	{4, 9, 2, "Invoices and reminders", "Office"},
	{4, 14, 2, "Deliver the stools", "Riverside School"},
	{5, 10, 4, "Craft market", "Town square"},
}

const calendarTime = "20060102T150405"

// calendarOf returns an iCalendar file with some lines.
func calendarOf(lines string) string {
	return "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Trivet//Demo//EN\r\n" + lines + "END:VCALENDAR\r\n"
}

// event returns the lines of an event that begins at an hour, some days from today.
func (f *firm) event(days, hour, hours int, lines ...string) string {
	start := time.Date(f.now.Year(), f.now.Month(), f.now.Day()+days, hour, 0, 0, 0, time.UTC)
	return fmt.Sprintf("BEGIN:VEVENT\r\nUID:%s\r\nDTSTAMP:%sZ\r\nDTSTART:%s\r\nDTEND:%s\r\n%s\r\nEND:VEVENT\r\n",
		groupware.NewUID(), f.now.UTC().Format(calendarTime), start.Format(calendarTime),
		start.Add(time.Duration(hours)*time.Hour).Format(calendarTime), strings.Join(lines, "\r\n"))
}

// invitation returns a customer's request for a meeting next week.
func (f *firm) invitation(from mail.Address) []byte {
	return []byte(calendarOf("METHOD:REQUEST\r\n" + f.event(7, 11, 1, "SUMMARY:Spring catalogue", "LOCATION:Video call",
		"ORGANIZER;CN="+from.Name+":mailto:"+from.Address,
		"ATTENDEE;CN="+f.owner.Name+";PARTSTAT=NEEDS-ACTION;RSVP=TRUE:mailto:"+f.owner.Address)))
}

// fillCollections gives the owner a week of events, and the customers as contacts.
func (f *firm) fillCollections(ctx context.Context) error {
	var events, cards strings.Builder
	sinceMonday := (int(f.now.Weekday()) + 6) % 7
	for _, e := range firmWeek {
		events.WriteString(f.event(e.day-sinceMonday, e.hour, e.hours, "SUMMARY:"+e.title, "LOCATION:"+e.place))
	}
	for customer, city := range f.cities {
		fmt.Fprintf(&cards, "BEGIN:VCARD\r\nVERSION:3.0\r\nUID:%s\r\nFN:%s\r\nN:;;;;\r\nORG:%[2]s\r\n"+
			"EMAIL;TYPE=WORK:%s\r\nADR;TYPE=WORK:;;;%s;;;\r\nEND:VCARD\r\n", groupware.NewUID(), customer.Name, customer.Address, city)
	}

	owner := groupware.New(groupware.Config{Store: f.store, Now: time.Now}).For(f.owner)
	for kind, file := range map[collection.Kind]string{collection.Events: calendarOf(events.String()), collection.Cards: cards.String()} {
		into, err := owner.Default(ctx, kind)
		if err != nil {
			return err
		}
		if _, err := owner.Import(ctx, into.ID, strings.NewReader(file), ""); err != nil {
			return err
		}
	}
	return nil
}
