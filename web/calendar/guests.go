package calendar

import (
	"cmp"
	"fmt"
	"net/mail"
	"strings"
	"time"

	"trivet/format/calendar"
	"trivet/format/recipient"
	"trivet/internal/base/match"
	"trivet/storage"
	"trivet/web/collections"
)

const (
	maxSchedules   = 30 // guests whose free time is shown
	maxCompletions = 10
)

// typed formats an address as a person would type it.
func typed(a mail.Address) string {
	name := strings.Join(strings.Fields(a.Name), " ")
	if name == "" {
		return a.Address
	}
	if strings.ContainsAny(name, `,;:<>@()[]"\`) {
		name = `"` + strings.NewReplacer(`"`, `\"`, `\`, `\\`).Replace(name) + `"`
	}
	return name + " <" + a.Address + ">"
}

// listed reports whether an attendee appears in the form. Other attendees are left unchanged.
func listed(e calendar.Event, p calendar.Person) bool {
	return strings.Contains(p.Address(), "@") && p.Address() != e.Organizer().Address()
}

func guestsOf(e calendar.Event) string {
	var all []string
	for _, p := range e.Attendees() {
		if listed(e, p) {
			all = append(all, typed(p.Mailbox()))
		}
	}
	return strings.Join(all, ", ")
}

func parseGuests(text string) (all []mail.Address, _ error) {
	if text = strings.Trim(text, ", "); text == "" {
		return nil, nil
	}
	list, err := recipient.Parse(text)
	if err != nil {
		return nil, collections.Invalid("calendar.bad-guests")
	}
	for _, a := range list {
		all = append(all, *a)
	}
	return all, nil
}

// setGuests applies the form's additions and removals to e, which may have guests of its own.
func (c change) setGuests(e calendar.Event) error {
	guests, err := parseGuests(c.new.Guests)
	if err != nil {
		return err
	}
	if len(guests) > 0 && (len(e.Attendees()) == 0 || e.Organizer().Address() == "") {
		owner := mail.Address{Name: c.ownerName, Address: c.Entry.In.OwnerAddress}
		e.SetOrganizer(owner)
		e.Invite(owner).SetStatus(calendar.Accepted)
	}
	had, wanted := map[string]bool{}, map[string]bool{}
	for _, p := range c.event.Attendees() {
		had[p.Address()] = listed(c.event, p)
	}
	var kept, added []mail.Address
	for _, a := range guests {
		key := strings.ToLower(a.Address)
		wanted[key] = true
		if !had[key] {
			added = append(added, a)
		}
	}
	for _, p := range e.Attendees() {
		if wanted[p.Address()] || !had[p.Address()] {
			kept = append(kept, p.Mailbox())
		}
	}
	e.SetAttendees(append(kept, added...))
	return nil
}

// completeGuests responds with the addresses of the user's domain that match the typed text, one
// per line.
func (p *page) completeGuests() error {
	known, err := p.knownGuests()
	if err != nil {
		return err
	}
	found := match.Best(match.New(p.Search), known,
		func(a mail.Address) string { return a.Name + " " + a.Address })
	p.Writer.Header().Set("Content-Type", "text/plain; charset=utf-8")
	for _, who := range found[:min(len(found), maxCompletions)] {
		fmt.Fprintln(p.Writer, typed(who))
	}
	return nil
}

// knownGuests returns the domain's directory or, if that is off, the matching principals.
func (p *page) knownGuests() (known []mail.Address, _ error) {
	entries, err := p.handlers.Service.Directory(p.Context(), p.Account.ID)
	for _, e := range entries {
		known = append(known, mail.Address{Name: e.Name, Address: e.Address})
	}
	if err != nil || known != nil {
		return known, err
	}
	found, err := p.User.Principals(p.Context(), p.Search, maxCompletions)
	for _, who := range found {
		known = append(known, mail.Address{Name: who.Name, Address: who.Address})
	}
	return known, err
}

// schedule holds one person's busy times on a day.
type schedule struct {
	Who   string
	Known bool
	Busy  []slot
}

// slot is a part of a day, in minutes.
type slot struct {
	From, Length int
	Tentative    bool
}

func (s slot) String() string {
	to := s.From + s.Length
	return fmt.Sprintf("%02d:%02d–%02d:%02d", s.From/60, s.From%60, to/60, to%60)
}

func slotOf(s span, date time.Time, tentative bool) slot {
	from, to := max(s.Start.Sub(date), 0), min(s.End.Sub(date), day)
	return slot{int(from.Minutes()), int(max(to-from, 0).Minutes()), tentative}
}

// loadSchedules finds when the owner and the guests are busy on the day that the event begins.
func (p *page) loadSchedules(e *editor) error {
	guests, _ := parseGuests(e.Form.Guests) // errors are reported on saving
	s, zone, invalid := e.Form.Times.read(p.Zone)
	if len(guests) == 0 || invalid != nil || e.Entry.Guest {
		return nil
	}
	date := s.firstDay()
	e.Slot = slotOf(s, date, false)
	for i, who := range append([]mail.Address{{Address: e.Entry.In.OwnerAddress}}, guests...) {
		row := schedule{Who: cmp.Or(who.Name, who.Address)}
		if i > maxSchedules {
			break
		}
		periods, err := p.User.FreeBusyBeside(p.Context(), who.Address, e.event.Text("UID"),
			moment(date, zone), moment(date.Add(day), zone))
		row.Known = err == nil
		if err != nil && storage.KindOf(err) != storage.KindNotFound {
			return err
		}
		for _, busy := range periods {
			there := spanOf(busy.Start.In(zone), busy.End.In(zone), false)
			row.Busy = append(row.Busy, slotOf(there, date, busy.Tentative))
		}
		e.Schedules = append(e.Schedules, row)
	}
	return nil
}
