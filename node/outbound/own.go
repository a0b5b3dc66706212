package outbound

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/notice"
	"trivet/internal/mail/submit"
	"trivet/internal/node/entrance"
	"trivet/node/journal"
	"trivet/spf/dkim"
	"trivet/storage"
	"trivet/web"
)

// ReportingDomain returns the domain from which reports are sent: this host's own domain, else the
// first hosted domain with a DKIM key, because receivers distrust unsigned reports.
func (s *Sender) ReportingDomain(ctx context.Context) (string, error) {
	keys, err := s.signersOf(ctx, s.Hostname())
	if err != nil {
		return "", err
	}
	return keys[0].Domain, nil
}

var errNoSigner = errors.New("no hosted domain has a DKIM key to sign reports with")

// signersOf returns the DKIM keys for name: those of the hosted domain that contains it, else those
// of this host's domain, else those of the first domain that has any. Without an error, it returns
// at least one key.
func (s *Sender) signersOf(ctx context.Context, name string) ([]dkim.PrivateKey, error) {
	domains, err := s.Store.Domains(ctx)
	if err != nil {
		return nil, err
	}
	var wanted []string
	for _, below := range [...]string{name, s.Hostname()} {
		for ; strings.Contains(below, "."); _, below, _ = strings.Cut(below, ".") {
			wanted = append(wanted, below)
		}
	}
	for _, d := range domains {
		wanted = append(wanted, d.Name)
	}
	for _, domain := range wanted {
		if !slices.ContainsFunc(domains, func(d storage.Domain) bool { return d.Name == domain }) {
			continue
		}
		known, err := s.Store.DKIMKeys(ctx, domain)
		if err != nil {
			return nil, err
		}
		if keys := submit.SigningKeys(known); len(keys) > 0 {
			return keys, nil
		}
	}
	return nil, errNoSigner
}

// Sign returns the DKIM-Signature fields for a message that this server generated, or modified
// after its author signed it.
func (s *Sender) Sign(ctx context.Context, domain string, message []byte) (string, error) {
	keys, err := s.signersOf(ctx, domain)
	if err != nil {
		return "", err
	}
	signer, err := dkim.NewSigner(keys, 0)
	if err != nil {
		return "", err
	}
	if _, err := signer.Write(message); err != nil {
		return "", err
	}
	return signer.Fields(s.Now())
}

// QueueOwn delivers or queues a message that this server generated. It returns KindNotFound if to
// is a local address without recipients.
func (s *Sender) QueueOwn(ctx context.Context, id [sha256.Size]byte, to, text string) error {
	return entrance.New(s.Replica).SendOwn(ctx, submit.Own{Kind: submit.Notice, ID: id, To: to, Text: strings.NewReader(text),
		Trail: storage.Trail{Via: "notice"}})
}

// Reader returns a visit that translates the texts of the web pages into an account's language.
func (s *Sender) Reader(ctx context.Context, account int64) *web.Visit {
	return &web.Visit{Language: notice.Language(ctx, s.Store, account)}
}

// Notify mails a notice to a user. A retry for the same occasion makes no second message.
func (s *Sender) Notify(ctx context.Context, occasion, to, subject, text string) error {
	id := sha256.Sum256([]byte(occasion))
	raw, err := notice.Compose(id, s.Now(), to, subject, compose.Text(text)).Bytes()
	if err != nil {
		return err
	}
	signatures, err := s.SignOrNot(ctx, DomainPart(to), raw)
	if err != nil {
		return err
	}
	return s.QueueOwn(ctx, id, to, signatures+string(raw))
}

// QueueText queues a text from the postmaster of a hosted domain. It may have a login link: no rule forwards
// it, and if it fails, an administrator gets a report without the text.
func (s *Sender) QueueText(ctx context.Context, domain, to, subject, text string) error {
	id := submit.NewID() + "@" + domain
	message, err := s.signedNotice(ctx, "postmaster@"+domain, to, subject, text, id)
	if err != nil {
		return err
	}

	sender, err := s.administratorFor(ctx, domain)
	if err != nil {
		return err
	}
	return entrance.New(s.Replica).SendOwn(ctx, submit.Own{Kind: submit.LoginLink, ID: sha256.Sum256([]byte(id)), To: to,
		Text: strings.NewReader(message), Trail: storage.Trail{Sender: sender, Via: "invitation"}})
}

// administratorFor returns the address of the account that makes a change, or else of an administrator,
// preferably in a domain. Without any, it returns that of the domain's postmaster.
func (s *Sender) administratorFor(ctx context.Context, domain string) (string, error) {
	if actor, err := s.Store.AccountByAddress(ctx, journal.Actor(ctx)); err == nil && !actor.Service {
		return actor.Address, nil
	}

	all, err := s.Store.People.Administrators(ctx)
	if err != nil {
		return "", err
	}
	if i := slices.IndexFunc(all, func(address string) bool { return DomainPart(address) == domain }); i >= 0 {
		return all[i], nil
	}
	return cmp.Or(cmp.Or(all...), "postmaster@"+domain), nil
}

// SendUrgent sends a text message from this server. Remote recipients are contacted directly,
// because the queue needs a quorum and disk space. After an error the caller retries with the same
// id.
func (s *Sender) SendUrgent(ctx context.Context, id, to, subject, text string) error {
	domain, err := s.ReportingDomain(ctx)
	if err != nil {
		domain = s.Hostname()
	}
	from, sum := "postmaster@"+domain, sha256.Sum256([]byte(id+" "+to))
	message, err := s.signedNotice(ctx, from, to, subject, text, fmt.Sprintf("%x@%s", sum[:16], domain))
	if err != nil {
		return err
	}
	switch resolved, err := s.Store.Resolve(ctx, to); {
	case err != nil:
		return err
	case resolved.Full(int64(len(message))): // a message waiting for quota would count as sent
		return fmt.Errorf("the mailbox of %s is full", to)
	case resolved.Local:
		return s.QueueOwn(ctx, sum, to, message)
	case s.Queue() == nil:
		return errors.New("the node is starting")
	}
	return s.Queue().SendNow(ctx, from, to, message)
}

// signedNotice composes an automatic text message, signed for the domain of from if there is a key.
func (s *Sender) signedNotice(ctx context.Context, from, to, subject, text, id string) (string, error) {
	m := textMessage(from, to, subject, text, id, s.Now())
	m.AutoSubmitted = "auto-generated"
	raw, err := m.Bytes()
	if err != nil {
		return "", err
	}
	signatures, err := s.SignOrNot(ctx, DomainPart(from), raw)
	return signatures + string(raw), err
}

func textMessage(from, to, subject, text, id string, now time.Time) *compose.Message {
	return &compose.Message{From: compose.Addresses(from)[0], To: compose.Addresses(to),
		Subject: subject, Date: now, ID: "<" + id + ">", Body: compose.Text(text)}
}

// DomainPart returns the part of an address after the last @.
func DomainPart(address string) string { return textutil.DomainOf(address) }

// SignOrNot is like Sign, but returns no fields and no error if no domain has a key: an unsigned
// report is better than none.
func (s *Sender) SignOrNot(ctx context.Context, domain string, message []byte) (string, error) {
	fields, err := s.Sign(ctx, domain, message)
	if errors.Is(err, errNoSigner) {
		return "", nil
	}
	return fields, err
}
