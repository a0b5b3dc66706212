package mail

import (
	"context"
	"errors"
	"fmt"
	"io"

	service "trivet/internal/mail"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// Letter is an outgoing message with its envelope.
type Letter struct {
	Account storage.Account
	From    string   // reverse path
	To      []string // recipients
	Body    io.Reader
	// NullSender sends it with an empty reverse path, so that nothing answers it.
	NullSender bool
}

// Refused tells the author why a message was not sent.
type Refused struct {
	Text      string // in English
	Status    string // as in RFC 3463, such as 5.1.1
	Recipient string // the recipient that was refused; empty: the whole message
	Temporary bool   // a later attempt may succeed
}

func (e *Refused) Error() string { return e.Text }

// Sender submits messages under the same rules as SMTP submission. It refuses with a [Refused].
type Sender interface {
	// Check reports what would keep a message from being sent. It does not read Body.
	Check(l Letter) error
	// Send sends a message. The same message is sent at most once within an hour.
	Send(ctx context.Context, l Letter) error
	// Unsubscribe sends a one-click request (RFC 8058) to the https URL of a mailing list.
	Unsubscribe(ctx context.Context, address string) error
}

// newService returns a mail service for a [Config] that has none.
func newService(cfg Config) *service.Service {
	store := fullStore(cfg.Store)
	c := service.Config{Store: store, Logger: cfg.Logger, Now: cfg.Clock,
		Sender: senderAdapter{cfg.Sender, store}}
	if cfg.Sender != nil {
		c.Unsubscribe = cfg.Sender.Unsubscribe
	}
	if concrete, ok := cfg.Store.(*storage.Store); ok {
		c.Index = concrete.MailIndex
	}
	return service.New(c)
}

// senderAdapter lets the mail service submit through a [Sender].
type senderAdapter struct {
	sender   Sender
	accounts interface {
		Account(ctx context.Context, id int64) (storage.Account, error)
	}
}

func (a senderAdapter) Check(ctx context.Context, r submit.Request) error {
	return a.call(ctx, r, a.sender.Check)
}

func (a senderAdapter) Send(ctx context.Context, r submit.Request) error {
	return a.call(ctx, r, func(l Letter) error { return a.sender.Send(ctx, l) })
}

func (a senderAdapter) call(ctx context.Context, r submit.Request, do func(Letter) error) error {
	account, err := a.accounts.Account(ctx, r.User.ID)
	if err != nil {
		return err
	}
	err = do(Letter{account, r.Sender, r.To, r.Message, r.NullSender})
	refused, ok := errors.AsType[*Refused](err)
	if !ok {
		return err
	}
	e := &submit.Error{Code: 550, Text: refused.Text, Recipient: refused.Recipient}
	if refused.Temporary {
		e.Code = 451
	}
	// A status that is missing or malformed remains zero, which has no translated text.
	_, _ = fmt.Sscanf(refused.Status, "%d.%d.%d", &e.Enhanced[0], &e.Enhanced[1], &e.Enhanced[2])
	return e
}
