package message

import "strings"

// Calendar returns the first iCalendar part, or nil.
func (p *Part) Calendar() (found *Part) {
	p.Walk(func(p *Part) bool {
		if p.Subtype == "calendar" || p.Subtype == "ics" ||
			strings.HasSuffix(strings.ToLower(p.Filename()), ".ics") {
			found = p
		}
		return found == nil
	})
	return found
}
