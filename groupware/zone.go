package groupware

import (
	"cmp"
	"time"

	"trivet/format/calendar"
	"trivet/storage/collection"
)

// Zone returns the zone in which a calendar's dates and floating times are interpreted for
// reminders and busy time. Until the calendar has one, it is the server's.
func Zone(c Collection) *time.Location {
	return cmp.Or(calendar.Location(c.Properties[collection.PropertyZone]), time.Local)
}

// adoptZone gives a calendar without a zone that of an object which its owner saves. A meeting that somebody else
// organizes tells nothing of where the owner lives. known is the owner's zone, if the entrance knows it.
func (t *transaction) adoptZone(c Collection, o Object, known string) error {
	if c.Access != collection.Own || c.Kind == collection.Cards || c.Subscribed || c.Properties[collection.PropertyZone] != "" {
		return nil
	}

	object := Parsed(o)
	if organizer := t.Organizer(object); known == "" && (organizer == "" || organizer == c.OwnerAddress) {
		known = object.Main().Start().TZID
	}
	zone := calendar.Location(known)
	if known == "" || zone == nil || zone.String() == "UTC" {
		return nil
	}

	c.Properties[collection.PropertyZone] = zone.String()
	return t.store.Update(t.ctx, collection.Update{ID: c.ID, Account: c.Owner,
		Properties: map[string]string{collection.PropertyZone: zone.String()}})
}
