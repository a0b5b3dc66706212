package sites

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"trivet/hosting"
	"trivet/hosting/rules"
	"trivet/internal/feature/sqlmail"
	"trivet/internal/mail/submit"
	"trivet/node/control"
	"trivet/node/outbound"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/message"
)

// formMail is a submission's mail and its spam verdicts.
type formMail struct {
	submit.Own
	junk bool // for every recipient
}

// recipients resolves a form's mail address. It must be local, so that a site cannot relay mail; an
// alias may still forward elsewhere.
func (s *forms) recipients(
	ctx context.Context, f *rules.Form, trusted bool,
) (to storage.Recipient, err error) {
	if f.Mail == "" {
		return to, nil
	}
	op := fmt.Sprintf("form %s: mail to %.100q", f.Path, f.Mail)
	if to, err = s.Store.Resolve(ctx, f.Mail); err != nil {
		return to, err
	}
	if !to.Local || !to.Known() || strings.ContainsAny(f.Mail, " \r\n") {
		return to, control.Invalid(op, "name an account, alias or group of this server")
	}

	var closed []string
	for _, g := range to.Groups {
		if !trusted && g.Senders != storage.SendersAnyone {
			if to.Route.Find(g.Address).Behind == "" { // a user's forward must not stop the form
				return to, control.Invalid(op, "the group does not accept mail from everyone")
			}
			closed = append(closed, g.Address)
		}
	}

	if closed == nil {
		return to, nil
	}
	return s.Store.ResolveAvoiding(ctx, to.Route[0].Address, closed)
}

// domainOf returns the domain that a form's mail is from.
func domainOf(f sqlmail.Form) string {
	return strings.ToLower(cmp.Or(outbound.DomainPart(f.Mail), f.Host))
}

// destination returns who gets a form's mail, and at which address. If its recipient is gone or refuses it
// since the deployment, that is the postmaster, or else an administrator.
func (s *forms) destination(ctx context.Context, f sqlmail.Form) (address string, to storage.Recipient, _ error) {
	administrators, err := s.Store.People.Administrators(ctx)
	if err != nil {
		return "", to, err
	}

	for i, address := range append([]string{f.Mail, "postmaster@" + domainOf(f)}, administrators...) {
		to, err = s.recipients(ctx, &rules.Form{Path: f.Path, Mail: address}, f.Trusted || i > 0)
		if err != nil && storage.KindOf(err) != storage.KindInvalid {
			return "", to, err
		}
		if accounts, remote := to.Destinations(); err == nil && (address == "" || len(accounts)+len(remote) > 0) {
			return address, to, nil
		}
	}
	return "", to, control.Invalid("form "+f.Path, "neither %.100q nor the postmaster gets mail; see 'trivet doctor'", f.Mail)
}

// judge runs the spam filter on the mail of a form, even if it has no recipient.
func (s *forms) judge(
	ctx context.Context, f sqlmail.Form, trace string, text []byte,
) (*formMail, error) {
	address, to, err := s.destination(ctx, f)
	if err != nil {
		return nil, err
	}
	if text == nil {
		return nil, fmt.Errorf("the form %s has the invalid mail address %q", f.Path, f.Mail)
	}

	m := &formMail{Own: submit.Own{Kind: submit.Form, To: address, Target: &to, Text: bytes.NewReader(text), Domain: domainOf(f),
		Trail: storage.Trail{ID: trace, Remote: f.Client, Via: "form " + f.Host + f.Path}}}
	if m.Verdicts, err = s.verdicts(ctx, to, trace, text); err != nil {
		return nil, err
	}

	mildest := spam.Reject
	for _, verdict := range m.Verdicts {
		mildest = min(mildest, verdict.Action)
	}
	m.junk = mildest == spam.Junk
	switch mildest {
	case spam.Reject:
		return nil, hosting.ErrSpam
	case spam.Defer:
		return nil, errors.New("the spam filter has deferred a form")
	}
	return m, nil
}

// verdicts runs the spam filter on content alone: visitors' addresses are on dial-up block lists,
// and a visitor cannot answer greylisting or a challenge. No author is given, so one spammer cannot
// spoil a shared reputation.
func (s *forms) verdicts(ctx context.Context, to storage.Recipient, trace string, text []byte) ([]spam.Verdict, error) {
	structure, err := message.ScanParts(bytes.NewReader(text))
	if err != nil {
		return nil, err
	}

	asked := &spam.Message{Header: text[:structure.HeaderSize], Structure: structure, Raw: bytes.NewReader(text),
		ID: trace, Received: s.Now(), Trial: true, Recipients: submit.Judged(to)}
	if len(asked.Recipients) == 0 {
		asked.Recipients = append(asked.Recipients, spam.Recipient{})
	}
	return s.spam.Filter.Judge(ctx, asked), nil
}

// once returns the mail with an ID by which it is delivered at most once per key.
func (m *formMail) once(key string) submit.Own {
	m.ID = sha256.Sum256([]byte("form " + key))
	return m.Own
}
