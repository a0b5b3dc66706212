package sending

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"trivet/format/recipient"
	"trivet/internal/base/memory"
	"trivet/internal/mail"
	"trivet/internal/mail/msgid"
	"trivet/internal/mail/objectid"
	"trivet/internal/mail/submissions"
	"trivet/internal/mail/submit"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/email"
	"trivet/storage"
	"trivet/storage/message"
)

// creation is a submission that a client asks for.
type creation struct {
	identityID, emailID string
	envelope            *mail.Envelope
	origin              submissions.Origin
}

func (w *setter) create(creationID string, o jmap.Object) (jmap.Record, error) {
	var c creation
	err := o.Decode(jmap.Record{"identityId": &c.identityID, "emailId": &c.emailID, "envelope": &c.envelope})
	if err != nil {
		return nil, err
	}
	c.emailID = w.call.ID(c.emailID)
	c.origin = submissions.Origin{Creation: w.call.CreationKey(creationID), EmailCreation: w.call.CreationKeyOf(c.emailID)}
	c.origin.Unnamed = jmap.Shared[email.Unnamed](w.call).Has(c.origin.EmailCreation)
	trace, err := w.earlier(c) // first, because a repeated request may have destroyed its email
	if trace == "" && err == nil {
		trace, err = w.submit(c)
	} else if err == nil {
		err = w.Store.NoteRepeat(w.ctx, trace)
	}
	if err != nil {
		return nil, err
	}
	w.rescheduling.submitted[c.emailID] = true
	w.changes++
	w.emails[idPrefix+trace] = c.emailID // not that of the record: a repeated request may have created another
	return w.written(idPrefix + trace)
}

// promptRetry is the time within which the same request with an unnamed email is taken for a retry. It
// ends before a job that runs every minute sends its next message.
const promptRetry = 45 * time.Second

// earlier returns the submission that the same request has made before, or "". It fails if the request
// may as well be meant as a second message.
func (w *setter) earlier(c creation) (trace string, _ error) {
	trace, err := w.Store.Earlier(w.ctx, record{Submitter: w.call.Account, Origin: &c.origin},
		submissions.Guard{NoRetry: true})
	if trace == "" || !c.origin.Unnamed {
		return trace, err
	}
	found, err := w.Store.Get(w.ctx, w.call.Account, trace)
	if len(found) == 0 || err != nil {
		return "", err
	}
	wanted := cmp.Or(c.envelope, &mail.Envelope{}).SendAt(w.Now())
	if wanted.Sub(sendAt(found[0])) > promptRetry {
		return "", &jmap.Error{Type: "alreadyExists", Extra: jmap.Record{"existingId": idPrefix + trace},
			Description: "the same request has already submitted this message; to send another, give it a new messageId"}
	}
	return trace, nil
}

func (w *setter) submit(c creation) (trace string, _ error) {
	identities, err := w.user.Identities(w.ctx)
	if err != nil {
		return "", err
	}
	n := slices.IndexFunc(identities, func(i mail.Identity) bool { return i.ID() == w.call.ID(c.identityID) })
	if n < 0 {
		return "", jmap.InvalidProperties("there is no such identity", "identityId")
	}
	m, err := w.user.OpenEmail(w.ctx, w.call.Account, objectid.ParseEmail(c.emailID))
	if errors.Is(err, mail.ErrNoMessage) {
		return "", jmap.InvalidProperties("there is no such email", "emailId")
	} else if err != nil {
		return "", err
	}
	defer m.Close()
	if c.envelope == nil {
		if c.envelope, err = envelopeOf(m, identities[n].Address); err != nil {
			return "", err
		}
	}
	c.origin.MessageID = cmp.Or(msgid.Find(m.ParseEnvelope().MessageID)...)
	w.cancelAhead()
	if !w.rescheduling.submitted[c.emailID] { // otherwise this request has made the replacement itself
		c.origin.Replaces = w.rescheduling.canceledAt
	}
	return w.send(m, mail.Sending{Identity: identities[n].Address, Envelope: *c.envelope, Origin: &c.origin, Guard: w.guard})
}

func (w *setter) send(m *mail.Content, how mail.Sending) (trace string, _ error) {
	if w.rescheduling.notCanceled.reaches(how.Envelope) {
		return "", errNotCanceled
	}
	if err := memory.Reserve(w.ctx, 2*m.Body.Size()); err != nil { // repairing long lines reads it all
		return "", err
	}
	// An email that the request has created is new, even if a destroyed one had the same content.
	how.Guard.NoRetry = how.Origin.EmailCreation != ""
	trace, err := w.user.Send(w.ctx, m, how)
	if how.Origin.Replaces != 0 && storage.KindOf(err) == storage.KindExists {
		return "", errRescheduled
	}
	if err != nil {
		return "", w.setError(err, &how.Envelope)
	}
	return trace, nil
}

// envelopeOf generates an envelope. Its sender is always the identity's address, because an identity
// allows no other.
func envelopeOf(m *mail.Content, identity string) (*mail.Envelope, error) {
	header, err := m.Header()
	switch {
	case err != nil:
		return nil, err
	case int64(len(header)) < m.Root.BodyOffset:
		return nil, invalidEmail("the header is too large", "headers")
	case len(m.ParseEnvelope().Sender) > 1:
		return nil, invalidEmail("the message needs exactly one sender", "from", "sender")
	}
	e, seen := &mail.Envelope{From: mail.EnvelopeAddress{Address: identity}}, map[string]bool{}
	for _, field := range []string{"To", "Cc", "Bcc"} {
		list, err := parseRecipients(strings.Join(message.AllHeaders(header, field), ", "))
		if err != nil {
			return nil, err
		}
		for _, address := range list {
			if key := strings.ToLower(address); !seen[key] {
				seen[key], e.To = true, append(e.To, mail.EnvelopeAddress{Address: address})
			}
		}
	}
	return e, nil
}

// parseRecipients returns the addresses that Email/get shows for a field. That parser skips what it
// cannot read, so the field is refused unless the webmail's stricter one agrees.
func parseRecipients(field string) (list []string, _ error) {
	for _, a := range message.ParseAddressList(field) {
		if a.Kind == message.Mailbox {
			list = append(list, email.AddrSpec(a))
		}
	}
	strict, err := recipient.Parse(field)
	if invalid, ok := errors.AsType[*recipient.Error](err); ok && slices.Contains(list, invalid.Text) {
		return list, nil // submission reports it together with the other invalid ones
	}
	if err != nil || len(strict) != len(list) {
		return nil, &jmap.Error{Type: "invalidRecipients", Extra: jmap.Record{"invalidRecipients": []string{field}},
			Description: "an address field is malformed; correct it or give an envelope"}
	}
	return list, nil
}

func invalidEmail(description string, properties ...string) error {
	return &jmap.Error{Type: "invalidEmail", Description: description, Extra: jmap.Record{"properties": properties}}
}

// setError converts an error of [mail.User.Send] (RFC 8621 section 7.5).
func (s *Service) setError(err error, envelope *mail.Envelope) error {
	e := &jmap.Error{Description: err.Error()}
	recipients, _ := errors.AsType[*mail.RecipientsError](err)
	parameter, _ := errors.AsType[*mail.ParameterError](err)
	switch refusal, _ := errors.AsType[*submit.Error](err); {
	case errors.Is(err, submissions.ErrStateMismatch):
		return jmap.ErrStateMismatch
	case errors.Is(err, mail.ErrNoRecipients):
		e.Type = "noRecipients"
	case errors.Is(err, mail.ErrTooManyRecipients):
		e.Type, e.Extra = "tooManyRecipients", jmap.Record{"maxRecipients": mail.MaxRecipients}
	case recipients != nil:
		e.Type, e.Extra = "invalidRecipients", jmap.Record{"invalidRecipients": recipients.Addresses}
	case parameter != nil, refusal == submit.ErrSenderSyntax:
		return jmap.InvalidProperties(e.Description, "envelope")
	case refusal == nil:
		return err
	case refusal.Sender != "" && strings.EqualFold(refusal.Sender, envelope.From.Address):
		e.Type = "forbiddenMailFrom"
	case refusal.Sender != "":
		e.Type = "forbiddenFrom"
	case refusal.Status() == submit.ErrTooLarge.Status():
		e.Type, e.Extra = "tooLarge", jmap.Record{"maxSize": s.MaxSize()}
	case refusal.Enhanced[1] == 7: // policy, such as an hourly limit
		e.Type = "forbiddenToSend"
	case refusal.Temporary():
		e.Type = "serverUnavailable"
	default:
		e.Type = "invalidEmail"
	}
	return e
}
