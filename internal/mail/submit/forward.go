package submit

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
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
	return r.senderIn(ctx, domain, cmp.Or(r.fetchedBy, r.from))
}

// senderIn rewrites an external sender into a hosted domain.
func (r *router) senderIn(ctx context.Context, domain string, sender envelope.Path) (envelope.Path, error) {
	if r.queued && r.service.cfg.SRSKey == nil {
		return sender, nil
	}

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

		targets := slices.DeleteFunc(slices.Clone(to.Target.Remote), func(address string) bool { return served[address] })
		copies, err := r.forward(ctx, to, targets)
		if err != nil {
			return nil, err
		}

		for _, address := range targets {
			served[address] = copies[0].refusal == nil
		}
		all = append(all, copies...)
	}
	return all, nil
}

// forward returns the copies for the external addresses that a recipient leads to: one for each account or
// alias that passes the message on, because each has its own keeper.
func (r *router) forward(ctx context.Context, to Recipient, targets []string) ([]messageCopy, error) {
	sender, err := r.rewrittenSender(ctx, to.domain)
	if err != nil {
		return nil, err
	}

	byForwarder := map[string][]string{}
	forwarders := to.Target.Route.Forwarders()
	for _, target := range targets {
		forwarder := cmp.Or(forwarders[target]...)
		byForwarder[forwarder] = append(byForwarder[forwarder], target)
	}

	var copies []messageCopy
	address := envelope.Path{Local: to.Path.Local, Domain: to.domain}.String()
	for n, forwarder := range slices.Sorted(maps.Keys(byForwarder)) {
		c := messageCopy{key: "forward " + to.Path.String() + strings.Repeat("+", n), by: address, sender: sender,
			sealer: to.domain, external: withOriginal(queueEntries(byForwarder[forwarder], 0), address)}
		if r.message.wasForwardedFor(address) {
			c = c.refused(errLoop)
		}
		copies = append(copies, c)
	}
	return r.passOn(ctx, copies...)
}

// withOriginal makes reports call some queue entries by the address that the sender wrote.
func withOriginal(entries []storage.OutboundRecipient, written string) []storage.OutboundRecipient {
	original := originalRecipient(written)
	if strings.Contains(written, "@") && len(original) <= storage.MaxOriginal {
		for i := range entries {
			entries[i].Original = original
		}
	}
	return entries
}

// originalRecipient returns the value of ORCPT for an address. One that is not ASCII gets the escapes of
// RFC 6533 section 3.
func originalRecipient(address string) string {
	if textutil.IsASCII(address) {
		return "rfc822;" + xtextEscapes.Replace(address)
	}

	original := []byte("utf-8;")
	for _, r := range address {
		if r > '~' || strings.ContainsRune(` +=\`, r) {
			original = fmt.Appendf(original, `\x{%X}`, r)
		} else {
			original = append(original, byte(r))
		}
	}
	return string(original)
}

// xtextEscapes encodes an address in ASCII (RFC 3461 section 4).
var xtextEscapes = strings.NewReplacer("+", "+2B", "=", "+3D", " ", "+20")

const primaryKey = "secondary"

// toPrimary returns the unchanged copy for the recipients for which this server is a backup MX.
func (r *router) toPrimary(recipients []Recipient) messageCopy {
	var addresses []string
	for _, to := range recipients {
		if to.toPrimary {
			addresses = append(addresses, to.Path.String())
		}
	}
	return messageCopy{key: primaryKey, sender: r.from, external: queueEntries(addresses, 0)}
}
