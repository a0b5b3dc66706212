package queue

import (
	"bytes"
	"context"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/storage/message"
)

// adapt applies a relay's rules for senders to a transaction. relay may be nil.
func (q *Queue) adapt(ctx context.Context, t *transaction, relay *storage.QueueRoute) error {
	if relay == nil {
		return nil
	}

	t.oneSignature = relay.OneSignature
	// A bounce that the address itself forwards keeps the null sender, or its own bounce would follow it.
	loops := t.message.Sender == "" && strings.EqualFold(t.message.Custody.For, relay.SendAs)
	if relay.SendAs != "" && !loops {
		if err := q.replaceSender(ctx, t, relay.SendAs); err != nil {
			return err
		}
	}
	return t.limitSignatures()
}

// replaceSender puts an address in place of the null sender, and of an author outside the hosted
// domains. The author moves to the display name and to Reply-To.
func (q *Queue) replaceSender(ctx context.Context, t *transaction, address string) error {
	if t.message.Sender == "" {
		t.sendAs = address
	}

	header, err := t.body.wholeHeader()
	if err != nil {
		return err
	}
	author, err := q.cfg.Store.Resolve(ctx, "postmaster@"+authorDomain(header))
	if author.Local || author.Shared != "" || err != nil && storage.KindOf(err) != storage.KindInvalid {
		return err
	}

	var changed bytes.Buffer
	via := submit.HeaderVia(header, textutil.DomainOf(address), address)
	via = message.WithoutFields(via, func(f message.Field) bool { return f.Is("Return-Path") })
	if err := t.body.withHeader(header, via).writeTo(&changed); err != nil {
		return err
	}

	t.sendAs = address
	t.rewritten = true
	return q.replaceBody(ctx, t, changed.Bytes())
}

// limitSignatures leaves one DKIM signature if the route asks for that. It prefers the author's
// domain, then RSA, which all receivers check, and then the latest.
func (t *transaction) limitSignatures() error {
	if !t.oneSignature {
		return nil
	}
	header, err := t.body.wholeHeader()
	if err != nil {
		return err
	}

	var best []byte
	author := authorDomain(header)
	highest := -1
	for f := range message.Fields(header) {
		if !isSignature(f) {
			continue
		}

		rank := 0
		if strings.EqualFold(signatureTag(f, "d"), author) {
			rank += 2
		}
		if strings.HasPrefix(signatureTag(f, "a"), "rsa") {
			rank++
		}
		if rank > highest {
			best = f.Raw
			highest = rank
		}
	}

	t.body = t.body.withHeader(header, slices.Concat(best, message.WithoutFields(header, isSignature)))
	return nil
}

// withHeader returns the message with another header in place of old.
func (o *outgoing) withHeader(old, header []byte) *outgoing {
	body := &outgoing{o.source, o.skip + int64(len(old))}
	return &outgoing{source: &prefixedMessage{header, body}}
}
