package node

import (
	"errors"

	"trivet/web/calendar"
	"trivet/web/collections"
	"trivet/web/contacts"
)

// mountGroupware mounts the calendar and contacts pages. The webmail must be mounted first.
func (n *Node) mountGroupware() error {
	service := n.calendars.Service
	cards := &contacts.Index{}
	return errors.Join(
		collections.Mount(collections.Config{
			Shell: n.shell, Service: service, Transport: n.Egress().Client().Transport,
		}),
		calendar.Mount(calendar.Config{
			Shell: n.shell, Service: service, Watch: n.Store.Watch, Now: n.Now,
			Mail: n.mail, Contacts: cards,
		}),
		contacts.Mount(contacts.Config{
			Shell: n.shell, Service: service, Store: n.Store,
			Correspondents: n.webmail.Correspondents, Index: cards,
		}),
	)
}
