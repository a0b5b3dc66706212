package submit

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"trivet/internal/mail/envelope"
	"trivet/storage"
)

// Request is a complete message from a user, with its envelope. The methods that take a Request
// return errors of type [*Error].
type Request struct {
	User    User
	Via     string   // the protocol for Received fields and traces, such as "HTTP"
	Sender  string   // the envelope sender, which must be one of the user's addresses
	To      []string // the envelope recipients
	Message io.Reader
	// SenderOptions and ToOptions, by recipient, hold the SMTP parameters. Their paths are not used.
	SenderOptions Sender
	ToOptions     map[string]Recipient
	// DryRun makes Send only check the envelope and the message.
	DryRun bool
	// Commit, if set, stores the deliveries of Send in a command of the caller's, which must recognise
	// retries by itself. Unlike after [Service.Prepare], automatic replies follow.
	Commit func(context.Context, []storage.Delivery) error
	// NullSender sends the message with an empty envelope sender, as for a read receipt. Sender is
	// still checked.
	NullSender bool
	// Alert sends the message even while the virus scanner fails.
	Alert bool
	// FollowsUp makes groups accept the message whatever their rules for senders say, because it withdraws or
	// corrects one that they have accepted.
	FollowsUp bool
	// ID names the message in its trace and its Received field. It must be unguessable; empty: a new one.
	ID string
}

// Submitted returns an account's hourly limits, and how much of them it has used.
func (s *Service) Submitted(ctx context.Context, account int64) (storage.SubmissionState, error) {
	return s.cfg.Store.Submitted(ctx, account, s.Policy().Hourly)
}

// Check returns the error that Send would return for the envelope of r. It does not read r.Message.
func (s *Service) Check(ctx context.Context, r Request) error {
	_, err := s.open(ctx, r)
	return err
}

// Send delivers a message to local recipients and queues it for the others. If the same envelope
// and message, with a Message-ID, are sent again within [storage.TransactionWindow], Send succeeds
// without a second delivery.
func (s *Service) Send(ctx context.Context, r Request) error {
	return s.process(ctx, r, func(t *Transaction, m *Message) error {
		if err := t.Route(ctx, m); err != nil || r.DryRun {
			return err
		}
		t.commit = r.Commit
		return t.Deliver(ctx, m)
	})
}

// Prepare is Send for a caller that stores the deliveries in a command of its own, and then closes
// their contents. A full mailbox delays its copy and never fails that command.
func (s *Service) Prepare(ctx context.Context, r Request) (all []storage.Delivery, err error) {
	err = s.process(ctx, r, func(t *Transaction, m *Message) (err error) {
		if err := t.Route(ctx, m); err != nil {
			return err
		}
		if err := t.filter(ctx, t.router(m)); err != nil {
			return err
		}

		all, err = t.deliveries(ctx, m)
		return err
	})

	for _, d := range all {
		d.Overflow.Always = true
	}
	return all, err
}

// Redirect passes on a message that the user has received, as one of the user's rules would: the
// author and the signatures stay, and the envelope sender is rewritten. Limits and duplicate
// detection apply as in Send.
func (s *Service) Redirect(ctx context.Context, r Request) error {
	return s.process(ctx, r, func(t *Transaction, m *Message) error {
		if err := t.routeRedirect(ctx, m); err != nil {
			return err
		}
		return t.Deliver(ctx, m)
	})
}

// process checks the envelope of r, reads its message, and passes both to finish.
func (s *Service) process(
	ctx context.Context, r Request, finish func(*Transaction, *Message) error,
) error {
	t, err := s.open(ctx, r)
	if err != nil {
		return err
	}
	return t.process(ctx, r.Message, finish)
}

func (t *Transaction) process(ctx context.Context, content io.Reader, finish func(*Transaction, *Message) error) error {
	s := t.service
	if err := s.Ready(ctx); err != nil {
		return s.Refusal(t.id, err)
	}

	lines := s.NewLineChecker(true)
	m, err := t.Read(ctx, &checkedReader{content, &lines}, &lines)
	if err != nil {
		return s.Refusal(t.id, err)
	}
	defer m.Close()

	if err := finish(t, m); err != nil {
		return s.Refusal(t.id, err)
	}
	return nil
}

// open begins a transaction with the sender and the recipients of r.
func (s *Service) open(ctx context.Context, r Request) (*Transaction, error) {
	from, ok := envelope.ParseAddress(r.Sender)
	if !ok {
		return nil, ErrSenderSyntax
	}
	if r.User.ID == 0 { // it would be taken for another server, whose sender is not checked
		return nil, errNotOwner(r.User, r.Sender)
	}

	id := cmp.Or(r.ID, NewID()+"-1")
	source := Source{User: r.User, Helo: s.cfg.Hostname, Protocol: r.Via}
	r.SenderOptions.Path = from
	r.SenderOptions.UTF8 = true

	t, err := s.Begin(ctx, id, source, r.SenderOptions)
	if err != nil {
		return nil, s.Refusal(id, err)
	}

	t.alert, t.followsUp = r.Alert, r.FollowsUp
	if r.NullSender {
		t.sender.Path = envelope.Path{}
	}

	return t, t.addRecipients(ctx, r.To, r.ToOptions)
}

// addRecipients stops at the first address that is refused, and names it. A program's message goes on after
// a permanent refusal.
func (t *Transaction) addRecipients(ctx context.Context, addresses []string, options map[string]Recipient) error {
	if limit := t.service.cfg.Limits.Recipients; limit > 0 && len(addresses) > limit || len(addresses) == 0 {
		return refuse(550, 5, 3, fmt.Sprintf("A message must have 1 to %d recipients", limit))
	}

	for _, address := range addresses {
		if refusal := t.addAddress(ctx, address, options[address]); refusal != nil && !t.goesOnAfter(refusal) {
			return refusal
		}
	}
	return nil
}

func (t *Transaction) addAddress(ctx context.Context, address string, r Recipient) *Error {
	var valid bool
	if r.Path, valid = envelope.ParseAddress(address); !valid {
		return refuse(501, 1, 3, Printable(address)+" is not a valid address")
	}

	err := t.AddRecipient(ctx, &r)
	if err == nil {
		return nil
	}

	refusal := *t.service.Refusal(t.id, err)
	refusal.Text = Printable(address) + ": " + refusal.Text
	refusal.Recipient = address
	return &refusal
}
