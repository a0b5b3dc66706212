package itip

import (
	"maps"
	"slices"
	"strconv"

	"trivet/format/calendar"
)

// Amend fixes up an attendee's new version of their copy. Some clients raise SEQUENCE whenever they
// save, or drop the fields that they do not know; both would put the organizer's messages out of
// order. announced is the highest SEQUENCE of requests that the client may have applied itself.
// An answer to the series also applies to its overrides.
func (s Scheduler) Amend(before, after *calendar.Calendar, who string, announced int) {
	index, master := before.Index(), after.Master()
	was, is := s.attendees(index[""])[who].Status(), s.attendees(master)[who].Status()
	for _, e := range after.Events() {
		old, own := index.For(e.ID), s.attendees(e)[who].Status()
		untouched := own == s.attendees(old)[who].Status() && (!old.Exists() || old.ID == e.ID)
		if was != is && untouched && followsAnswer(own, was, is) {
			s.SetStatus(e, who, is)
		}
		if !old.Exists() {
			continue
		}
		if n := max(old.Sequence(), min(e.Sequence(), announced)); n != e.Sequence() {
			e.Set("SEQUENCE", strconv.Itoa(n))
		}
		e.SetText(Received, old.Text(Received))
		if e.ID == "" {
			e.SetText(complete, old.Text(complete))
		}
	}
	gone, still := deletedIn(index[""]), excluded(master)
	for _, id := range newlyExcluded(index[""], master) {
		gone[id] = !index.For(id).Cancelled()
	}
	maps.DeleteFunc(gone, func(id string, own bool) bool { return !own || !still[id] })
	noteDeleted(after, gone)
}

// Answer returns the iTIP reply implied by an attendee's change, or nil if none is needed. Deleting
// an event or instance declines it.
func (s Scheduler) Answer(
	before, after *calendar.Calendar, who string,
) (*calendar.Calendar, error) {
	reply, index, source := calendar.New(), before.Index(), after
	was, is := s.attendees(index[""])[who].Status(), calendar.Declined
	if after != nil {
		is = s.attendees(after.Master())[who].Status()
	}
	add := func(e calendar.Event, id, status string) {
		p, invited := s.Attendee(e, who)
		old, _ := s.Attendee(index.For(id), who)
		// The organizer would take a new answer to the series for an exception that is not repeated.
		news := status != old.Status() || was != is && status != is
		if !invited || !news || e.Cancelled() || !ByServer(e.Organizer()) {
			return
		}
		answer := reply.AddReply(e, p.Mailbox(), status)
		answer.Stamp(s.Now)
		if id != e.ID {
			start, end := e.TimesOf(id)
			start.Write(answer.Add("RECURRENCE-ID", ""))
			answer.SetTimes(start, end)
		}
	}
	if after == nil {
		source = before
	}
	for _, e := range source.Events() {
		p, _ := s.Attendee(e, who)
		if after != nil {
			add(e, e.ID, p.Status())
		} else {
			add(e, e.ID, calendar.Declined)
		}
	}
	most := len(reply.Children) + maxInstances(source)
	for _, id := range newlyExcluded(index[""], source.Master()) {
		add(index.For(id), id, calendar.Declined)
		if len(reply.Children) > most {
			return nil, ErrInstances
		}
	}
	if was == calendar.Declined && is != was {
		for _, id := range slices.Sorted(maps.Keys(deletedIn(index[""]))) {
			if len(reply.Children) < most {
				add(index[""], id, calendar.Declined)
			}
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

// TakeCancel marks the cancelled events in an attendee's object, so that they remain visible. One
// that the object lacks is added, in case its request is still on the way.
func (s Scheduler) TakeCancel(object, cancel *calendar.Calendar) error {
	index := object.Index()
	if whole := cancel.Master(); whole.Exists() {
		if !index[""].Exists() {
			s.addCancelled(object, cancel, whole)
		}
		s.markCancelled(slices.DeleteFunc(object.Events(),
			func(e calendar.Event) bool { return e.ID != "" && s.later(e, whole) }), whole)
		return nil
	}
	instances := slices.DeleteFunc(cancel.EventsFor(object),
		func(incoming calendar.Event) bool { return s.compare(incoming, index[incoming.ID]) < 0 })
	if len(instances) > maxInstances(object) {
		return ErrInstances
	}
	for _, incoming := range instances {
		if incoming.ID == "" {
			continue
		}
		e := object.Detach(incoming.ID)
		if !e.Exists() {
			s.addCancelled(object, cancel, incoming)
		} else {
			e.Remove(deleted)
			if onward(incoming) {
				e.Get("RECURRENCE-ID").SetParam("RANGE", "THISANDFUTURE")
			}
		}
		s.markCancelled(slices.DeleteFunc(object.Events(), func(other calendar.Event) bool {
			return other.ID != incoming.ID && (!onward(incoming) || other.ID < incoming.ID)
		}), incoming)
	}
	return nil
}

func (s Scheduler) addCancelled(object, cancel *calendar.Calendar, e calendar.Event) {
	if e.Start().IsZero() || s.stamp(e) == "" {
		return
	}
	e.Component = e.Clone()
	depersonalize(e)
	object.Children = append(object.Children, e.Component)
	object.AddZonesOf(cancel)
}

func (s Scheduler) markCancelled(events []calendar.Event, incoming calendar.Event) {
	sequence, stamp := incoming.Sequence(), s.stamp(incoming)
	for _, e := range events {
		noteStamp(e, stamp)
		e.Set("STATUS", "CANCELLED")
		raiseSequence(e, sequence)
	}
}
