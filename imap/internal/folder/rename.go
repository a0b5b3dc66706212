package folder

import (
	"strings"

	"trivet/imap/internal/command"
	"trivet/internal/mail/acl"
	"trivet/storage"
)

// Rename answers RENAME (RFC 9051 section 6.3.6).
func (s *Folders) Rename(c *command.Call) error {
	c.SP()
	from := c.Mailbox(s.UTF8())
	c.SP()
	to := strings.TrimSuffix(c.Mailbox(s.UTF8()), storage.Delimiter)
	if err := c.End(); err != nil {
		return err
	}
	ctx, cancel := s.Storage()
	defer cancel()
	box, err := s.Find(ctx, from, acl.RemoveMailbox)
	if err != nil {
		return err
	}
	at, err := s.placeOf(ctx, to)
	switch {
	case err != nil:
		return err
	case at.account != box.AccountID:
		return command.No("CANNOT", "A mailbox cannot be moved to another account")
	}
	return s.store.RenameMailbox(ctx, box.AccountID, box.Name, at.name)
}
