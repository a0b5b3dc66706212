package itip

import (
	"maps"
	"slices"
	"strings"

	"trivet/format/calendar"
)

// personal lists the parts of an attendee's copy that survive an update from the organizer.
var personal = []string{"VALARM", "TRANSP", "CATEGORIES", "COLOR", "X-MOZ-LASTACK"}

// maxInherited is the size limit in bytes of the personal data that a new override inherits from
// the master.
const maxInherited = 4 << 10

func personalData(e calendar.Event) string {
	part := calendar.New()
	part.CopyFrom(e.Component, personal...)
	return string(part.Bytes())
}

// stored is an attendee's copy before a request.
type stored struct {
	Scheduler
	who      string
	index    calendar.Index
	master   calendar.Event
	excluded map[string]bool // by the organizer or the attendee
	deleted  map[string]bool // by the attendee
	void     bool            // the series is moved or revived, so answers to it no longer hold
}

func (s Scheduler) stored(object, request *calendar.Calendar, who string) stored {
	index := object.Index()
	old, master := index[""], request.Master()
	return stored{s, who, index, old, excluded(old), deletedIn(old),
		seriesMoved(old, master) || old.Exists() && old.Cancelled() && master.Exists()}
}

// Copy returns an attendee's object after a request that contains everything they are invited to.
// It keeps their alarms, and their responses unless the event moved. The request cannot accept on
// their behalf.
func (s Scheduler) Copy(object, request *calendar.Calendar, who string) *calendar.Calendar {
	old, next := s.stored(object, request, who), request.Clone()
	old.personalize(next, next.Events())
	old.keepOverrides(next)
	old.keepDeleted(next, excluded(next.Master()))
	return next
}

// Update merges a request that arrived by mail into the attendee's object, like [Scheduler.Copy].
// Events that are older than the stored ones are ignored. Outlook and Google send a series without
// its overrides, so the stored ones are kept and follow the change, unless the series moved.
func (s Scheduler) Update(object, request *calendar.Calendar, who string) *calendar.Calendar {
	if object == nil {
		object = calendar.New()
	}
	next := s.withoutOutdated(object, request)
	old, master, incoming := s.stored(object, next, who), next.Master(), next.Events()
	if !master.Exists() {
		incoming = next.EventsFor(object)
	}
	old.personalize(next, incoming)
	var live []string
	for _, e := range incoming {
		noteStamp(e, s.stamp(e))
		if !master.Exists() {
			live = append(live, e.ID)
		}
	}
	organizers := excluded(master)
	for _, e := range old.survivors(incoming) {
		next.Children = append(next.Children, e.Component)
		if master.Exists() && !e.Cancelled() {
			live = append(live, e.ID)
		}
	}
	next.AddZonesOf(object)
	next.Include(live...)
	if master.Exists() {
		old.keepOverrides(next)
	}
	old.keepDeleted(next, organizers)
	return next
}

// withoutOutdated returns a copy of a request without the events of which object has later
// revisions.
func (s Scheduler) withoutOutdated(object, request *calendar.Calendar) *calendar.Calendar {
	next, index, outdated := request.Clone(), object.Index(), map[string]bool{}
	current := next.Master().Exists() && s.compare(next.Master(), index[""]) >= 0
	own := next.Events()
	for i, e := range next.EventsFor(object) {
		old := index[e.ID]
		if !current {
			old = index.For(e.ID)
		}
		outdated[own[i].ID] = s.compare(e, old) < 0
	}
	next.Drop(func(e calendar.Event) bool { return outdated[e.ID] })
	return next
}

// survivors returns copies of the stored events that outlast the incoming ones.
func (c stored) survivors(incoming []calendar.Event) (all []calendar.Event) {
	has := calendar.Index{}
	for _, e := range incoming {
		has[e.ID] = e
	}
	ids, master := slices.Sorted(maps.Keys(c.index)), has[""]
	generated, base := master.Generates(ids...), master
	for _, e := range incoming {
		if onward(e) && !master.Exists() {
			base = e
		}
	}
	var followers []calendar.Event
	for _, id := range ids {
		e := c.index[id]
		e.Component = e.Clone()
		switch {
		case has[id].Exists():
		case !base.Exists() || id < base.ID || c.later(e, base):
			all = append(all, e)
		case master.Exists() && (c.void || !generated[id] || master.Get(complete) != nil):
		case !master.Exists() && c.master.Exists() && moved(c.master, base):
		default:
			followers = append(followers, e)
		}
	}
	if len(followers) > 0 && c.master.Exists() {
		c.follow(c.master, base, c.index, followers)
		for _, e := range followers {
			if e.Sequence() == c.master.Sequence() { // a reply must name the current revision
				raiseSequence(e, base.Sequence())
			}
		}
	}
	return append(all, followers...)
}

// personalize replaces the organizer's view of the attendee in a request by the attendee's own.
func (c stored) personalize(request *calendar.Calendar, events []calendar.Event) {
	request.Remove("METHOD")
	inherits := c.master.Exists() && len(personalData(c.master)) <= maxInherited
	listed := slices.ContainsFunc(events,
		func(e calendar.Event) bool { return c.attendees(e)[c.who].Property != nil })
	for _, e := range events {
		depersonalize(e)
		old := c.index.For(e.ID)
		if p, invited := c.Attendee(old, c.who); invited && !listed { // invited as a group's member
			e.Invite(p.Mailbox())
		}
		c.SetStatus(e, c.who, c.answer(e))
		if old.Exists() && (inherits || old.ID == e.ID) {
			e.CopyFrom(old.Component, personal...)
		}
		if old.Exists() && old.Private() {
			e.Set("CLASS", "PRIVATE")
		}
	}
}

// answer returns the attendee's response to an incoming event.
func (c stored) answer(e calendar.Event) string {
	old := c.index.For(e.ID)
	given, invited := c.Attendee(old, c.who)
	incoming, _ := c.Attendee(e, c.who)
	holds := invited && !moved(old, e) && (!old.Cancelled() || e.Cancelled()) &&
		(old.ID == e.ID || !c.void)
	askedAgain := holds && incoming.Status() == calendar.NeedsAction && e.Sequence() > old.Sequence()
	switch {
	case holds && !c.excluded[e.ID]:
		return given.Status()
	case incoming.Status() == calendar.Declined, holds && c.deleted[e.ID] && !askedAgain:
		return calendar.Declined
	}
	return calendar.NeedsAction
}

// keepOverrides adds the attendee's own overrides to a new series that lacks them: those that hold
// a response or an alarm for one instance.
func (c stored) keepOverrides(next *calendar.Calendar) {
	has := next.Index()
	master, ids := has[""], instanceIDs(c.index)
	if !master.Exists() || !c.master.Exists() || c.void {
		return
	}
	generated, size, copied := master.Generates(ids...), len(master.Bytes()), 0
	series, usual := c.attendees(master)[c.who].Status(), personalData(c.master)
	for _, id := range ids {
		old := c.index[id]
		if has[id].Exists() || !generated[id] || !old.Exists() || old.Cancelled() ||
			moved(master, old) || copied > maxCopied {
			continue
		}
		if status := c.attendees(old)[c.who].Status(); status != series || personalData(old) != usual {
			e := master.Override(id)
			e.CopyFrom(old.Component, personal...)
			c.SetStatus(e, c.who, status)
			next.Children, copied = append(next.Children, e.Component), copied+size
		}
	}
}

// keepDeleted deletes again the instances that the attendee had deleted, unless they are asked
// again. organizers holds those that the organizer has deleted.
func (c stored) keepDeleted(next *calendar.Calendar, organizers map[string]bool) {
	has, still := next.Index(), map[string]bool{}
	if !has[""].Exists() {
		return
	}
	series := c.attendees(c.master)[c.who].Status()
	for id := range c.excluded {
		switch e := has[id]; {
		case c.void, organizers[id]:
		case !e.Exists() && c.deleted[id],
			e.Exists() && !e.Cancelled() && c.attendees(e)[c.who].Status() == calendar.Declined &&
				(c.deleted[id] || series != calendar.Declined):
			still[id] = true
		}
	}
	noteDeleted(next, still)
	already := has[""].Excluded()
	maps.DeleteFunc(still, func(id string, _ bool) bool { return already[id] })
	next.Exclude(slices.Sorted(maps.Keys(still))...)
}

// deletedIn returns the instances that the attendee has deleted from a master.
func deletedIn(master calendar.Event) map[string]bool {
	all, gone := map[string]bool{}, excluded(master)
	if master.Exists() {
		for id := range strings.FieldsSeq(master.Text(deleted)) {
			if gone[id] {
				all[id] = true
			}
		}
	}
	return all
}

func noteDeleted(object *calendar.Calendar, ids map[string]bool) {
	for _, e := range object.Events() {
		if e.ID != "" {
			e.Remove(deleted)
		} else {
			e.SetText(deleted, strings.Join(slices.Sorted(maps.Keys(ids)), " "))
		}
	}
}
