package node

import (
	"context"
	"errors"

	"trivet/internal/mail/submit"
	"trivet/node/antispam"
	"trivet/node/outbound"
	"trivet/node/transfer"
	"trivet/web/mail"
)

// poster sends what the webmail writes: through the server of submission, which does with it what
// it does with all mail of users.
type poster struct{ node *Node }

var _ mail.Sender = poster{}

// errStarting is for a node whose pages are there before it can send.
var errStarting = &mail.Refused{
	Text:      "This node is starting; try again in a moment.",
	Status:    "4.3.0",
	Temporary: true,
}

// Check implements [mail.Sender].
func (p poster) Check(l mail.Letter) error {
	submitter := p.node.submitter()
	if submitter == nil {
		return errStarting
	}
	return asRefused(submitter.Check(context.Background(), postOf(l)))
}

// Send implements [mail.Sender].
func (p poster) Send(ctx context.Context, l mail.Letter) error {
	submitter := p.node.submitter()
	if submitter == nil {
		return errStarting
	}
	return asRefused(submitter.Send(ctx, postOf(l)))
}

// Unsubscribe implements [mail.Sender].
func (p poster) Unsubscribe(ctx context.Context, address string) error {
	q := p.node.outbound.Queue()
	if q == nil {
		return errors.New("this node does not send yet")
	}
	return q.Unsubscribe(ctx, address)
}

func postOf(l mail.Letter) submit.Request {
	return submit.Request{
		User:    submit.User{ID: l.Account.ID, Address: l.Account.Address},
		Via:     "HTTP",
		Sender:  l.From,
		To:      l.To,
		Message: l.Body,

		NullSender: l.NullSender,
	}
}

func asRefused(err error) error {
	var refused *submit.Error
	if errors.As(err, &refused) {
		return &mail.Refused{
			Text:      refused.Text,
			Status:    refused.Status(),
			Recipient: refused.Recipient,
			Temporary: refused.Temporary(),
		}
	}
	return err
}

// mountWebmail mounts the webmail on the shell of the web.
func (n *Node) mountWebmail() (err error) {
	if n.imports, err = transfer.NewImportJobs(n.Replica, func() bool {
		return n.imap.Load() != nil
	}); err != nil {
		return err
	}
	n.webmail, err = mail.New(mail.Config{
		Shell:  n.shell,
		Store:  n.Store,
		Sender: poster{n},
		Mover:  n.imports,
		Logger: n.Log,
		Clock:  n.Now,
		Leads:  n.Leads,

		Calendars: n.calendars.Service,
	})
	return err
}

// linkPages is what the pages behind signed links act on.
type linkPages struct {
	antispam.Backend
	outbound.Unsubscriber
}
