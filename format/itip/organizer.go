package itip

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"trivet/format/calendar"
)

// Message is a request or cancellation for attendees who are invited to the same instances.
type Message struct {
	*calendar.Calendar
	To []string // an address for each person
	// News is false if only attendance changed. Local copies are then updated, but no mail is sent.
	News bool
}

// Revise fixes up an organizer's new version, as not all clients do: moved events get a higher
// SEQUENCE and their attendees are asked again (RFC 6638, 3.2.8).
func (s Scheduler) Revise(before, after *calendar.Calendar) {
	index, organizer := before.Index(), s.Organizer(after)
	for _, e := range after.Events() {
		old := index.For(e.ID)
		if !old.Exists() {
			continue
		}
		least, asksAgain := old.Sequence(), moved(old, e)
		if asksAgain || old.Cancelled() != e.Cancelled() || e.ID == "" && dates(old) != dates(e) {
			least++
		}
		if e.Sequence() < least {
			e.Set("SEQUENCE", strconv.Itoa(least))
		}
		for _, p := range e.Attendees() {
			if asksAgain && byServer(p) && s.Identify(p.Address()) != organizer {
				p.SetStatus(calendar.NeedsAction)
			}
		}
	}
}

// dates returns a comparable description of the instances that a master generates.
func dates(e calendar.Event) string {
	r, _ := e.Rule()
	return fmt.Sprint(r, e.Excluded(), e.All("RDATE", "EXRULE"))
}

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
			g.byClient = g.byClient || !byServer(p)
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
	alike := map[string]*Message{}
	for _, who := range slices.Sorted(maps.Keys(everybody)) {
		if everybody[who].byClient {
			continue
		}
		forced := has[who].forced && !had[who].forced
		key := fmt.Sprint(had[who].events, has[who].events, forced)
		if alike[key] == nil {
			m := message(s.view(before, had[who].events), s.view(after, has[who].events))
			m.News = m.News || forced
			alike[key], messages = m, append(messages, m)
		}
		alike[key].To = append(alike[key].To, everybody[who].address)
	}
	return messages
}

func message(old, current *calendar.Calendar) *Message {
	if current == nil {
		news := !cancelled(old)
		for _, e := range old.Events() {
			e.Set("STATUS", "CANCELLED")
			e.Set("SEQUENCE", strconv.Itoa(e.Sequence()+1))
		}
		old.Set("METHOD", Cancel)
		return &Message{Calendar: old, News: news}
	}
	if current.Set("METHOD", Request); cancelled(current) {
		current.Set("METHOD", Cancel)
		return &Message{Calendar: current, News: old != nil && !cancelled(old)}
	}
	return &Message{Calendar: current, News: !maps.Equal(essence(old), essence(current))}
}

func cancelled(c *calendar.Calendar) bool {
	if master := c.Master(); master.Exists() {
		return master.Cancelled()
	}
	return !slices.ContainsFunc(c.Events(), func(e calendar.Event) bool { return !e.Cancelled() })
}

// essence returns, by instance id, the event data whose change warrants a mail.
func essence(c *calendar.Calendar) map[string]string {
	all, index := map[string]string{}, c.Index()
	for id, e := range index {
		if id == "" || !onlyAnswers(index[""], e) {
			all[id] = e.Start().Key() + e.End().Key() + dates(e) + content(e)
		}
	}
	return all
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
	e.Remove("VALARM", "X-MOZ-LASTACK", "X-MOZ-SNOOZE-TIME", "X-APPLE-TRAVEL-START", Received)
	for _, p := range e.All("ORGANIZER", "ATTENDEE") {
		p.SetParam("SCHEDULE-AGENT").SetParam("SCHEDULE-STATUS").SetParam("SCHEDULE-FORCE-SEND")
		p.SetParam(Received)
		if address := (calendar.Person{Property: p}).Address(); address != "" {
			p.Value = calendar.Mailto(address)
		}
	}
}

// TakeReply records an attendee's own responses in the organizer's object and reports whether any
// counted. A response is ignored if the attendee is not invited, answers an earlier revision or has
// since answered again.
func (s Scheduler) TakeReply(object, reply *calendar.Calendar, who string) (taken bool, _ error) {
	index, remaining := object.Index(), maxInstances(object)
	general := s.answerTo(index[""], reply.Master(), who)
	for _, answer := range reply.EventsFor(object) {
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
		if p, invited := s.Attendee(e, who); invited {
			taken = s.SetStatus(e, who, status)
			p.SetParam(Received, s.stamp(answer))
		}
	}
	return taken, nil
}

// answerTo returns the status in who's reply to an event, or "" if the reply does not count.
func (s Scheduler) answerTo(e, answer calendar.Event, who string) string {
	p, answered := s.Attendee(answer, who)
	last, invited := s.Attendee(e, who)
	if !invited || !answered || answer.Get("SEQUENCE") != nil && answer.Sequence() < e.Sequence() ||
		e.ID == answer.ID && compareStamps(s.stamp(answer), last.Param(Received)) < 0 {
		return ""
	}
	return p.Status()
}
