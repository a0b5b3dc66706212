package mail

import (
	"context"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage"
)

// SendingID is a Message-ID up to its domain, derived from a request to send. A repeated request
// has the same, so any node recognises it by the outbox and by Sent. The empty value matches nothing.
type SendingID string

// FormID returns how the SendingIDs of one form begin, and so matches all that the form has sent. draftID is
// the Message-ID that the draft had so far, by which [User.FindDraft] still finds it.
func FormID(draftID, form string) SendingID {
	digest := sha256.Sum256([]byte(form))
	return SendingID(fmt.Sprintf("%s%x", derivedPrefix(draftID), digest[:4]))
}

// With completes a [FormID] with the digest of a request.
func (id SendingID) With(digest [sha256.Size]byte) SendingID {
	return SendingID(fmt.Sprintf("%s%x@", id, digest[:8]))
}

// derivedPrefix returns how each SendingID of a draft begins.
func derivedPrefix(draftID string) string {
	digest := sha256.Sum256([]byte(draftID))
	return fmt.Sprintf("<%x", digest[:8])
}

// At returns the Message-ID for a message from an address.
func (id SendingID) At(address string) string { return string(id) + textutil.DomainOf(address) + ">" }

// Matches reports whether a Message-ID is derived from the id.
func (id SendingID) Matches(messageID string) bool {
	return id != "" && strings.HasPrefix(messageID, string(id))
}

func (id SendingID) names(m Message) bool { return id.Matches(m.ParseEnvelope().MessageID) }

// Submitted returns the first entry of the outbox whose message has an id. It returns a zero entry if
// the message is among the newest in Sent, and nil if it was never submitted, or recalled or refused.
func (u *User) Submitted(ctx context.Context, id SendingID) (*storage.Outgoing, error) {
	return u.submittedBefore(ctx, id, math.MaxInt64)
}

// submittedBefore reads the outbox first, because a message can move from there to Sent meanwhile.
func (u *User) submittedBefore(ctx context.Context, id SendingID, entry int64) (*storage.Outgoing, error) {
	if id == "" {
		return nil, nil
	}

	entries, err := u.store.Outbox(ctx, u.Account.ID)
	if err != nil {
		return nil, err
	}
	for _, o := range entries {
		if o.ID >= entry || o.Problem != "" {
			continue
		}
		drafts, err := u.service.messages(ctx, []Ref{{o.Mailbox, o.UID}})
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(drafts, id.names) {
			return &o, nil
		}
	}

	all, err := u.Mailboxes(ctx)
	box := all.ByUse(u.Account.ID, storage.UseSent)
	if err != nil || box.Messages == 0 {
		return nil, err
	}
	sent, err := u.service.newest(ctx, box.ID)
	if err != nil || !slices.ContainsFunc(sent, id.names) {
		return nil, err
	}
	return &storage.Outgoing{}, nil
}

// WithdrawRepeat recalls a new entry of the outbox and deletes its draft, if the same message was
// submitted before. It then returns the earlier submission as [User.Submitted] does, and otherwise nil.
//
// Two requests that reach two nodes at once both pass Submitted. But a node that has stored an entry
// knows all earlier ones, so the second request finds the first before its own message is due.
func (u *User) WithdrawRepeat(ctx context.Context, id SendingID, entry int64) *storage.Outgoing {
	earlier, err := u.submittedBefore(ctx, id, entry)
	if err == nil && earlier == nil {
		return nil
	}

	var own storage.Outgoing
	if err == nil {
		own, err = u.Recall(ctx, entry)
	}
	if err != nil {
		u.service.log.Warn("a message may be sent twice", "account", u.Account.ID, "error", err)
		return nil
	}

	if _, err := u.Delete(ctx, Ref{own.Mailbox, own.UID}.Selection()); err != nil {
		u.service.log.Warn("cannot delete the draft of a repeated message", "account", u.Account.ID, "error", err)
	}
	return earlier
}
