package mail

import (
	"context"
	"io"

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
