package itip

import (
	"maps"
	"slices"
	"strconv"

	"trivet/format/calendar"
)

// maxMails is the number of instances above which one change is mailed as the whole series.
const maxMails = 5

// Mail is a part of a [Message] that is sent by itself. Outlook and Google read one event of each
// mail, and show a mail with a master as news about the whole series.
type Mail struct {
	*calendar.Calendar
	// Before is the previous version of the event that the mail is about, if the attendees had one.
	Before calendar.Event
}

// Mails returns what attendees have to be mailed for a message with news: each changed instance,
// or the series if that has changed.
func (s Scheduler) Mails(m *Message) []Mail {
	if m.old == nil || cancelled(m.old) {
		return []Mail{whole(m.Calendar, calendar.Event{})}
	}
	had, has := m.old.Index(), m.current.Index()
	switch old, master := had[""], has[""]; {
	case old.Exists() && (!master.Exists() || master.Cancelled()):
		mails := []Mail{s.cancellation(m, old)}
		if m.Method() == Request { // they stay invited to some instances
			mails = append(mails, whole(m.Calendar, calendar.Event{}))
		}
		return mails
	case m.forced && m.Method() == Request:
		return append(s.lostInstances(m, had, has), whole(m.Calendar, calendar.Event{}))
	case master.Exists() && (!old.Exists() || outline(old) != outline(master)):
		return []Mail{whole(m.Calendar, old)}
	}
	mails, all := s.instanceMails(m, had, has)
	if !all {
		return []Mail{whole(m.Calendar, had[""])}
	}
	return mails
}

// whole returns a mail with all events of c.
func whole(c *calendar.Calendar, before calendar.Event) Mail {
	if c = c.Clone(); c.Master().Exists() {
		c.Master().Set(complete, "TRUE")
	} else if c.Method() == Request {
		cancelledLast(c)
	}
	return Mail{c, before}
}

// cancelledLast moves the cancelled instances to the end, since a mail's text is about its first event.
func cancelledLast(c *calendar.Calendar) {
	for _, e := range c.Events() {
		if e.Cancelled() {
			i := slices.Index(c.Children, e.Component)
			c.Children = append(slices.Delete(c.Children, i, i+1), e.Component)
		}
	}
}

// instanceMails returns a mail for each instance that differs. It gives up if there are so many
// that the series should be sent instead.
func (s Scheduler) instanceMails(m *Message, had, has calendar.Index) (mails []Mail, all bool) {
	ids := instanceIDs(had, has)
	before, after := instancesOf(had, ids), instancesOf(has, ids)
	for _, id := range ids {
		switch old, e := before(id), after(id); {
		case e.Exists() && (!old.Exists() || outline(old) != outline(e)):
			mails = append(mails, Mail{only(e, Request, m.Calendar), old})
		case old.Exists() && !e.Exists():
			mails = append(mails, s.cancellation(m, old))
		}
		if len(mails) > maxMails && has[""].Exists() {
			return nil, false
		}
	}
	return mails, true
}

// lostInstances returns the cancellations that must accompany a mail with all events. A series needs none, since
// it lists its deleted instances.
func (s Scheduler) lostInstances(m *Message, had, has calendar.Index) []Mail {
	if has[""].Exists() {
		return nil
	}

	mails, _ := s.instanceMails(m, had, has) // it gives up only for a series
	return slices.DeleteFunc(mails, func(mail Mail) bool { return mail.Method() != Cancel })
}

// instancesOf returns a function that describes each of the ids as an event of its own, or as the
// zero Event if it does not take place.
func instancesOf(index calendar.Index, ids []string) func(id string) calendar.Event {
	generated, deleted := index[""].Generates(ids...), excluded(index[""])
	return func(id string) calendar.Event {
		switch e := index.For(id); {
		case !e.Exists(), e.Cancelled(), deleted[id]:
		case e.ID == id:
			return e
		case generated[id]:
			return e.Override(id)
		}
		return calendar.Event{}
	}
}

// only returns a message with a copy of one event, and the zones that it uses.
func only(e calendar.Event, method string, zones *calendar.Calendar) *calendar.Calendar {
	c := calendar.New()
	c.Set("METHOD", method)
	c.Children = append(c.Children, e.Clone())
	c.AddZonesOf(zones)
	return c
}

// cancellation returns the mail that withdraws an event. If the event takes place without them, it
// has no STATUS and lists only the uninvited attendees (RFC 5546, 3.2.5).
func (s Scheduler) cancellation(m *Message, old calendar.Event) Mail {
	c := only(old, Cancel, m.old)
	e := c.Main()
	e.Set("SEQUENCE", strconv.Itoa(m.sequence))
	e.Set("STATUS", "CANCELLED")
	if m.continues(old.ID) {
		to := map[string]bool{}
		for _, address := range m.To {
			to[s.Identify(address)] = true
		}
		e.Remove("STATUS")
		s.uninvite(e, func(who string) bool { return !to[who] })
	}
	return Mail{c, old}
}

// continues reports whether the organizer still has the series, or an instance of it.
func (m *Message) continues(id string) bool {
	if id == "" {
		return m.after[""].Exists() && !m.after[""].Cancelled()
	}
	return instancesOf(m.after, []string{id})(id).Exists()
}

// outline returns the data of an event whose change warrants a mail, apart from deleted instances.
func outline(e calendar.Event) string {
	return e.Start().Key() + e.End().Key() + rules(e) + content(e)
}

// Same reports whether two versions of an object agree in everything that warrants a mail.
func Same(a, b *calendar.Calendar) bool { return maps.Equal(essence(a), essence(b)) }

// essence returns, by instance id, the event data whose change warrants a mail.
func essence(c *calendar.Calendar) map[string]string {
	all, index := map[string]string{}, c.Index()
	for id, e := range index {
		if id == "" || !onlyAnswers(index[""], e) {
			all[id] = outline(e)
		}
	}
	for id := range excluded(index[""]) {
		all[id] = "deleted"
	}
	return all
}

func cancelled(c *calendar.Calendar) bool {
	if master := c.Master(); master.Exists() {
		return master.Cancelled()
	}
	return !slices.ContainsFunc(c.Events(), func(e calendar.Event) bool { return !e.Cancelled() })
}
