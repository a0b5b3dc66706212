package itip

import (
	"fmt"
	"maps"
	"slices"

	"trivet/format/calendar"
)

// Message is a request or cancellation for attendees who are invited to the same instances.
type Message struct {
	*calendar.Calendar
	To []string // an address for each person
	// News is false if only attendance changed. Local copies are then updated, but no mail is sent.
	News bool

	old, current *calendar.Calendar // what the attendees saw and see; nil if nothing
	after        calendar.Index     // the organizer's new version
	sequence     int                // of cancellations
	forced       bool
}

// rules returns a comparable description of the instances that a master generates, including
// deleted ones.
func rules(e calendar.Event) string {
	r, _ := e.Rule()
	return fmt.Sprint(r, e.All("RDATE", "EXRULE"))
}

// dates is like rules, without the deleted instances.
func dates(e calendar.Event) string { return fmt.Sprint(rules(e), e.Excluded()) }

// guest is an attendee in one version of an object.
type guest struct {
	address          string
	events           map[string]bool // by id
	byClient, forced bool
}

func (s Scheduler) guests(c *calendar.Calendar) map[string]guest {
	all := map[string]guest{}
	for id, e := range c.Index() {
		for _, p := range e.Attendees() {
			who := s.Identify(p.Address())
			g, known := all[who]
			if !known {
				g = guest{address: p.Address(), events: map[string]bool{}}
			}
			g.events[id] = true
			g.byClient = g.byClient || !ByServer(p)
			g.forced = g.forced || p.Param("SCHEDULE-FORCE-SEND") != ""
			all[who] = g
		}
	}
	delete(all, s.Organizer(c))
	return all
}

// Messages returns the messages implied by an organizer's change, at most one per attendee.
func (s Scheduler) Messages(before, after *calendar.Calendar) (messages []*Message) {
	had, has := s.guests(before), s.guests(after)
	everybody := maps.Clone(had)
	maps.Copy(everybody, has)
	byView, index, sequence := map[string]*Message{}, after.Index(), nextSequence(before)
	for _, who := range slices.Sorted(maps.Keys(everybody)) {
		if everybody[who].byClient {
			continue
		}
		forced := has[who].forced && !had[who].forced
		key := fmt.Sprint(had[who].events, has[who].events, forced)
		if byView[key] == nil {
			m := &Message{old: s.view(before, had[who].events), current: s.view(after, has[who].events),
				after: index, sequence: sequence, forced: forced}
			m.compose()
			byView[key], messages = m, append(messages, m)
		}
		byView[key].To = append(byView[key].To, everybody[who].address)
	}
	return messages
}

func (m *Message) compose() {
	wasOn := m.old != nil && !cancelled(m.old)
	switch {
	case m.current == nil:
		m.Calendar, m.News = calendar.New(), wasOn
		m.cancelWithdrawn()
		m.Set("METHOD", Cancel)
	case cancelled(m.current):
		m.Calendar, m.News = m.current.Clone(), wasOn || m.forced
		if wasOn && !m.Master().Exists() { // a cancelled master covers all instances
			m.cancelWithdrawn()
		}
		m.Set("METHOD", Cancel)
	default:
		m.Calendar, m.News = m.current, m.forced || !Same(m.old, m.current)
		m.Set("METHOD", Request)
	}
}

// cancelWithdrawn adds a cancellation of each event to which the attendees are no longer invited.
func (m *Message) cancelWithdrawn() {
	has := m.current.Index()
	for _, e := range m.old.Clone().Events() {
		if !has[e.ID].Exists() {
			e.Set("STATUS", "CANCELLED")
			raiseSequence(e, m.sequence)
			m.Children = append(m.Children, e.Component)
		}
	}
	m.AddZonesOf(m.old)
}

// view returns an object as seen by attendees of the invited events, or nil if there are none.
func (s Scheduler) view(c *calendar.Calendar, invited map[string]bool) *calendar.Calendar {
	if len(invited) == 0 {
		return nil
	}
	view := calendar.New()
	var others []string
	for _, e := range c.Events() {
		if invited[e.ID] {
			view.Children = append(view.Children, e.Clone())
		} else {
			others = append(others, e.ID)
		}
	}
	view.AddZonesOf(c)
	view.Exclude(others...)
	for _, e := range view.Events() {
		e.Stamp(s.Now)
		depersonalize(e)
	}
	return view
}

// depersonalize removes data that is private to one user and their server.
func depersonalize(e calendar.Event) {
	e.Remove("VALARM", "X-MOZ-LASTACK", "X-MOZ-SNOOZE-TIME", "X-APPLE-TRAVEL-START", Received,
		asked, deleted)
	for _, p := range e.All("ORGANIZER", "ATTENDEE") {
		p.SetParam("SCHEDULE-AGENT").SetParam("SCHEDULE-STATUS").SetParam("SCHEDULE-FORCE-SEND")
		p.SetParam(Received)
		if address := (calendar.Person{Property: p}).Address(); address != "" {
			p.Value = calendar.Mailto(address)
		}
	}
}

// TakeReply records an attendee's own responses in the organizer's object and reports whether any
// counted. A response is ignored if the attendee is not invited, has been asked again or has since
// answered again. A response to the series also applies to the overrides that the reply leaves out.
func (s Scheduler) TakeReply(object, reply *calendar.Calendar, who string) (taken bool, _ error) {
	index, remaining := object.Index(), maxInstances(object)
	general := s.answerTo(index[""], reply.Master(), who)
	answers, named := reply.EventsFor(object), map[string]bool{}
	for _, answer := range answers {
		named[answer.ID] = true
	}
	for _, answer := range answers {
		e := index.For(answer.ID)
		status := s.answerTo(e, answer, who)
		if status == "" || e.ID != answer.ID && status == general {
			continue
		}
		if e.ID != answer.ID {
			if remaining--; remaining < 0 {
				return false, ErrInstances
			}
			e = object.Detach(answer.ID)
		}
		p, invited := s.Attendee(e, who)
		if !invited {
			continue
		}
		was := p.Status()
		if e.ID == "" || onward(answer) {
			s.spreadAnswer(index, named, answer, who, was)
		}
		if onward(answer) && !index[e.ID].Exists() {
			e.Get("RECURRENCE-ID").SetParam("RANGE", "THISANDFUTURE")
		}
		taken = s.SetStatus(e, who, status)
		p.SetParam(Received, s.stamp(answer))
	}
	return taken, nil
}

// spreadAnswer applies an answer to the overrides after its instance, except for the named ones.
func (s Scheduler) spreadAnswer(
	index calendar.Index, named map[string]bool, answer calendar.Event, who, was string,
) {
	given, _ := s.Attendee(answer, who)
	stamp := s.stamp(answer)
	for id, e := range index {
		if p, invited := s.Attendee(e, who); invited && id > answer.ID && !named[id] &&
			compareStamps(stamp, p.Param(Received)) >= 0 &&
			followsAnswer(p.Status(), was, given.Status()) {
			s.SetStatus(e, who, given.Status())
			p.SetParam(Received, stamp)
		}
	}
}

// answerTo returns the status in who's reply to an event, or "" if the reply does not count.
func (s Scheduler) answerTo(e, answer calendar.Event, who string) string {
	p, answered := s.Attendee(answer, who)
	last, invited := s.Attendee(e, who)
	if !invited || !answered || answer.Get("SEQUENCE") != nil && answer.Sequence() < askedAt(e) ||
		e.ID == answer.ID && compareStamps(s.stamp(answer), last.Param(Received)) < 0 {
		return ""
	}
	return p.Status()
}
