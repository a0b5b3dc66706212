package queue

import (
	"bytes"
	"context"
	"net/mail"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/submit"
	"trivet/storage"
	storedqueue "trivet/storage/queue"
)

// ownMessage is a report that this server sends.
type ownMessage struct {
	compose.Message
	toPostmaster bool // the message goes to the postmaster instead of the sender
	utf8         bool // the addresses need SMTPUTF8 (RFC 6531)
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

	o := submit.Own{Kind: submit.Report, ID: id, To: to, Text: bytes.NewReader(raw), UTF8: m.utf8, Reports: reports,
		Trail: storage.Trail{Via: storedqueue.ViaReport, Verdict: about}}
	if m.toPostmaster {
		o.Kind, o.Trail.Via = submit.PostmasterReport, storedqueue.ViaPostmasterReport
	}
	return rp.cfg.Submitter.SendOwn(ctx, o)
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
