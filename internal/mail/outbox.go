package mail

import (
	"context"
	"slices"
	"time"

	"trivet/format/recipient"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/storage/message"
)

// MaxRecipients is the most recipients of one message.
const MaxRecipients = 500

// Mark says how a message is flagged once a reply to it, or a forward of it, has been sent. The
// values are stored in the outbox.
type Mark string

// The marks. MarkAnswered sets \Answered. The others set their keyword; the three answers to an
// invitation also set \Answered, and replace each other.
const (
	MarkAnswered  Mark = "Answered"
	MarkForwarded Mark = "$Forwarded"
	MarkAccepted  Mark = "$Accepted"
	MarkTentative Mark = "$Tentative"
	MarkDeclined  Mark = "$Declined"
)

var invitationKeywords = []string{string(MarkAccepted), string(MarkTentative), string(MarkDeclined)}

func (m Mark) answersInvitation() bool { return slices.Contains(invitationKeywords, string(m)) }

// Submission is a request to send a draft.
type Submission struct {
	Draft Ref
	// Due is the time to send the message; zero means now. Until then [User.Recall] can cancel it.
	Due time.Time
	// Source is the message that the draft answers or forwards, or zero. It gets Mark if the user
	// may still change its flags when the draft is sent.
	Source Ref
	Mark   Mark
}

// ParseRecipients returns the distinct addresses in some address fields. Its error is a
// [*recipient.Error].
func ParseRecipients(fields ...string) ([]string, error) {
	var addresses []string
	seen := map[string]bool{}
	for _, field := range fields {
		list, err := recipient.Parse(field)
		if err != nil {
			return nil, err
		}
		for _, a := range list {
			if !seen[a.Address] {
				seen[a.Address], addresses = true, append(addresses, a.Address)
			}
		}
	}
	return addresses, nil
}

// CheckEnvelope reports what would keep the user from sending from an address to some recipients:
// [ErrNoRecipients], [ErrTooManyRecipients] or a [*submit.Error].
func (u *User) CheckEnvelope(ctx context.Context, from string, to []string) error {
	if err := checkRecipientCount(len(to)); err != nil {
		return err
	}
	request, err := u.request(ctx, from, to)
	if err != nil {
		return err
	}
	return u.service.sender.Check(ctx, request)
}

func checkRecipientCount(n int) error {
	switch {
	case n == 0:
		return ErrNoRecipients
	case n > MaxRecipients:
		return ErrTooManyRecipients
	}
	return nil
}

// Submit puts a draft of the user's own into the outbox, and returns the id of the entry. It fails
// as [ParseRecipients] and [User.CheckEnvelope] do, or with [submit.ErrTooLarge]. Once sent, the
// draft moves to Sent.
func (u *User) Submit(ctx context.Context, s Submission) (int64, error) {
	if s.Source != (Ref{}) && s.Mark != MarkAnswered && s.Mark != MarkForwarded &&
		!s.Mark.answersInvitation() {
		return 0, newError(storage.KindInvalid, "unknown mark for the source message")
	}
	draft, err := u.openOwn(ctx, s.Draft)
	if err != nil {
		return 0, err
	}
	defer draft.Close()
	if draft.Body.Size() > u.service.MaxMessageSize() {
		return 0, submit.ErrTooLarge
	}
	from, to, err := envelopeOf(draft)
	if err != nil {
		return 0, err
	}
	if err := u.CheckEnvelope(ctx, from, to); err != nil {
		return 0, err
	}
	if s.Due.IsZero() {
		s.Due = u.service.now()
	}
	defer u.outboxChanged(ctx, s.Source.Mailbox)
	return u.store.PutOutbox(ctx, storage.Outgoing{
		Account: u.Account.ID, Mailbox: s.Draft.Mailbox, UID: s.Draft.UID, Due: s.Due,
		SourceMailbox: s.Source.Mailbox, SourceUID: s.Source.UID, SourceFlag: string(s.Mark),
	})
}

// Outbox returns the drafts of a mailbox that wait to be sent or were refused, by UID.
func (u *User) Outbox(ctx context.Context, mailbox int64) (map[uint32]storage.Outgoing, error) {
	b, err := u.authorize(ctx, mailbox, MayRead)
	if err != nil {
		return nil, err
	}
	entries, err := u.store.Outbox(ctx, b.AccountID)
	byUID := map[uint32]storage.Outgoing{}
	for _, o := range entries {
		if o.Mailbox == mailbox {
			byUID[o.UID] = o
		}
	}
	return byUID, err
}

// Recall removes an entry from the user's outbox and returns it. Its message remains a draft.
// [ErrAlreadySent] means that sending has begun.
func (u *User) Recall(ctx context.Context, id int64) (storage.Outgoing, error) {
	entries, err := u.store.Outbox(ctx, u.Account.ID)
	if err != nil {
		return storage.Outgoing{}, err
	}
	i := slices.IndexFunc(entries, func(o storage.Outgoing) bool { return o.ID == id })
	if i < 0 {
		return storage.Outgoing{}, ErrAlreadySent
	}
	defer u.outboxChanged(ctx, entries[i].SourceMailbox)
	if err = u.store.RecallOutbox(ctx, u.Account.ID, id); isNotFound(err) {
		err = ErrAlreadySent
	}
	return entries[i], err
}

// request returns a submission request without its message, on behalf of the account that may use
// the sender address.
func (u *User) request(ctx context.Context, from string, to []string) (submit.Request, error) {
	account, err := u.service.sendingAccount(ctx, u.Account, from)
	return submit.Request{User: submit.User{ID: account.ID, Address: account.Address},
		Via: "HTTP", Sender: from, To: to}, err
}

// envelopeOf returns the sender and the recipients that the header of a draft names.
func envelopeOf(draft *Content) (from string, to []string, err error) {
	header, err := draft.header(draft.Root.BodyOffset) // a part of it would lose recipients
	if err != nil {
		return "", nil, err
	}
	if authors := draft.ParseEnvelope().From; len(authors) > 0 {
		from = authors[0].Addr()
	}
	to, err = ParseRecipients(slices.Concat(message.AllHeaders(header, "To"),
		message.AllHeaders(header, "Cc"), message.AllHeaders(header, "Bcc"))...)
	return from, to, err
}
