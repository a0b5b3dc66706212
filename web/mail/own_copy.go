package mail

import (
	"fmt"

	service "trivet/internal/mail"
)

// identityOf returns what the copies of a message share. A Message-ID alone can be reused or forged.
func identityOf(m *service.Message) string {
	e := m.ParseEnvelope()
	if e.MessageID == "" {
		return ""
	}
	return fmt.Sprintf("%q", []string{e.MessageID, e.Date, authorOf(e).Address, e.Subject, m.Preview})
}

// mergeOwnCopies shows mail to oneself once: the requested copy, or else one that is open.
func (c *conversation) mergeOwnCopies() {
	var shown []messageView
	places := map[string]int{}
	for _, m := range c.Messages {
		i, known := places[m.identity]
		if !known || m.identity == "" || m.Folder.outgoing() == shown[i].Folder.outgoing() {
			places[m.identity] = len(shown)
			shown = append(shown, m)
			continue
		}
		if m.Name == c.Name || m.Open && !shown[i].Open {
			shown[i], m = m, shown[i]
		}
		c.copies = append(c.copies, m)
		delete(places, m.identity)
	}
	c.Messages = shown
}
