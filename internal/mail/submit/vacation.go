package submit

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"net/mail"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/textutil"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/envelope"
	"trivet/internal/mail/sendas"
	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/spf"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/message"
)

// sendAutoReplies sends the automatic replies (RFC 3834) of recipients who have one enabled. The
// message itself is already delivered, so a failure is only logged.
func (t *Transaction) sendAutoReplies(ctx context.Context, m *Message) {
	a := m.authentication()
	// A reply to a forged sender would reach somebody who never wrote.
	if t.sender.Path.IsNull() || a.DMARC.Result == dmarc.Fail || a.SPF == spf.Fail || t.standing(m) == forgedSender {
		return
	}

	done := map[int64]bool{}
	reply := func(account int64, send func(*autoReply) error) {
		if done[account] || t.hides(account) { // the text of a reply usually names its author
			return
		}

		done[account] = true
		err := send(&autoReply{service: t.service, id: t.responseID("vacation"), account: account,
			to: t.sender.Path, original: m})
		if err != nil {
			t.service.cfg.Logger.Warn("automatic reply not sent", "id", t.id, "error", err)
		}
	}

	for _, response := range m.responses { // a script's answer replaces the account's reply
		if response.Verb == sieve.Vacation {
			reply(response.account, func(r *autoReply) error { return r.sendForScript(ctx, response) })
		}
	}

	for _, r := range t.sortedRecipients() {
		for _, account := range r.Target.Away {
			if !m.rejects(account, r.Path) && m.isWantedBy(account, r.Target.Route) {
				reply(account, func(a *autoReply) error { return a.sendForAccount(ctx, r.Path.String()) })
			}
		}
	}
}

// autoReply is the automatic reply of one account to one message.
type autoReply struct {
	service  *Service
	id       string // for the trace and the Message-ID
	account  int64
	to       envelope.Path
	original *Message

	from      mail.Address
	subject   string
	body      compose.Part
	addresses []string // count as the account's own
	shared    bool     // so do the addresses that it shares with others
}

// sendForAccount sends the reply of the account's settings, unless the sender has had it recently.
func (r *autoReply) sendForAccount(ctx context.Context, written string) error {
	store := r.service.cfg.Store
	now := r.original.received
	v, err := store.Vacation(ctx, r.account)
	if err != nil || !v.Active(now) {
		return err
	}

	sender := canonicalAddress(r.to)
	if had, err := store.Answered(ctx, r.account, sender, now.Add(-v.Every)); err != nil || had {
		return err
	}
	if err := r.chooseAuthor(ctx, "", written); err != nil {
		return err
	}

	r.subject = v.Subject
	r.body = compose.Text(v.Text)
	if v.HTML != "" {
		r.body = compose.Alternative(r.body, compose.HTML(v.HTML))
	}
	return r.send(ctx, Own{Answer: &storage.VacationAnswer{Account: r.account, Sender: sender}})
}

// sendForScript sends the reply of a vacation action, unless the sender has had it recently.
func (r *autoReply) sendForScript(ctx context.Context, a response) (err error) {
	mark := scripts.Mark{Account: r.account, Lifetime: a.Mail.Interval, Exclusive: true,
		Key: sieve.Digest("vacation", a.Mail.Handle, canonicalAddress(r.to))}
	if _, had, err := r.service.cfg.Scripts.Marked(ctx, r.account, mark.Key); err != nil || had {
		return err
	}

	r.shared = a.Mail.AnswersShared
	if err := r.chooseAuthor(ctx, a.Mail.From, a.to); err != nil {
		return err
	}

	r.subject = a.Mail.Subject
	r.addresses = a.Mail.Addresses
	r.body = compose.Text(a.Text)
	if a.Mail.MIME {
		if r.body, err = mimePart(a.Text); err != nil {
			return err
		}
	}
	return r.send(ctx, Own{Marks: []scripts.Mark{mark}})
}

// chooseAuthor sets the From of the reply to the wanted one, or else to an address that the sender has
// used, beginning with an envelope recipient. So a reply does not reveal who is behind an alias.
func (r *autoReply) chooseAuthor(ctx context.Context, wanted, written string) error {
	used := append([]string{strings.ToLower(written)}, summarize(r.original.header).recipients...)
	personal, err := r.firstPersonal(ctx, used)
	if err != nil {
		return err
	}

	_, r.from, err = r.service.author(ctx, r.account, wanted, personal)
	return err
}

// firstPersonal returns the first address that is the account's alone, or "". One person's reply must
// not speak for a team, unless r.shared is set.
func (r *autoReply) firstPersonal(ctx context.Context, addresses []string) (string, error) {
	for _, address := range addresses {
		to, err := r.service.cfg.Store.Resolve(ctx, address)
		if err != nil && storage.KindOf(err) != storage.KindInvalid {
			return "", err
		}
		if sendas.IsPersonal(to, r.account) || r.shared && slices.Contains(to.Owners, r.account) {
			return address, nil
		}
	}
	return "", nil
}

// mimePart returns a part that a script has written out, in a form that any server accepts. Only its
// Content fields stay, since they end up in the header of a signed message.
func mimePart(text string) (compose.Part, error) {
	raw, err := io.ReadAll(withValidLines([]byte(text)))
	if err != nil {
		return compose.Part{}, err
	}

	raw, err = message.ToSevenBit(message.WithoutFields(raw, func(f message.Field) bool {
		return !strings.HasPrefix(strings.ToLower(string(f.Name)), "content-")
	}))
	if err != nil {
		return compose.Part{}, err
	}

	raw, err = message.ShortenLines(raw)
	return compose.Stored(io.NewSectionReader(bytes.NewReader(raw), 0, int64(len(raw)))), err
}

// isAllowed reports whether RFC 3834 section 2 allows the reply.
func (r *autoReply) isAllowed(ctx context.Context, original headerSummary) (bool, error) {
	if original.automatic || isAutomatedSender(r.to.Local) || equalsAny(r.to.String(), r.addresses...) {
		return false, nil
	}
	// An account that the header does not name got the message through a list or as a blind copy.
	if slices.ContainsFunc(original.recipients, func(a string) bool { return equalsAny(a, r.addresses...) }) {
		return true, nil
	}

	personal, err := r.firstPersonal(ctx, original.recipients)
	return personal != "", err
}

// send delivers the reply, if it is allowed. o says how the store remembers it.
func (r *autoReply) send(ctx context.Context, o Own) error {
	original := summarize(r.original.header)
	if allowed, err := r.isAllowed(ctx, original); err != nil || !allowed {
		return err
	}

	to, err := r.service.replyTo(ctx, r.to, r.original.submitter)
	if err != nil || !to.Known() || slices.Contains(accountIDs(to.Accounts), r.account) {
		return err // the sender has no mailbox, or the account wrote to itself
	}

	reply, err := r.service.signed(ctx, r.compose(original))
	if err != nil {
		return err
	}

	o.Kind = AutomaticReply
	o.ID = deriveID(r.original.id, "vacation "+strconv.FormatInt(r.account, 10))
	o.Text = bytes.NewReader(reply)
	o.To, o.Target = r.to.String(), &to
	o.UTF8 = !textutil.IsASCII(r.to.Local)
	o.Trail.ID = r.id

	if err = r.service.SendOwn(ctx, o); err != nil && storage.KindOf(err) == storage.KindExists {
		return nil // another node has just replied to this sender
	}
	return err
}

// compose returns the reply (RFC 3834 section 3).
func (r *autoReply) compose(original headerSummary) *compose.Message {
	return &compose.Message{
		From:          r.from,
		To:            compose.Addresses(r.to.String()),
		Subject:       shortSubject(cmp.Or(r.subject, "Auto: "+original.subject)),
		Date:          r.original.received,
		ID:            "<" + r.id + "@" + r.service.cfg.Hostname + ">",
		InReplyTo:     original.id,
		References:    original.id,
		AutoSubmitted: "auto-replied (vacation)",
		Fields:        []compose.Field{{Name: "X-Auto-Response-Suppress", Value: "All"}},
		Body:          r.body,
	}
}

// maxReplySubject limits the subject of an automatic message, in bytes.
const maxReplySubject = 500

func shortSubject(s string) string { return strings.ToValidUTF8(s[:min(len(s), maxReplySubject)], "") }

// replyTo returns who gets a reply to the sender of a message, which may be nobody. No group does: a user who
// has sent as a group gets the reply in its place.
func (s *Service) replyTo(ctx context.Context, sender envelope.Path, user int64) (storage.Recipient, error) {
	to, err := s.cfg.Store.Resolve(ctx, sender.String())
	if storage.KindOf(err) == storage.KindInvalid {
		return storage.Recipient{}, nil
	}

	if user != 0 && len(to.Groups) > 0 && len(to.Accounts)+len(to.Remote) == 0 {
		return storage.Recipient{Accounts: []storage.Account{{ID: user}}}, nil
	}
	if !to.Local {
		to.Remote = []string{sender.String()}
	}

	to.Groups = nil
	return to, err
}

// signed writes a generated message, with the signatures of its author's domain.
func (s *Service) signed(ctx context.Context, m *compose.Message) ([]byte, error) {
	text, err := m.Bytes()
	if err != nil {
		return nil, err
	}

	signatures, err := s.signer.sign(ctx, []string{textutil.DomainOf(m.From.Address)},
		bytes.NewReader(text), m.Date)
	return append([]byte(signatures), text...), err
}

// headerSummary holds the fields that decide whether and how a message is answered.
type headerSummary struct {
	autoSubmitted bool
	automatic     bool   // generated by a program, or sent by a mailing list
	id            string // the Message-ID, if it is well-formed
	subject       string
	recipients    []string // from To and Cc, at most maxSummaryRecipients
}

const maxSummaryRecipients = 100

// messageIDSyntax matches printable ASCII in angle brackets.
var messageIDSyntax = lazyregexp.New(`^<[!-~]{0,247}>$`)

func summarize(header []byte) (s headerSummary) {
	for f := range message.Fields(header) {
		switch {
		case f.Is("Auto-Submitted"): // RFC 3834 section 5
			value, _, _ := strings.Cut(f.Value(), ";")
			s.autoSubmitted = s.autoSubmitted || !equalsAny(value, "no")
			s.automatic = s.automatic || s.autoSubmitted
		case f.Is("Precedence"):
			s.automatic = s.automatic || equalsAny(f.Value(), "bulk", "list", "junk", "auto_reply")
		case len(f.Name) > 5 && strings.EqualFold(string(f.Name[:5]), "List-"),
			f.Is("X-Auto-Response-Suppress") && suppressesReplies(f.Value()):
			s.automatic = true
		case f.Is("Message-ID") && messageIDSyntax.MatchString(f.Value()):
			s.id = f.Value()
		case f.Is("Subject"):
			s.subject = message.DecodeHeader(f.Value())
		case f.Is("To"), f.Is("Cc"), f.Is("Resent-To"), f.Is("Resent-Cc"):
			for _, a := range message.ParseAddressList(f.Value()) {
				if a.Host != "" && len(s.recipients) < maxSummaryRecipients {
					s.recipients = append(s.recipients, a.Addr())
				}
			}
		}
	}
	return s
}

// suppressesReplies reports whether an X-Auto-Response-Suppress declines more than delivery and read receipts.
func suppressesReplies(value string) bool {
	return slices.ContainsFunc(strings.Split(value, ","), func(kind string) bool {
		return !equalsAny(kind, "None", "DR", "RN", "NRN")
	})
}

// equalsAny reports whether value is one of the words, ignoring case and surrounding space.
func equalsAny(value string, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool {
		return strings.EqualFold(strings.TrimSpace(value), word)
	})
}

// automatedSender matches the local parts of addresses that no person reads (RFC 3834 section 2).
var automatedSender = lazyregexp.New(`(?i)^(owner-|no-?reply)|-(request|owner|bounces)$|` +
	`-bounces\+|^(mailer-daemon|postmaster|listserv|majordomo)$`)

func isAutomatedSender(local string) bool {
	return envelope.IsRewritten(local) || automatedSender.MatchString(local)
}

// canonicalAddress returns an address in the form that the store compares.
func canonicalAddress(p envelope.Path) string {
	address, err := directory.CanonicalRecipient(p.String())
	if err != nil {
		return strings.ToLower(p.String())
	}
	return address
}
