package smtp

import (
	"context"
	"errors"
	"io"

	"trivet/auth"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// Post is a user's message that did not arrive by SMTP. It is checked, repaired and signed like a
// submitted one. The methods that take a Post wrap those of [Server.Submitter].
type Post struct {
	Who     auth.Identity
	Via     string   // the protocol for Received fields and traces, such as "HTTP"
	Sender  string   // the envelope sender
	To      []string // the envelope recipients
	Message io.Reader
	// NullSender sends the message with an empty envelope sender, as for a read receipt. Sender is
	// still checked.
	NullSender bool
}

// PostError says why a Post was refused.
type PostError struct {
	Text      string
	Status    string // the enhanced status code (RFC 3463), such as 5.1.1
	Recipient string // the refused recipient; empty: the whole message
	Temporary bool   // a retry may succeed
}

func (e *PostError) Error() string { return e.Text }

// Post sends a message. If the same envelope and message are posted again within
// [storage.TransactionWindow], they are not sent twice. A refusal is a [*PostError].
func (s *Server) Post(ctx context.Context, p Post) error {
	return s.post(p, func(r submit.Request) error { return s.submitter.Send(ctx, r) })
}

// Deliveries is Post for a caller that stores the deliveries in a command of its own, and then
// closes their contents.
func (s *Server) Deliveries(ctx context.Context, p Post) (all []storage.Delivery, err error) {
	err = s.post(p, func(r submit.Request) (err error) {
		all, err = s.submitter.Prepare(ctx, r)
		return err
	})
	return all, err
}

// Forward passes on a message that the user has received, as one of the user's rules would: the
// author and the signatures stay, and the envelope sender is rewritten.
func (s *Server) Forward(ctx context.Context, p Post) error {
	return s.post(p, func(r submit.Request) error { return s.submitter.Redirect(ctx, r) })
}

// Reject sends a bounce (RFC 3464) which says that p.Sender has rejected the delivered message with
// the given header. No bounce goes to a mailing list, a program or a forged sender.
func (s *Server) Reject(ctx context.Context, p Post, header []byte, reason string) error {
	return s.post(p, func(r submit.Request) error { return s.submitter.Reject(ctx, r, header, reason) })
}

// post converts p for do, and converts the error back.
func (s *Server) post(p Post, do func(submit.Request) error) error {
	if s.cfg.Auth == nil {
		return errors.New("smtp: posting requires a submission server; set Config.Auth")
	}

	err := do(submit.Request{User: userOf(p.Who), Via: p.Via, Sender: p.Sender, To: p.To,
		Message: p.Message, NullSender: p.NullSender})
	if e, ok := errors.AsType[*submit.Error](err); ok {
		return &PostError{Text: e.Text, Status: e.Status(), Recipient: e.Recipient,
			Temporary: e.Temporary()}
	}
	return err
}
