package queue

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"trivet/internal/mail/bounce"
	"trivet/storage"
)

// delimiters lists the characters that a domain may have chosen to begin a subaddress, the usual first.
const delimiters = "+-=_~"

// returnPath returns the envelope sender for other servers. A message gets its own only if mail to that
// subaddress reaches the sender.
func (q *Queue) returnPath(ctx context.Context, m storage.QueueMessage) (string, error) {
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

// refusesReturnPath reports whether the server has taken nothing, and blames the message's own return
// path. Some relays accept only the exact addresses that they know.
func (t *transaction) refusesReturnPath() bool {
	ownPath := t.sendAs == "" && t.sender() != t.message.Sender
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
