package itip

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/format/calendar"
)

// personal lists the parts of an attendee's copy that survive an update from the organizer.
var personal = []string{"VALARM", "TRANSP", "CATEGORIES", "COLOR", "X-MOZ-LASTACK"}

// maxInherited is the size limit in bytes of the personal data that a new override inherits from
// the master.
const maxInherited = 4 << 10

// Answer returns the iTIP reply implied by an attendee's change, or nil if none is needed. Deleting
// an event or instance declines it.
func (s Scheduler) Answer(
	before, after *calendar.Calendar, who string,
) (*calendar.Calendar, error) {
	reply, index, source := calendar.New(), before.Index(), after
	add := func(e calendar.Event, id, status string) {
		p, invited := s.Attendee(e, who)
		old, _ := s.Attendee(index.For(id), who)
		if !invited || status == old.Status() || e.Cancelled() || !byServer(e.Organizer()) {
			return
		}
		answer := reply.AddReply(e, p.Mailbox(), status)
		if answer.Stamp(s.Now); id != e.ID {
			start, end := e.TimesOf(id)
			start.Write(answer.Add("RECURRENCE-ID", ""))
			answer.SetTimes(start, end)
		}
	}
	if after == nil {
		source = before
	}
	for _, e := range source.Events() {
		if p, _ := s.Attendee(e, who); after != nil {
			add(e, e.ID, p.Status())
		} else {
			add(e, e.ID, calendar.Declined)
		}
	}
	most := len(reply.Children) + maxInstances(source)
	for _, id := range newlyExcluded(index[""], source.Master()) {
		if add(index.For(id), id, calendar.Declined); len(reply.Children) > most {
			return nil, ErrInstances
		}
	}
	if len(reply.Children) == 0 {
		return nil, nil
	}
	reply.AddZonesOf(source)
	return reply, nil
}

func newlyExcluded(old, master calendar.Event) []string {
	if !old.Exists() || !master.Exists() {
		return nil
	}
	had := old.Excluded()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(master.Excluded())),
		func(id string) bool { return had[id] })
}

// Copy returns an attendee's object after a request that contains everything they are invited to.
// It keeps their alarms, and their responses unless the event moved. The request cannot accept on
// their behalf.
func (s Scheduler) Copy(object, request *calendar.Calendar, who string) *calendar.Calendar {
	next, index := request.Clone(), object.Index()
	next.Remove("METHOD")
	var deleted map[string]bool
	inherits := false
	if master := index[""]; master.Exists() {
		own := calendar.New()
		own.CopyFrom(master.Component, personal...)
		deleted, inherits = master.Excluded(), len(own.Bytes()) <= maxInherited
	}
	var stillDeleted []string
	for _, e := range next.Events() {
		depersonalize(e)
		old, status := index.For(e.ID), calendar.NeedsAction
		incoming, _ := s.Attendee(e, who)
		if p, invited := s.Attendee(old, who); invited && !moved(old, e) {
			status = p.Status()
		} else if incoming.Status() == calendar.Declined {
			status = calendar.Declined
		}
		if deleted[e.ID] && incoming.Status() == calendar.Declined {
			stillDeleted = append(stillDeleted, e.ID)
		}
		if s.SetStatus(e, who, status); old.Exists() && (inherits || old.ID == e.ID) {
			e.CopyFrom(old.Component, personal...)
		}
		if old.Exists() && old.Private() {
			e.Set("CLASS", "PRIVATE")
		}
	}
	next.Exclude(stillDeleted...)
	return next
}

// Update merges a request that arrived by mail into the attendee's object, like [Scheduler.Copy].
// The request may cover only some instances of a series: the other instances, and newer revisions
// that are already stored, are kept unless the whole series moved.
func (s Scheduler) Update(object, request *calendar.Calendar, who string) *calendar.Calendar {
	next := s.Copy(object, request, who)
	for _, e := range next.Events() {
		noteStamp(e, s.stamp(e))
	}
	if object == nil {
		return next
	}
	replaced := map[string]bool{}
	if master := next.Master(); master.Exists() && s.compare(master, object.Master()) >= 0 {
		if old := object.Master(); old.Exists() && moved(old, master) {
			return next
		}
		replaced = master.Excluded()
	}
	index, overtaken := object.Index(), map[string]bool{}
	ids := next.EventsFor(object)
	for i, e := range next.Events() {
		if s.compare(ids[i], index[ids[i].ID]) < 0 {
			overtaken[e.ID] = true
		} else {
			replaced[ids[i].ID] = true
		}
	}
	next.Drop(func(e calendar.Event) bool { return overtaken[e.ID] })
	for _, e := range object.Events() {
		if !replaced[e.ID] {
			next.Children = append(next.Children, e.Clone())
		}
	}
	next.AddZonesOf(object)
	return next
}

// TakeCancel marks the cancelled events in an attendee's object, so that they remain visible.
func (s Scheduler) TakeCancel(object, cancel *calendar.Calendar) error {
	if whole := cancel.Master(); whole.Exists() {
		s.markCancelled(object.Events(), whole)
		return nil
	}
	index := object.Index()
	instances := slices.DeleteFunc(cancel.EventsFor(object),
		func(incoming calendar.Event) bool { return s.compare(incoming, index[incoming.ID]) < 0 })
	if len(instances) > maxInstances(object) {
		return ErrInstances
	}
	for _, incoming := range instances {
		e := object.Detach(incoming.ID)
		if !e.Exists() || e.ID == "" {
			continue
		}
		gone, reach := []calendar.Event{e}, incoming.Get("RECURRENCE-ID").Param("RANGE")
		e.Get("RECURRENCE-ID").SetParam("RANGE", reach)
		if strings.EqualFold(reach, "THISANDFUTURE") {
			gone = slices.DeleteFunc(object.Events(),
				func(other calendar.Event) bool { return other.ID < e.ID })
		}
		s.markCancelled(gone, incoming)
	}
	return nil
}

func (s Scheduler) markCancelled(events []calendar.Event, incoming calendar.Event) {
	sequence, stamp := incoming.Sequence(), s.stamp(incoming)
	for _, e := range events {
		noteStamp(e, stamp)
		if e.Set("STATUS", "CANCELLED"); sequence > e.Sequence() {
			e.Set("SEQUENCE", strconv.Itoa(sequence))
		}
	}
}
