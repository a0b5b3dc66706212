package mail

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/groupware"
	service "trivet/internal/mail"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/storage/message"
	"trivet/web"
)

// invitation is an event that came with a message (RFC 5545, RFC 6047).
type invitation struct {
	*calendar.Invitation
	Host   person // the organizer
	People []guest
	Answer string // the visitor's, or ""
	Link   string // to the event in the visitor's calendar, or ""
	// Review tells how the visitor's calendar differs from the message.
	Review groupware.Review
	// Message and Back are the fields of its forms.
	Message, Back string

	// As is the address of the shared mailbox for which the visitor acts, or "". Closed means that they may not
	// use its calendar.
	As     string
	Closed bool

	contentID int64
	mailbox   int64           // the account that has the message
	party     storage.Account // who answers it

	// describe sets the rest.
	When      string
	Repeats   string
	LastDay   string // of a series that ends on a date
	Month     string
	Day       int
	CanAnswer bool
}

// At returns the invitation with the message's name and the page to return to.
func (i invitation) At(message, back string) *invitation {
	i.Message, i.Back = message, back
	return &i
}

// Tag returns the translation key of the label beside the title, or "".
func (i *invitation) Tag() string {
	switch e := i.Calendar.Main(); {
	case i.Method == "cancel" && !e.Cancelled() && len(e.Attendees()) > 0:
		return "meeting.tag-uninvited"
	case i.Method == "cancel":
		return "mail.event-cancelled"
	case i.Method == "counter", i.Method == "declinecounter":
		return "meeting.tag-" + i.Method
	}
	return ""
}

// Scope returns the translation key that says which part of a series the message is about, or "".
func (i *invitation) Scope() string {
	switch id := i.Calendar.Main().Get("RECURRENCE-ID"); {
	case id == nil:
		return ""
	case id.Param("RANGE") != "":
		return "meeting.onward"
	}
	return "meeting.one-instance"
}

// Why returns the translation key of the reason why the calendar has not followed the message, or "".
func (i *invitation) Why() string {
	switch reason := i.Review.Reason; reason {
	case collection.InJunk, collection.Unproved, collection.WrongSender, collection.Outdated,
		collection.OverQuota:
		return "meeting.why-" + string(reason)
	case collection.OnBehalf:
		return "meeting.why-wrong-sender"
	case collection.NotInvited:
		if i.Review.Action == groupware.ActionAnswer {
			return "meeting.why-other-person"
		}
	}
	return ""
}

// Doubtful reports whether the message may be forged.
func (i *invitation) Doubtful() bool {
	return i.Review.Organizer != "" || slices.Contains([]collection.Outcome{
		collection.InJunk, collection.Unproved, collection.WrongSender, collection.OnBehalf,
	}, i.Review.Reason)
}

// guest is an attendee with their participation status, in lower case.
type guest struct {
	person
	Answer string
}

// Known returns the answer if the pages have a text for it, and "" otherwise.
func (g guest) Known() string {
	if answerMarks[g.Answer] != "" {
		return g.Answer
	}
	return ""
}

// maxGuests is how many attendees are shown.
const maxGuests = 100

// invitationOf returns the event in a message, or nil.
func invitationOf(c *service.Content) *invitation {
	p := c.Root.Calendar()
	if p == nil {
		return nil
	}
	e := readCalendar(c, p)
	if e == nil {
		return nil
	}
	return newInvitation(c, e)
}

func readCalendar(c *service.Content, p *message.Part) *calendar.Invitation {
	return calendar.Read(message.DecodeText(p, io.NewSectionReader(c.Body, p.BodyOffset, p.BodySize)))
}

func newInvitation(c *service.Content, e *calendar.Invitation) *invitation {
	i := &invitation{Invitation: e, Host: person(e.Organizer), contentID: c.MessageID, mailbox: c.Owner}
	for _, a := range e.Attendees[:min(len(e.Attendees), maxGuests)] {
		i.People = append(i.People, guest{person(a.Address), a.Status})
	}
	for answer, mark := range answerMarks {
		if c.HasKeyword(string(mark)) {
			i.Answer = answer
		}
	}
	return i
}

// ownGuest returns the visitor's entry among the guests, or nil.
func (i *invitation) ownGuest(own service.Identities) *guest {
	for at, g := range i.People {
		if own.Has(g.Address) {
			return &i.People[at]
		}
	}
	return nil
}

// describe sets the visitor's answer, and the time of the event in their zone and language.
func (i *invitation) describe(v *web.Visit, own service.Identities) {
	i.CanAnswer = i.Method == "request" && strings.Contains(i.Host.Address, "@") &&
		!own.Has(i.Host.Address)
	if g := i.ownGuest(own); g != nil && i.Method == "request" {
		i.Answer = cmp.Or(i.Answer, g.Known())
		g.Answer = i.Answer
	}
	if i.Start.IsZero() {
		return
	}
	local := func(t time.Time) time.Time {
		if i.Floating {
			return t
		}
		return t.In(v.Zone)
	}
	start, end := local(i.Start), local(i.End)
	i.Repeats = repetition(v, i.Rule, start.Weekday()-i.Start.Weekday())
	if !i.Rule.Until.IsZero() {
		last := groupware.LastStart(start, local(i.Rule.Until))
		i.LastDay = v.T("date.date", last.Day(), strings.Fields(v.T("date.months"))[last.Month()-1], last.Year())
	}
	i.Month, i.Day = strings.Fields(v.T("date.months"))[start.Month()-1], start.Day()
	day := func(t time.Time) string {
		return strings.Fields(v.T("date.weekdays"))[t.Weekday()] + ", " +
			v.T("date.date", t.Day(), strings.Fields(v.T("date.months"))[t.Month()-1], t.Year())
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

// repetition describes a recurrence rule for a visitor whose day of the week differs by shift.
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

// answerMarks has the possible answers, each with the mark that the invitation gets.
var answerMarks = map[string]service.Mark{
	"accepted": service.MarkAccepted, "tentative": service.MarkTentative,
	"declined": service.MarkDeclined,
}

func (m *backend) hasCalendars() bool { return m.calendars != nil }

// describeInvitation completes an invitation for the visitor.
func (m *backend) describeInvitation(ctx context.Context, v *web.Visit, i *invitation) error {
	identities, err := m.user(v).Identities(ctx)
	if err = cmp.Or(err, m.findParty(ctx, v, i)); err == nil {
		err = m.consultCalendar(ctx, i)
	}
	i.describe(v, identities.Of(i.party.ID))
	return err
}

// findParty decides for whom the visitor acts on a meeting. An event that is sent for information is their own.
func (m *backend) findParty(ctx context.Context, v *web.Visit, i *invitation) error {
	i.party = v.Account
	if i.mailbox == v.Account.ID || !m.hasCalendars() || i.Method == "publish" {
		return nil
	}

	party, open, err := m.calendars.For(v.Account).InMailbox(ctx, i.mailbox, i.Calendar)
	if err == nil && party.ID != v.Account.ID {
		i.party, i.As, i.Closed = party, party.Address, !open
	}
	return err
}

// consultCalendar compares the message with the visitor's calendar, and takes their answer from
// there, since any client can change it.
func (m *backend) consultCalendar(ctx context.Context, i *invitation) error {
	if !m.hasCalendars() || i.Closed {
		return nil
	}
	user := m.calendars.For(i.party)
	review, err := user.Mail(i.contentID, i.Calendar).Review(ctx)
	i.Review = review
	if err != nil {
		return err
	}
	o, err := user.Event(ctx, i.Calendar.Main().Text("UID"))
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
	if !e.Exists() || i.Host.Address != "" && e.Organizer().Address() != i.Host.Address {
		return nil
	}
	i.Link = fmt.Sprintf("/calendar/event?in=%d&name=%s&at=%s",
		o.Collection, url.QueryEscape(o.Name), id)
	status, err := m.calendars.Status(ctx, e, i.party.Address)
	i.Answer = guest{Answer: strings.ToLower(status)}.Known()
	return err
}
