package mail

import (
	"context"
	"crypto/rand"

	"trivet/internal/mail/compose"
	"trivet/storage"
)

// TemplatesMailbox is the name of the mailbox that holds the files of templates, which are too large for a
// snippet. Mail clients keep their own templates there too.
const TemplatesMailbox = "Templates"

// TemplateFiles names the message with a template's files. It is random, so that no other message is taken for
// that one, and sent to a customer or deleted. The empty value names none.
type TemplateFiles string

func (f TemplateFiles) messageID() string { return "<" + string(f) + "@template.invalid>" }

// SaveTemplateFiles stores a message with the files of a template.
func (u *User) SaveTemplateFiles(ctx context.Context, m *compose.Message) (TemplateFiles, error) {
	mailbox, err := u.EnsureMailbox(ctx, TemplatesMailbox)
	if err != nil {
		return "", err
	}

	files := TemplateFiles(rand.Text())
	m.ID, m.Date = files.messageID(), u.service.now()
	_, err = u.service.append(ctx, mailbox, m, storage.FlagSeen, Ref{})
	return files, err
}

// FindTemplateFiles returns the message with a template's files, or an error of KindNotFound. Of a message and
// the copies that a mail client has made, it returns the first.
func (u *User) FindTemplateFiles(ctx context.Context, files TemplateFiles) (found Ref, _ error) {
	b, err := u.store.Mailbox(ctx, u.Account.ID, TemplatesMailbox)
	if err != nil {
		return Ref{}, err
	}
	all, err := u.service.selectAll(ctx, b.ID)
	if err != nil {
		return Ref{}, err
	}

	err = u.service.scan(ctx, all, summaryFields, func(m Message) error {
		if found == (Ref{}) && m.ParseEnvelope().MessageID == files.messageID() {
			found = m.Ref()
		}
		return nil
	})
	if err == nil && found == (Ref{}) {
		err = ErrNoMessage
	}
	return found, err
}

// RemoveTemplateFiles deletes the message with a template's files, if there is one.
func (u *User) RemoveTemplateFiles(ctx context.Context, files TemplateFiles) error {
	if files == "" {
		return nil
	}

	ref, err := u.FindTemplateFiles(ctx, files)
	if err == nil {
		_, err = u.Delete(ctx, ref.Selection())
	}
	return ignoreNotFound(err)
}
