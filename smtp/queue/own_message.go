package queue

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/mail"
	"slices"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/compose"
	"trivet/storage"
	storedqueue "trivet/storage/queue"
)

// ownMessage is a report that this server sends.
type ownMessage struct {
	compose.Message
	toPostmaster bool // the message goes to the postmaster instead of the sender
	utf8         bool // the addresses need SMTPUTF8 (RFC 6531)
	noTLS        bool // send regardless of TLS policies
}

// newMessage returns a report without a body.
func (rp *reporter) newMessage(from, to, subject, autoSubmitted string) *ownMessage {
	return &ownMessage{Message: compose.Message{
		From: mail.Address{Name: "Mail Delivery System", Address: from}, To: compose.Addresses(to),
		Subject: subject, Date: rp.cfg.Now(), ID: compose.NewID(rp.cfg.Hostname),
		AutoSubmitted: autoSubmitted,
	}}
}

// deliver stores or queues a generated message. id makes retries idempotent, and about describes
// the report's subject in its trace.
func (rp *reporter) deliver(ctx context.Context, m *ownMessage, to, about string, id [32]byte,
	reports []storage.QueueReport) error {
	raw, err := rp.signed(ctx, m)
	if err != nil {
		return err
	}

	accounts, elsewhere, err := rp.readers(ctx, to)
	if err != nil {
		return err
	}

	resolved, err := rp.cfg.Store.Resolve(ctx, to)
	if err != nil {
		return err
	}

	d := storage.Delivery{Transaction: id, Received: m.Date, Reports: reports,
		Route:    resolved.Route,
		Trail:    &storage.Trail{ID: fmt.Sprintf("%x", id[:10]), Node: rp.cfg.Node, Via: storedqueue.ViaReport, Verdict: about},
		Overflow: &storedqueue.Overflow{Always: true, Silent: m.toPostmaster}}
	if m.toPostmaster {
		d.Trail.Via = storedqueue.ViaPostmasterReport
	}

	d.Outbound = &storage.Outbound{UTF8: m.utf8, TLSNo: m.noTLS, EightBit: !textutil.IsASCII(string(raw))}
	addReaders(&d, accounts, elsewhere)
	return rp.store(ctx, d, bytes.NewReader(raw))
}

// signed returns the text of a generated message.
func (rp *reporter) signed(ctx context.Context, m *ownMessage) ([]byte, error) {
	raw, err := m.Bytes()
	if err != nil || rp.cfg.Sign == nil {
		return raw, err
	}

	fields, err := rp.cfg.Sign(ctx, rp.cfg.Hostname, raw)
	return append([]byte(fields), raw...), err
}

// addReaders adds recipients to the delivery of a report, which causes no further one (RFC 3461 section 6.1).
func addReaders(d *storage.Delivery, accounts []storage.Account, elsewhere []string) {
	for _, a := range accounts {
		d.Recipients = append(d.Recipients, a.ID)
	}
	for _, address := range elsewhere {
		d.Outbound.Recipients = append(d.Outbound.Recipients, storage.OutboundRecipient{Address: address, Notify: storage.NotifyNever})
	}
}

// readers returns the local accounts and remote addresses that receive a report sent to address.
// For a group, these are its owners, or else the account that forwards to it.
func (rp *reporter) readers(ctx context.Context,
	address string) (accounts []storage.Account, elsewhere []string, err error) {
	to, err := rp.cfg.Store.Resolve(ctx, address)
	switch {
	case err != nil:
		return nil, nil, err
	case !to.Local:
		return nil, []string{address}, nil
	}

	accounts, elsewhere = slices.Clone(to.Accounts), slices.Clone(to.Remote) // the store's cache shares these slices
	for _, g := range to.Groups {
		if forwarder := to.Route.Find(to.Route.Find(g.Address).Behind); forwarder.Account != 0 {
			accounts = append(accounts, storage.Account{ID: forwarder.Account})
			continue
		}

		owner, err := rp.cfg.Store.Resolve(ctx, g.Owner)
		if err != nil {
			return nil, nil, err
		}

		if !owner.Local {
			elsewhere = append(elsewhere, g.Owner)
		}

		mailboxes, remote := owner.Destinations()
		accounts = append(accounts, mailboxes...)
		elsewhere = append(elsewhere, remote...)
	}

	if len(accounts) == 0 && len(elsewhere) == 0 {
		err = errNobody
	}

	slices.SortFunc(accounts, func(a, b storage.Account) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(accounts, func(a, b storage.Account) bool { return a.ID == b.ID }), elsewhere, err
}
