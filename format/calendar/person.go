package calendar

import (
	"net/mail"
	"net/url"
	"path"
	"strings"

	"trivet/format/contentline"
)

// Participation statuses (PARTSTAT).
const (
	NeedsAction = "NEEDS-ACTION"
	Accepted    = "ACCEPTED"
	Tentative   = "TENTATIVE"
	Declined    = "DECLINED"
)

// Person is an ORGANIZER or ATTENDEE property. An absent property has an empty address.
type Person struct{ *contentline.Property }

// Address returns the email address in lower case. Apple clients write a principal URL instead,
// with the address as its last segment or in the EMAIL parameter.
func (p Person) Address() string {
	address, isMail := strings.CutPrefix(strings.ToLower(p.Text()), "mailto:")
	if unescaped, err := url.PathUnescape(address); err == nil {
		address = strings.ToValidUTF8(unescaped, "")
	}
	if !isMail {
		if address = path.Base(address); !strings.Contains(address, "@") {
			return strings.ToLower(p.Param("EMAIL"))
		}
	}
	if _, inner, long := strings.Cut(address, "<"); long {
		address = strings.TrimSuffix(inner, ">")
	}
	return strings.TrimSpace(address)
}

// Mailto returns a mailto URI that [Person.Address] decodes to exactly this address.
func Mailto(address string) string { return "mailto:" + strings.ReplaceAll(address, "%", "%25") }

// Mailbox returns the person's name and address.
func (p Person) Mailbox() mail.Address {
	a := mail.Address{Name: p.Param("CN"), Address: p.Address()}
	if strings.EqualFold(a.Name, a.Address) {
		a.Name = ""
	}
	return a
}

// Status returns an attendee's PARTSTAT in upper case. An unknown value counts as NEEDS-ACTION (RFC
// 5545, 3.2.12).
func (p Person) Status() string {
	switch status := strings.ToUpper(p.Param("PARTSTAT")); status {
	case Accepted, Tentative, Declined, "DELEGATED", "COMPLETED", "IN-PROCESS":
		return status
	}
	return NeedsAction
}

// SetStatus sets PARTSTAT. NeedsAction also requests a response with RSVP.
func (p Person) SetStatus(status string) {
	if p.Status() == status {
		return
	}
	p.SetParam("PARTSTAT", status).SetParam("RSVP")
	if status == NeedsAction {
		p.SetParam("RSVP", "TRUE")
	}
}

// Organizer returns the event's organizer.
func (e Event) Organizer() Person { return Person{e.Get("ORGANIZER")} }

// Attendees returns the event's attendees.
func (e Event) Attendees() (all []Person) {
	for _, p := range e.All("ATTENDEE") {
		all = append(all, Person{p})
	}
	return all
}

// SetOrganizer sets the event's organizer.
func (e Event) SetOrganizer(a mail.Address) Person {
	return Person{e.Set("ORGANIZER", Mailto(a.Address)).SetParam("CN", a.Name)}
}

// Invite adds an attendee.
func (e Event) Invite(a mail.Address) Person {
	return Person{e.Add("ATTENDEE", Mailto(a.Address)).SetParam("CN", a.Name).
		SetParam("PARTSTAT", NeedsAction).SetParam("RSVP", "TRUE")}
}

// SetAttendees replaces the attendee list. Remaining attendees keep their responses.
func (e Event) SetAttendees(list []mail.Address) {
	had, seen := map[string]Person{}, map[string]bool{}
	for _, p := range e.Attendees() {
		had[p.Address()] = p
	}
	e.Remove("ATTENDEE")
	for _, a := range list {
		key := strings.ToLower(a.Address)
		switch p, stays := had[key]; {
		case seen[key]:
		case stays:
			e.Properties = append(e.Properties, p.Property)
		default:
			e.Invite(a)
		}
		seen[key] = true
	}
}
