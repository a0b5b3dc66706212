package mail

import (
	"context"
	"crypto/sha256"
	"fmt"

	"trivet/internal/mail/compose"
	"trivet/storage"
)

// TemplatesMailbox is the name of the mailbox that holds the templates with files, which are too large for
// a snippet. Mail clients use that name too.
const TemplatesMailbox = "Templates"

func templateID(name string) SendingID {
	digest := sha256.Sum256([]byte(name))
	return SendingID(fmt.Sprintf("<%x@template.invalid>", digest[:16]))
}

// FindTemplate returns the message of the template with a name, or [ErrNoMessage].
func (u *User) FindTemplate(ctx context.Context, name string) (Ref, error) {
	b, err := u.store.Mailbox(ctx, u.Account.ID, TemplatesMailbox)
	if isNotFound(err) {
		return Ref{}, ErrNoMessage
	} else if err != nil {
		return Ref{}, err
	}

	messages, err := u.service.newest(ctx, b.ID)
	if err != nil {
		return Ref{}, err
	}
	for _, m := range messages {
		if templateID(name).names(m) {
			return m.Ref(), nil
		}
	}
	return Ref{}, ErrNoMessage
}

// SaveTemplate stores the message of a template, in place of an earlier one of that name.
func (u *User) SaveTemplate(ctx context.Context, name string, m *compose.Message) error {
	previous, err := u.FindTemplate(ctx, name)
	if ignoreNotFound(err) != nil {
		return err
	}
	mailbox, err := u.EnsureMailbox(ctx, TemplatesMailbox)
	if err != nil {
		return err
	}

	m.ID = string(templateID(name))
	_, err = u.service.append(ctx, mailbox, m, storage.FlagSeen, previous)
	return err
}

// RemoveTemplate deletes the message of a template, if it has one.
func (u *User) RemoveTemplate(ctx context.Context, name string) error {
	ref, err := u.FindTemplate(ctx, name)
	if err == nil {
		_, err = u.Delete(ctx, ref.Selection())
	}
	return ignoreNotFound(err)
}
