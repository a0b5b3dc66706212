package sites

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"trivet/hosting"
	"trivet/hosting/rules"
	"trivet/internal/feature/sqlmail"
	"trivet/internal/mail/held"
	"trivet/internal/mail/route"
	"trivet/internal/mail/submit"
	"trivet/node/control"
	"trivet/node/outbound"
	"trivet/smtp"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/message"
	"trivet/storage/queue"
)

// formMail is a submission's mail and its spam verdicts.
type formMail struct {
	text     []byte
	domain   string
	route    route.Route
	accounts []storage.Account
	remote   []storage.OutboundRecipient
	verdicts []spam.Verdict
	junk     bool // junk for every recipient
	trail    storage.Trail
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

// judge runs the spam filter on the mail of a form, even if it has no recipient.
func (s *forms) judge(
	ctx context.Context, f sqlmail.Form, trace string, text []byte,
) (*formMail, error) {
	to, err := s.recipients(ctx, &rules.Form{Path: f.Path, Mail: f.Mail}, f.Trusted)
	if err != nil {
		return nil, err
	}
	accounts, remote := to.Destinations()
	m := &formMail{text: text, domain: domainOf(f), route: to.Route,
		accounts: accounts, remote: reportedToPostmaster(remote),
		trail: storage.Trail{ID: trace, Node: s.ID(), Remote: f.Client,
			Via: "form " + f.Host + f.Path}}
	if text == nil {
		return nil, fmt.Errorf("the form %s has the invalid mail address %q", f.Path, f.Mail)
	}
	if m.verdicts, err = s.verdicts(ctx, m); err != nil {
		return nil, err
	}
	mildest := spam.Reject
	for _, verdict := range m.verdicts {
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
func (s *forms) verdicts(ctx context.Context, m *formMail) ([]spam.Verdict, error) {
	structure, err := message.ScanParts(bytes.NewReader(m.text))
	if err != nil {
		return nil, err
	}
	header := m.text[:structure.HeaderSize]
	asked := &spam.Message{Header: header, Structure: structure, Raw: bytes.NewReader(m.text),
		ID: m.trail.ID, Received: s.Now(), Trial: true, Recipients: submit.Forwarders(m.route, m.remote)}
	for _, a := range m.accounts {
		to := spam.Recipient{Account: a.ID, Address: a.Address}
		if !slices.Contains(asked.Recipients, to) {
			asked.Recipients = append(asked.Recipients, to)
		}
	}

	if len(asked.Recipients) == 0 {
		asked.Recipients = append(asked.Recipients, spam.Recipient{})
	}
	return s.spam.Filter.Judge(ctx, asked), nil
}

// deliver delivers the mail, at most once per key.
func (s *forms) deliver(ctx context.Context, m *formMail, key string) error {
	all, err := s.deliveries(ctx, m, key)
	for _, d := range all {
		_, err = s.Store.Deliver(ctx, d)
		d.Content.Close()
	}
	return err
}

// deliveries returns the delivery of the mail, if anybody gets it. Junk is filed as junk and is held
// for remote recipients.
func (s *forms) deliveries(ctx context.Context, m *formMail, key string) (_ []storage.Delivery, err error) {
	d := storage.Delivery{Transaction: sha256.Sum256([]byte("form " + key)), Received: s.Now(), Route: m.route,
		Trail: &m.trail, Verdicts: smtp.KeptVerdicts(m.verdicts), Overflow: &queue.Overflow{}}
	for _, a := range m.accounts {
		d.Recipients = append(d.Recipients, a.ID)
	}

	signature := ""
	if isHeld := m.hold(); len(m.remote) > 0 && (!isHeld || s.Store.Level() >= held.Level) {
		d.Outbound = &storage.Outbound{Recipients: m.remote}
		d.Trail.For = m.route[0].Address
		if isHeld { // it stays out of inbox tables too
			d.Verdicts = append(d.Verdicts, storage.SpamVerdict{Junk: true})
		}
		signature, err = s.outbound.Sign(ctx, m.domain, m.text)
	}
	if err != nil || d.Recipients == nil && d.Outbound == nil {
		return nil, err
	}
	text := io.MultiReader(strings.NewReader(signature), bytes.NewReader(m.text))
	if d.Content, err = s.Store.Prepare(ctx, text); err != nil {
		return nil, err
	}
	return []storage.Delivery{d}, nil
}

// hold applies the verdicts to the remote recipients, and reports whether any is held. A form's junk is held
// whatever the settings say.
func (m *formMail) hold() bool {
	for i := range m.verdicts {
		m.verdicts[i].HoldJunk = true
	}

	submit.Verdicts(m.verdicts).Hold(m.remote, m.route, len(m.accounts) > 0)
	return slices.ContainsFunc(m.remote, func(r storage.OutboundRecipient) bool { return r.Hold.For != "" })
}

// reportedToPostmaster returns outbound recipients whose failures go to a keeper or the postmaster,
// since the mail has no sender to notify.
func reportedToPostmaster(addresses []string) (all []storage.OutboundRecipient) {
	for _, address := range addresses {
		all = append(all, storage.OutboundRecipient{Address: address, Notify: storage.NotifyNever | queue.NotifyPostmaster})
	}
	return all
}
