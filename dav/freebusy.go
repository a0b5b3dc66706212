package dav

import (
	"cmp"
	"net/http"
	"time"

	"trivet/dav/wire"
	"trivet/format/calendar"
	"trivet/format/itip"
	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/collection"
)

const kindFreeBusy = "VFREEBUSY"

func (r *request) freeBusy(busy []groupware.Period, from, to time.Time) *calendar.Calendar {
	c := calendar.New()
	e := c.AddEvent(kindFreeBusy, groupware.NewUID())
	e.Stamp(r.cfg.Now())
	e.SetTimes(calendar.At(from), calendar.At(to))
	for _, p := range busy {
		line := e.Add("FREEBUSY", calendar.At(p.Start).Key()+"/"+calendar.At(p.End).Key())
		line.SetParam("FBTYPE", "BUSY")
		if p.Tentative {
			line.SetParam("FBTYPE", "BUSY-TENTATIVE")
		}
	}
	return c
}

func (r *request) freeBusyQuery(target resource, body *wire.Element) error {
	from, to, valid := timeRange(body.Find("C:time-range"))
	if !valid {
		return badRequest("free-busy-query needs a time-range in UTC")
	}
	busy, err := r.user.Busy(r.ctx, target.in.ID, from, to)
	if err != nil {
		return err
	}
	r.w.Header().Set("Content-Type", contentType(collection.Events))
	r.w.WriteHeader(http.StatusOK)
	_, err = r.w.Write(r.freeBusy(busy, from, to).Bytes())
	return err
}

// post answers a free-busy request to the outbox (RFC 6638, 5).
func (r *request) post(target resource) error {
	data, err := r.data()
	if err != nil || target.class != classOutbox {
		return cmp.Or(err, error(errMethod))
	}
	c, err := calendar.Parse(data)
	if err != nil || c.Method() != itip.Request || len(c.Components(kindFreeBusy)) != 1 {
		return violates("C:valid-scheduling-message", "the outbox accepts only free-busy requests")
	}
	question := c.Components(kindFreeBusy)[0]
	if len(question.All("ATTENDEE")) > groupware.MaxAttendees {
		return violates("C:max-attendees-per-instance", groupware.ErrAttendees.Error())
	}
	organizer := calendar.Person{Property: question.Get("ORGANIZER")}
	if own, err := r.user.Is(r.ctx, organizer.Address()); !own {
		return cmp.Or(err, violates("C:valid-organizer", "ORGANIZER must be your own address"))
	}
	var answers []wire.XML
	seen := map[string]bool{}
	for _, p := range question.All("ATTENDEE") {
		if who := (calendar.Person{Property: p}); !seen[who.Address()] {
			seen[who.Address()] = true
			answer, err := r.busyTimeOf(who, c)
			if err != nil {
				return err
			}
			answers = append(answers,
				wire.Tag("C:response", wire.Tag("C:recipient", wire.Href(p.Text())), answer))
		}
	}
	return r.document(http.StatusOK, "C:schedule-response", answers...)
}

func (r *request) busyTimeOf(who calendar.Person, c *calendar.Calendar) (wire.XML, error) {
	question := c.Components(kindFreeBusy)[0]
	from := c.TimeOf(question.Get("DTSTART")).In(time.UTC)
	to := c.TimeOf(question.Get("DTEND")).In(time.UTC)
	if !from.Before(to) || to.After(from.AddDate(groupware.BookingYears, 0, 0)) {
		return "", violates("C:valid-scheduling-message", "the time range is missing or too long")
	}
	busy, err := r.user.FreeBusy(r.ctx, who.Address(), from, to)
	switch storage.KindOf(err) {
	case storage.KindNotFound:
		return wire.Tag("C:request-status", "3.7;Invalid calendar user"), nil
	case storage.KindTooLarge:
		return wire.Tag("C:request-status", "5.1;Service unavailable"), nil
	}
	reply := r.freeBusy(busy, from, to)
	reply.Set("METHOD", itip.Reply)
	e := reply.Children[0]
	e.CopyFrom(question, "UID", "ORGANIZER")
	e.Add("ATTENDEE", who.Value)
	return wire.Tag("C:request-status", "2.0;Success") +
		wire.Tag("C:calendar-data", wire.Text(string(reply.Bytes()))), err
}
