package node

import (
	"trivet/node/antispam"
	"trivet/node/outbound"
	"trivet/node/transfer"
	"trivet/web/mail"
)

// mountWebmail mounts the webmail.
func (n *Node) mountWebmail() (err error) {
	if n.imports, err = transfer.NewImportJobs(n.Replica, func() bool {
		return n.imap.Load() != nil
	}); err != nil {
		return err
	}
	n.mail = n.newMailService()
	n.webmail, err = mail.New(mail.Config{
		Shell:  n.shell,
		Store:  n.Store,
		Mover:  n.imports,
		Logger: n.Log,
		Clock:  n.Now,

		Service:   n.mail,
		Calendars: n.calendars.Service,
	})
	return err
}

// linkPages is the backend of the pages that signed links open.
type linkPages struct {
	antispam.Backend
	outbound.Unsubscriber
}
