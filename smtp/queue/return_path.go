package queue

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/bounce"
	"trivet/internal/mail/envelope"
	"trivet/storage"
)

// delimiters lists the characters that a domain may have chosen to begin a subaddress, the usual first.
const delimiters = "+-=_~"

// returnPath returns the envelope sender for other servers. A message gets its own only if mail to that
// subaddress reaches the sender.
func (q *Queue) returnPath(ctx context.Context, m storage.QueueMessage, r storage.QueueRecipient) (string, error) {
	if isDoubtful(m, r) {
		return q.keeperPath(ctx, m, r)
	}
	if !m.OwnReturnPath {
		return m.Sender, nil
	}

	sender, err := q.cfg.Store.Resolve(ctx, m.Sender)
	if err != nil {
		return "", err
	}

	for delimiter := range strings.SplitSeq(delimiters, "") {
		// Without the trace, all messages of a sender share a cached answer.
		to, err := q.cfg.Store.Resolve(ctx, bounce.ReturnPath(m.Sender, delimiter, ""))
		if err == nil && to.Known() && slices.Equal(to.Owners, sender.Owners) {
			return bounce.ReturnPath(m.Sender, delimiter, m.TraceID), nil
		}
	}
	return m.Sender, nil
}

// isPassedOn reports whether m is somebody else's message: from another server, or from a site's form.
func isPassedOn(m storage.QueueMessage) bool { return m.Custody.Trace != "" && !m.Custody.Bounce }

// isDoubtful reports whether m is passed on for a sender who must get no bounce. Another server's null sender
// stays (RFC 5321 section 4.5.5).
func isDoubtful(m storage.QueueMessage, r storage.QueueRecipient) bool {
	return isPassedOn(m) && r.Notify&storage.NotifyNever != 0 && (m.Sender != "" || forPostmaster(r))
}

// keeperPath returns the address by which a later bounce reaches the keeper of a message, or else the sender.
func (q *Queue) keeperPath(ctx context.Context, m storage.QueueMessage, r storage.QueueRecipient) (string, error) {
	if m.Custody.For == "" { // a backup MX keeps the sender, whom the primary checks
		if to, err := q.cfg.Store.Resolve(ctx, m.Custody.Target); to.Shared == "" && (err == nil || refusesReport(err)) {
			return m.Sender, nil
		}
	}

	keepers, err := q.keepers(ctx, m.Custody)
	if err != nil || len(keepers) == 0 || q.cfg.KeeperAddress == nil {
		return m.Sender, err
	}

	local, err := q.keeperAddress(ctx, m, r, keepers[0].ID)
	if err != nil {
		return "", err
	}

	// A server that shares the domain would not know the address.
	path := local + "@" + textutil.DomainOf(cmp.Or(m.Custody.For, keepers[0].Address))
	to, err := q.cfg.Store.Resolve(ctx, path)
	if !to.Local {
		path = local + "@" + q.cfg.Hostname
	}
	return path, err
}

// keeperAddress returns the local part of a keeper's return address. Colleagues on a server that shares the
// domain may send automatic replies through it, as they could with a mailbox here.
func (q *Queue) keeperAddress(ctx context.Context, m storage.QueueMessage, r storage.QueueRecipient, account int64) (string, error) {
	if m.Custody.For != "" || r.Junk() {
		return q.cfg.KeeperAddress(ctx, account)
	}

	about, err := q.reports.openOriginal(ctx, m)
	if err != nil {
		return "", err
	}
	defer about.body.Close()

	local, err := q.cfg.Submitter.AnswerAddress(ctx, account, m.Sender, about.header())
	if errors.Is(err, envelope.ErrNoKey) { // the default submitter has none
		return q.cfg.KeeperAddress(ctx, account)
	}
	return local, err
}

// reportsAsUsual reports whether r's options for reports are only for this queue. The next server must not
// be asked to drop somebody else's message, unless its bounce could only go to a forged sender.
func (t *transaction) reportsAsUsual(r storage.QueueRecipient) bool {
	return isPassedOn(t.message) && (!isDoubtful(t.message, r) || t.sender() != t.message.Sender)
}

// refusesReturnPath reports whether the server has taken nothing, and blames the message's own return
// path. Some relays accept only the exact addresses that they know.
func (t *transaction) refusesReturnPath() bool {
	ownPath := t.message.OwnReturnPath && t.sendAs == "" && t.sender() != t.message.Sender
	maybeAccepted := t.maybeAccepted || slices.ContainsFunc(t.replies, reply.positive)
	if !ownPath || maybeAccepted {
		return false
	}

	return slices.ContainsFunc(t.replies, func(r reply) bool {
		return r.permanent() && bounce.BlamesSender(r.command, r.String(), t.message.Sender)
	})
}

// sender returns the address for MAIL.
func (t *transaction) sender() string { return cmp.Or(t.sendAs, t.returnPath, t.message.Sender) }
