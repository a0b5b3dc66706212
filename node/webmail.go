package node

import (
	"trivet/internal/feature/correction"
	"trivet/internal/mail/imageproxy"
	"trivet/internal/mail/later"
	"trivet/node/transfer"
	senders "trivet/spam/sender"
	"trivet/web/fetching"
	"trivet/web/mail"
	"trivet/web/release"
	"trivet/web/sieve"
)

// settingImageKey names the key that signs the URLs of remote images.
const settingImageKey = "webmail.image-key"

// mountWebmail mounts the webmail.
func (n *Node) mountWebmail() (err error) {
	imapReady := func() bool { return n.imap.Load() != nil }
	if n.imports, err = transfer.NewImportJobs(n.Replica, imapReady); err != nil {
		return err
	}

	n.imports.SignIns = n.fetching.Service
	n.webmail, err = mail.New(mail.Config{
		Shell:  n.shell,
		Store:  n.Store,
		Mover:  n.imports,
		Logger: n.Log,
		Clock:  n.Now,
		Memory: n.Memory,

		Service:     n.mail,
		Replies:     n.Store.People,
		Scheduled:   later.New(n.Store),
		Corrections: &correction.Service{Store: n.Store, Now: n.Now, Log: n.Log},
		Calendars:   n.calendars.Service,
		Challenged:  n.spam.Challenged,
		Images:      imageproxy.New(n.Egress().Client(), n.Secret(settingImageKey), n.Now),
	})
	return err
}

func (n *Node) mountFetching() error {
	fetching.Mount(fetching.Config{Shell: n.shell, Service: n.fetching.Service,
		Import: n.imports.ImportSignedIn, NoteChange: n.journal.NoteChange})
	return nil
}

func (n *Node) mountSieve() error {
	return sieve.Mount(sieve.Config{Shell: n.shell, Store: n.Store, Mail: n.mail, NoteChange: n.journal.NoteChange})
}

// mountLinks mounts the pages that signed links open: those of the spam filter, and those for leaving a
// list.
func (n *Node) mountLinks() error {
	return release.Mount(n.shell, n.spam.Backend(), n.dbmail.Lists(n.outbound.Unsubscriber()), senders.ProofBits)
}
