package mail

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/mail"
	"net/url"
	"slices"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/groupware"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/web"
)

// invitation is an event that came with a message (RFC 5545, RFC 6047).
type invitation struct {
	*calendar.Invitation
	Host      person // the organizer
	People    []guest
	Answer    string // that the reader gave; empty: none
	When      string // see say, as are the rest
	Repeats   string
	Month     string
	Day       int
	CanAnswer bool
	Link      string // to the event in the calendar; empty: it is not there
}

// guest is somebody who is invited, with what they answered: accepted, declined, tentative or nothing.
type guest struct {
	person
	Answer string
}

// Known is the answer if it is one of those that have a name; empty otherwise.
func (g guest) Known() string {
	if _, known := answers[g.Answer]; known {
		return g.Answer
	}
	return ""
}

// maxGuests is how many are shown.
const maxGuests = 100

// invitationOf is the event that a message with some keywords has; nil: none.
func invitationOf(body *storage.Body, root *message.Part, keywords []string) *invitation {
	p := root.Calendar()
	if p == nil {
		return nil
	}
	e := calendar.Read(message.DecodeText(p, io.NewSectionReader(body, p.BodyOffset, p.BodySize)))
	if e == nil {
		return nil
	}
	i := &invitation{Invitation: e, Host: person(e.Organizer)}
	for _, a := range e.Attendees[:min(len(e.Attendees), maxGuests)] {
		i.People = append(i.People, guest{person(a.Address), a.Status})
	}
	for answer, keyword := range answers {
		if slices.Contains(keywords, keyword) {
			i.Answer = answer
		}
	}
	return i
}

// own is the reader among the guests, or nil.
func (i *invitation) own(own []identity) *guest {
	for at, g := range i.People {
		if isOneOf(own, []person{g.person}) {
			return &i.People[at]
		}
	}
	return nil
}

// say writes when the event is, in the zone of whoever reads, and what they answered.
func (i *invitation) say(v *web.Visit, own []identity) {
	i.CanAnswer = i.Method == "request" && strings.Contains(i.Host.Address, "@") &&
		!isOneOf(own, []person{i.Host})
	if g := i.own(own); g != nil {
		i.Answer = cmp.Or(i.Answer, g.Known())
		g.Answer = i.Answer
	}
	if i.Start.IsZero() {
		return
	}
	there := func(t time.Time) time.Time {
		if i.Floating {
			return t
		}
		return t.In(v.Zone)
	}
	start, end := there(i.Start), there(i.End)
	i.Repeats = repetition(v, i.Rule, start.Weekday()-i.Start.Weekday())
	i.Month, i.Day = strings.Fields(v.T("date.months"))[start.Month()-1], start.Day()
	day := func(t time.Time) string {
		return strings.Fields(v.T("date.weekdays"))[t.Weekday()] + ", " + v.T("date.date", t.Day(), strings.Fields(v.T("date.months"))[t.Month()-1], t.Year())
	}
	const clock = "15:04"
	if i.AllDay {
		i.When = day(start)
		if last := end.AddDate(0, 0, -1); last.After(start) {
			i.When += " – " + day(last)
		}
		return
	}
	i.When = day(start) + ", " + start.Format(clock)
	switch {
	case end.Equal(start):
	case start.Format(time.DateOnly) == end.Format(time.DateOnly):
		i.When += "–" + end.Format(clock)
	default:
		i.When += " – " + day(end) + ", " + end.Format(clock)
	}
}

// repetition says how an event repeats, for a reader whose day of the week differs by shift.
func repetition(v *web.Visit, rule calendar.Rule, shift time.Weekday) string {
	if rule.Frequency == "" {
		return ""
	}
	every := v.N("mail.every-"+rule.Frequency, rule.Interval)
	var days []string
	for _, d := range rule.Days {
		name := strings.Fields(v.T("mail.weekdays"))[(d.Weekday+shift+7)%7]
		if d.Nth != 0 && shift != 0 {
			return every // the day after the first Monday need not be the first Tuesday
		}
		if d.Nth != 0 {
			name = v.T("mail.nth-day", strings.Fields(v.T("mail.ordinals"))[d.Nth+2], name)
		}
		days = append(days, name)
	}
	switch last := len(days) - 1; last {
	case -1:
		return every
	case 0:
		return v.T("mail.on-day", every, days[0])
	default:
		return v.T("mail.on-days", every, strings.Join(days[:last], ", "), days[last])
	}
}

// answers are what one can say to an invitation, with the keyword that it gets when that is sent.
var answers = map[string]string{
	"accepted": "$Accepted", "tentative": "$Tentative", "declined": "$Declined",
}

func (m *backend) hasCalendars() bool { return m.calendars != nil && m.calendars.Available() }

// consultCalendar takes the reader's answer from their calendar, wherever they gave it.
func (m *backend) consultCalendar(ctx context.Context, v *web.Visit, i *invitation) error {
	if !m.hasCalendars() {
		return nil
	}
	o, err := m.calendars.For(v.Account).Event(ctx, i.Calendar.Main().Text("UID"))
	if storage.KindOf(err) == storage.KindNotFound {
		return nil
	} else if err != nil {
		return err
	}
	object, id := groupware.Parsed(o), ""
	if !i.Calendar.Master().Exists() {
		id = i.Calendar.EventsFor(object)[0].ID
	}
	e := object.Detach(id)
	if !e.Exists() || e.Organizer().Address() != i.Host.Address {
		return nil
	}
	i.Link = fmt.Sprintf("/calendar/event?in=%d&name=%s&at=%s",
		o.Collection, url.QueryEscape(o.Name), id)
	status, err := m.calendars.Status(ctx, e, v.Account.Address)
	i.Answer = guest{Answer: strings.ToLower(status)}.Known()
	return err
}

// answerInvitation notes in the visitor's calendar whether they come, which tells the organizer.
func (m *composer) answerInvitation(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	answer := r.PostFormValue("do")
	if _, known := answers[answer]; !known {
		return &storage.Error{Op: "answer an invitation", Kind: storage.KindInvalid}
	}
	o, err := m.origin(r.Context(), v, r.PostFormValue("sel"))
	if err != nil {
		return err
	}
	defer o.body.Close()
	root, err := message.ParseStructure(o.item.Structure)
	if err != nil {
		return &storage.Error{Op: "read message", Err: err}
	}
	i := invitationOf(o.body, root, nil)
	if i == nil {
		return web.ErrNotFound
	}
	own, err := m.writers(r.Context(), v.Account)
	if err != nil {
		return err
	}
	if i.say(v, own); !i.CanAnswer {
		return web.ErrNotFound
	}
	i.Answer = answer
	r = r.WithContext(context.WithoutCancel(r.Context())) // leaving must not part the two steps
	a := &rsvp{composer: m, r: r, v: v, source: o, invitation: i, own: own}
	done, err := a.answer()
	if err == nil {
		http.Redirect(w, r, done.put(localBack(r.PostFormValue("back"))), http.StatusSeeOther)
	}
	return err
}

// rsvp is an answer to an invitation on its way.
type rsvp struct {
	*composer
	r          *http.Request
	v          *web.Visit
	source     *origin
	invitation *invitation
	own        []identity
	waiting    int64 // its mail in the outbox; 0: it has none
}

// answer changes the calendar at once. Mail to the organizer waits in the outbox, like all that is
// sent; it goes there first, so that no calendar shows an answer that nobody will get.
func (a *rsvp) answer() (did, error) {
	if !a.hasCalendars() {
		return a.byMailAlone()
	}
	ctx, i, user := a.r.Context(), a.invitation, a.calendars.For(a.v.Account)
	var done groupware.Answered
	err := user.RetakeMail(ctx, a.source.item.MessageID)
	if err == nil {
		done, err = user.AnswerUndoably(ctx, i.Calendar, strings.ToUpper(i.Answer),
			func(reply *calendar.Calendar) error {
				as := reply.Main().Attendees()[0].Address()
				return a.post(as, string(reply.Bytes()), "Answered")
			})
	}
	if err != nil && a.waiting != 0 && storage.KindOf(err) != storage.KindUnknown {
		return did{}, errors.Join(err, a.withdraw(ctx, a.v, a.waiting))
	}
	switch {
	case errors.Is(err, groupware.ErrChanged):
		return did{}, web.Refusal(storage.KindExists, "calendar.outdated")
	case errors.Is(err, groupware.ErrSyntax), errors.Is(err, groupware.ErrObject):
		return a.byMailAlone()
	case err != nil || done.Before == done.After:
		return did{What: "answered"}, err
	}
	undo := url.Values{"in": {idText(done.Collection)}, "name": {done.Name},
		"before": {done.Before}, "after": {done.After}, "out": {idText(a.waiting)}}
	if sel := a.r.PostFormValue("sel"); a.waiting == 0 &&
		a.source.item.Flags&storage.FlagAnswered == 0 {
		undo.Set("flagged", sel)
		a.flagAnswered(ctx, a.v, sel, storage.FlagsAdd)
	}
	return did{What: "answered", Undo: []string{undo.Encode()}}, nil
}

// byMailAlone is for an invitation that no calendar can keep: it is broken, or older nodes are in
// the cluster.
func (a *rsvp) byMailAlone() (did, error) {
	i, from := a.invitation, mail.Address{Name: a.v.Account.Name, Address: a.own[0].Address}
	if g := i.own(a.own); g != nil {
		from.Address = g.Address // as whom one was invited
	}
	reply := i.Reply(calendar.Attendee{Address: from, Status: i.Answer}, a.now())
	err := a.post(from.Address, reply, answers[i.Answer])
	return did{What: "sent", Sent: a.waiting}, err
}

// post puts a reply into the outbox, once. The invitation gets a flag when that is sent.
func (a *rsvp) post(from, reply, flag string) error {
	if a.waiting != 0 {
		return nil
	}
	ctx, v, i, o := a.r.Context(), a.v, a.invitation, a.source
	head := v.T("mail.answer-"+i.Answer, i.Summary)
	d := &draft{From: mail.Address{Name: v.Account.Name, Address: from}, To: i.Host.Typed(),
		Subject: head, Text: head + "\n" + i.When + "\n", Calendar: reply, Date: a.now(),
		InReplyTo: o.env.MessageID, References: o.references(), ID: newMessageID(from)}
	if problem := a.refuse(ctx, v, d).text; problem != "" {
		return &storage.Error{Kind: storage.KindInvalid, Err: web.Verbatim(problem)}
	}
	f, err := a.newFrame(a.r, v)
	if err != nil {
		return err
	}
	drafts, err := a.forUse(ctx, f, v.Account.ID, storage.UseDrafts)
	if err != nil {
		return err
	}
	uid, err := a.save(ctx, drafts, d, 0)
	if err != nil {
		return err
	}
	a.waiting, err = a.store.PutOutbox(ctx, storage.Outgoing{Account: v.Account.ID,
		Mailbox: drafts, UID: uid, Due: a.now().Add(UndoTime),
		SourceMailbox: o.mailbox, SourceUID: o.uids[0], SourceFlag: flag})
	return err
}

// undoAnswer takes back what [rsvp.answer] has done, unless its mail has left.
func (m *composer) undoAnswer(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	undo, err := url.ParseQuery(r.PostFormValue("undo"))
	if err != nil || !m.hasCalendars() {
		return web.ErrNotFound
	}
	r = r.WithContext(context.WithoutCancel(r.Context()))
	done := groupware.Answered{Collection: number(undo.Get("in")), Name: undo.Get("name"),
		Before: undo.Get("before"), After: undo.Get("after")}
	err = m.calendars.For(v.Account).UndoAnswer(r.Context(), done,
		func() error { return m.withdraw(r.Context(), v, number(undo.Get("out"))) })
	if errors.Is(err, groupware.ErrChanged) {
		return web.Refusal(storage.KindExists, "calendar.outdated")
	} else if err != nil {
		return err
	}
	if undo.Has("flagged") {
		m.flagAnswered(r.Context(), v, undo.Get("flagged"), storage.FlagsRemove)
	}
	back := did{What: "unanswered"}.put(localBack(r.PostFormValue("back")))
	http.Redirect(w, r, back, http.StatusSeeOther)
	return nil
}

// withdraw takes a reply out of the outbox and the drafts; 0 is none.
func (m *composer) withdraw(ctx context.Context, v *web.Visit, id int64) error {
	if id == 0 {
		return nil
	}
	o, err := m.takeBack(ctx, v, id)
	if err != nil {
		return err
	}
	return m.remove(ctx, []selection{{o.Mailbox, []uint32{o.UID}}}, &did{})
}

// flagAnswered may fail: the answer counts without the flag.
func (m *composer) flagAnswered(ctx context.Context, v *web.Visit, sel string, op storage.FlagOp) {
	s, _, err := m.readable(ctx, v, sel)
	if err == nil {
		_, err = m.permitted(ctx, v.Account, s.mailbox, mayWrite)
	}
	if err == nil {
		it := []storage.Range{{First: s.uids[0], Last: s.uids[0]}}
		_, err = m.store.StoreFlags(ctx, s.mailbox,
			storage.FlagChange{UIDs: it, Op: op, Flags: storage.FlagAnswered})
	}
	if err != nil {
		m.log.Debug("the flag of an invitation was not changed", "error", err)
	}
}
