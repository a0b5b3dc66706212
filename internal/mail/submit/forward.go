package submit

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/internal/mail/envelope"
	"trivet/storage"
	"trivet/storage/message"
)

// deliveredTo is the field that records for which address a message was forwarded, so that a loop
// can be detected (RFC 9228).
const deliveredTo = "Delivered-To"

// wasForwardedFor reports whether the message has already been forwarded for an address. A field
// directly below X-Original-To records a delivery to a mailbox, and does not count.
func (m *Message) wasForwardedFor(address string) bool {
	final := false
	for f := range message.Fields(m.header) {
		if f.Is(deliveredTo) && !final && strings.EqualFold(f.Value(), address) {
			return true
		}
		final = f.Is("X-Original-To")
	}
	return false
}

// rewrittenSender returns the envelope sender for a copy that is forwarded from a hosted domain. An
// external sender is rewritten into that domain (SRS), so that SPF passes and bounces return here.
func (r *router) rewrittenSender(ctx context.Context, domain string) (envelope.Path, error) {
	if r.from.IsNull() {
		return r.from, nil
	}

	sender := cmp.Or(r.fetchedBy, r.from)
	to, err := r.store.Resolve(ctx, sender.String())

	// A sender that is not a valid address is not local either.
	if err == nil && !to.Local || storage.KindOf(err) == storage.KindInvalid {
		sender, err = r.service.srs.Rewrite(ctx, sender, domain)
	}
	if err != nil {
		return envelope.Path{}, Temporary(err)
	}
	return sender, nil
}

// forwards returns the copies that pass another server's message on. An external address gets one,
// however many recipients lead to it, and none if toShared already sends to it. A user's message
// needs no such copies: see queueRecipients.
func (r *router) forwards(ctx context.Context, recipients []Recipient) (all []messageCopy, _ error) {
	served := map[string]bool{}
	for _, to := range recipients {
		if to.toShared {
			served[strings.ToLower(to.Path.Unquoted())] = true
		}
	}

	for _, to := range recipients {
		if r.user.ID != 0 || len(to.Target.Remote) == 0 {
			continue
		}

		c, err := r.forward(ctx, to)
		if err != nil {
			return nil, err
		}

		c.external = slices.DeleteFunc(c.external, func(r storage.OutboundRecipient) bool { return served[r.Address] })
		for _, address := range to.Target.Remote {
			served[address] = true
		}
		all = append(all, c)
	}
	return all, nil
}

// forward returns the copy for a recipient whose mail is forwarded to external addresses.
func (r *router) forward(ctx context.Context, to Recipient) (messageCopy, error) {
	address := to.Path.String()
	if r.message.wasForwardedFor(address) {
		return messageCopy{}, errLoop
	}

	sender, err := r.rewrittenSender(ctx, to.domain)
	return messageCopy{
		key:      "forward " + address,
		sender:   sender,
		fields:   []byte(deliveredTo + ": " + address + crlf),
		sealer:   to.domain,
		external: queueEntries(to.Target.Remote, 0),
	}, err
}

// toPrimary returns the unchanged copy for the recipients for which this server is a backup MX.
func (r *router) toPrimary(recipients []Recipient) messageCopy {
	var addresses []string
	for _, to := range recipients {
		if to.toPrimary {
			addresses = append(addresses, to.Path.String())
		}
	}
	return messageCopy{key: "secondary", sender: r.from, external: queueEntries(addresses, 0)}
}
