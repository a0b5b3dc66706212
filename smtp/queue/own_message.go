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
	raw, err := m.Bytes()
	if err != nil {
		return err
	}

	if rp.cfg.Sign != nil {
		fields, err := rp.cfg.Sign(ctx, rp.cfg.Hostname, raw)
		if err != nil {
			return err
		}
		raw = append([]byte(fields), raw...)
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

	for _, a := range accounts {
		d.Recipients = append(d.Recipients, a.ID)
	}

	if len(elsewhere) > 0 {
		d.Outbound = &storage.Outbound{UTF8: m.utf8, TLSNo: m.noTLS, EightBit: !textutil.IsASCII(string(raw))}
	}

	for _, address := range elsewhere {
		d.Outbound.Recipients = append(d.Outbound.Recipients, storage.OutboundRecipient{Address: address, Notify: storage.NotifyNever}) // RFC 3461 section 6.1
	}
	return rp.store(ctx, d, bytes.NewReader(raw))
}

// readers returns the local accounts and remote addresses that receive a report sent to address.
// For a group, these are its owners.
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
		owner, err := rp.cfg.Store.Resolve(ctx, g.Owner)
		if err != nil {
			return nil, nil, err
		}

		if !owner.Local {
			elsewhere = append(elsewhere, g.Owner)
		}

		accounts = append(accounts, owner.Accounts...)
		elsewhere = append(elsewhere, owner.Remote...)
		for _, owners := range owner.Groups {
			accounts = append(accounts, owners.Accounts...)
			elsewhere = append(elsewhere, owners.Remote...)
		}
	}

	if len(accounts) == 0 && len(elsewhere) == 0 {
		err = errNobody
	}

	slices.SortFunc(accounts, func(a, b storage.Account) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(accounts, func(a, b storage.Account) bool { return a.ID == b.ID }), elsewhere, err
}
