package submit

import (
	"bytes"
	"context"
	"io"
	"slices"
	"strings"

	"trivet/internal/mail/envelope"
	"trivet/storage"
	"trivet/storage/message"
)

// Fetched is a message that was fetched from a user's account at another server.
type Fetched struct {
	User User
	Host string // the other server
	Text []byte
	// Screen sets the message's Authentication and Spam.
	Screen func(context.Context, *Transaction, *Message) error
}

// PrepareFetched returns the deliveries for a fetched message: the user's copy, which fails if the
// mailbox is full, and those that the user's rules redirect. The caller stores them in one command,
// and closes their contents.
func (s *Service) PrepareFetched(ctx context.Context, f Fetched) ([]storage.Delivery, error) {
	own, _ := envelope.ParseAddress(envelope.Quote(f.User.Address))
	account := storage.Account{ID: f.User.ID, Address: f.User.Address}
	t := &Transaction{service: s, id: NewID() + "-1", source: Source{Helo: f.Host, Protocol: "IMAP"},
		recipients: []Recipient{{Path: own,
			Target: storage.Recipient{Local: true, Accounts: []storage.Account{account}}}}}

	// Nobody can be asked to send the message again, so only its size is a reason to refuse it.
	lines := LineChecker{limits: &Limits{MessageBytes: s.Policy().MessageBytes,
		HeaderBytes: s.cfg.Limits.HeaderBytes}}
	m, err := t.Read(ctx, &checkedReader{withValidLines(f.Text), &lines}, &lines)
	if err != nil {
		return nil, err
	}
	defer m.Close()

	t.sender = Sender{Path: returnPath(m.header), UTF8: true}
	m.header = message.WithoutFields(m.header, func(f message.Field) bool { return f.Is("Return-Path") })
	if err := t.Route(ctx, m); err != nil {
		return nil, err
	}
	if err := f.Screen(ctx, t, m); err != nil {
		return nil, err
	}

	recipients, err := t.redirectFetched(ctx, m, own)
	if err != nil {
		return nil, err
	}

	all, err := t.prepareCopies(ctx, m)
	if err != nil {
		return nil, err
	}

	for _, d := range all {
		d.Overflow.Always = true
	}

	all[0].Overflow = nil
	if recipients > 0 {
		all[0].Submission = &storage.Submission{Account: f.User.ID, Recipients: recipients,
			Limit: s.Policy().Hourly}
	}
	return all, nil
}

// withValidLines repairs bare CR and LF, and replaces NUL with a space.
func withValidLines(text []byte) io.Reader {
	return bytes.NewReader(withoutBare(bytes.ReplaceAll(text, []byte{0}, []byte(" "))))
}

// redirectFetched adds the copies that the user's rules redirect, and returns their number. The user
// may control the other server, so the copies count as the user's own mail, and keep their author
// only if DMARC has passed. Groups judge the author, not the user; a notice of refusal is not counted.
func (t *Transaction) redirectFetched(
	ctx context.Context, m *Message, own envelope.Path,
) (sent int64, _ error) {
	router := t.router(m)
	router.fetchedBy = own
	err := t.filter(ctx, router)

	for _, c := range m.copies {
		if c.notice == nil && c.refusal == nil && c.edit == "" && len(c.redirectors) > 0 && !strings.HasSuffix(c.key, leavingSuffix) {
			sent++
		}
	}
	return sent, err
}

// replaceUnprovenAuthor puts the fetching account into the From of a fetched message's copy, unless
// DMARC has passed or the copy already has another author. It does nothing for other mail.
func (r *router) replaceUnprovenAuthor(c *messageCopy) (err error) {
	c.fetched = !r.fetchedBy.IsNull()
	if m := r.message; c.fetched && !c.rewritten && m.provenDomain() == "" {
		c.header = HeaderVia(slices.Concat(r.missingFields(m.header), m.header), "", r.fetchedBy.Unquoted())
		c.signers = []string{r.fetchedBy.Domain}
		c.structure, err = m.scan(c.header)
	}
	return err
}
