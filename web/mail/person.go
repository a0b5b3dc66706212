package mail

import (
	"cmp"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage/message"
)

// Limits on the header text that is shown, in bytes.
const (
	maxSubject = 1000
	maxName    = 200
)

// person is an address with its display name.
type person struct{ Name, Address string }

// people returns the mailboxes in an address list, without the marks of groups.
func people(list []message.Address) []person {
	var all []person
	for _, a := range list {
		if a.Kind == message.Mailbox {
			all = append(all, person{headerText(a.Name, maxName), a.Addr()})
		}
	}
	return all
}

// authorOf returns the first address in From, or the zero person.
func authorOf(e *message.Envelope) person { return cmp.Or(people(e.From)...) }

func subjectOf(e *message.Envelope) string { return headerText(e.Subject, maxSubject) }

// headerText decodes the value of a header field and truncates it.
func headerText(encoded string, maxBytes int) string {
	return textutil.Abbreviate(strings.TrimSpace(message.DecodeHeader(encoded)), maxBytes)
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

// Shown returns the name, or the address if there is none.
func (p person) Shown() string { return cmp.Or(p.Name, p.Address) }

// Initial returns the letter for the person's avatar.
func (p person) Initial() string {
	for _, r := range p.Shown() {
		if r > ' ' && !strings.ContainsRune(`"'<(`, r) {
			return strings.ToUpper(string(r))
		}
	}
	return "?"
}

// Hue returns one of twelve colours, always the same for an address.
func (p person) Hue() int {
	sum := 0
	for _, c := range strings.ToLower(p.Address) {
		sum = sum*31 + int(c)
	}
	return (sum%12 + 12) % 12
}

// Typed returns the person as a user would type them into an address field.
func (p person) Typed() string {
	switch {
	case p.Name == "" || p.Name == p.Address:
		return p.Address
	case strings.ContainsAny(p.Name, `,;:<>@()[]\".`):
		escaped := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(p.Name)
		return `"` + escaped + `" <` + p.Address + ">"
	}
	return p.Name + " <" + p.Address + ">"
}

// typedList returns the text of an address field in a form.
func typedList(all []person) string {
	typed := make([]string, len(all))
	for i, p := range all {
		typed[i] = p.Typed()
	}
	return strings.Join(typed, ", ")
}
