package itip

import (
	"maps"
	"slices"
	"strconv"

	"trivet/format/calendar"
)

// Revise fixes up an organizer's new version, as not all clients do. Overrides follow a change to
// their series. Events that moved or came back get a higher SEQUENCE, and their attendees are asked
// again (RFC 6638, 3.2.8).
//
// All events of an object share one counter, so that an attendee can order a message about an
// instance and one about the series. Uninviting takes the next number, as its cancellation does.
// So does inviting somebody to a revised meeting, because they may have such a cancellation.
func (s Scheduler) Revise(before, after *calendar.Calendar) {
	index, organizer, next := before.Index(), s.Organizer(after), nextSequence(before)
	if index[""].Exists() && after.Master().Exists() && s.hasGuests(before, after) {
		s.reviseOverrides(index, after)
		s.restoreInstances(index, after)
	}
	has := after.Index()
	wasExcluded, isExcluded := excluded(index[""]), excluded(has[""])
	allMoved := seriesMoved(index[""], has[""])
	otherGuests := s.lacksGuest(index, has) || next > 1 && s.lacksGuest(has, index)
	dropped := slices.ContainsFunc(slices.Collect(maps.Keys(index)),
		func(id string) bool { return !has[id].Exists() })
	for _, e := range after.Events() {
		old := index.For(e.ID)
		if !old.Exists() {
			continue
		}
		asksAgain := moved(old, e) || old.Cancelled() && !e.Cancelled() ||
			wasExcluded[e.ID] && !isExcluded[e.ID] || allMoved && old.ID != e.ID
		raiseSequence(e, old.Sequence())
		if asksAgain || otherGuests ||
			old.Cancelled() != e.Cancelled() || e.ID == "" && (dropped || dates(old) != dates(e)) {
			raiseSequence(e, next)
		}
		if asksAgain {
			s.askAgain(e, organizer)
		} else if since := askedAt(old); since < e.Sequence() && len(e.Attendees()) > 0 {
			e.SetText(asked, strconv.Itoa(since))
		}
	}
}

func (s Scheduler) askAgain(e calendar.Event, organizer string) {
	e.Remove(asked)
	for _, p := range e.Attendees() {
		if ByServer(p) && s.Identify(p.Address()) != organizer {
			p.SetStatus(calendar.NeedsAction)
		}
	}
}

// hasGuests reports whether the server sends messages for either version.
func (s Scheduler) hasGuests(before, after *calendar.Calendar) bool {
	all := s.guests(before)
	maps.Copy(all, s.guests(after))
	return slices.ContainsFunc(slices.Collect(maps.Values(all)),
		func(g guest) bool { return !g.byClient })
}

// lacksGuest reports whether an event of version a has an attendee that it lacks in version b.
// Attendees whose messages the client sends do not count.
func (s Scheduler) lacksGuest(a, b calendar.Index) bool {
	for _, id := range append(instanceIDs(a, b), "") {
		if !a[id].Exists() && !b[id].Exists() {
			continue
		}
		has := s.attendees(b.For(id))
		for who, p := range s.attendees(a.For(id)) {
			if ByServer(p) && has[who].Property == nil {
				return true
			}
		}
	}
	return false
}

// reviseOverrides applies the change of a master to the overrides that the client left alone, and
// drops those of instances that the series no longer has.
func (s Scheduler) reviseOverrides(before calendar.Index, after *calendar.Calendar) {
	old, master, ids := before[""], after.Master(), instanceIDs(before)
	had, has := old.Generates(ids...), master.Generates(ids...)
	after.Drop(func(e calendar.Event) bool { return had[e.ID] && !has[e.ID] })
	kept := slices.DeleteFunc(after.Events(),
		func(e calendar.Event) bool { return e.ID == "" || !before[e.ID].Exists() })
	s.follow(old, master, before, kept)
	for _, e := range kept {
		if !moved(old, e) && !moved(before[e.ID], e) && moved(master, e) {
			e.SetTimes(master.TimesOf(e.ID))
		}
	}
}

// restoreInstances adds overrides for the instances that return to their series, if the answers to
// the series do not hold for them: the instance was deleted or moved, or was answered by itself.
func (s Scheduler) restoreInstances(before calendar.Index, after *calendar.Calendar) {
	has := after.Index()
	master, ids := has[""], instanceIDs(before)
	if moved(before[""], master) || master.Cancelled() {
		return
	}
	generated, size, copied := master.Generates(ids...), len(master.Bytes()), 0
	for _, id := range ids {
		if has[id].Exists() || !generated[id] || copied > maxCopied {
			continue
		}
		e, old := master.Override(id), before[id]
		if !old.Exists() || old.Cancelled() || moved(old, e) || s.takeOverAnswers(old, e) {
			after.Children, copied = append(after.Children, e.Component), copied+size
		}
	}
}

// takeOverAnswers gives e's attendees the responses that they have in old, and reports whether any
// changed.
func (s Scheduler) takeOverAnswers(old, e calendar.Event) (changed bool) {
	had := s.attendees(old)
	for _, p := range e.Attendees() {
		if status := had[s.Identify(p.Address())].Status(); status != p.Status() {
			p.SetStatus(status)
			changed = true
		}
	}
	return changed
}
