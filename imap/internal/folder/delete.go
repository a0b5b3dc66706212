package folder

import (
	"trivet/imap/internal/command"
	"trivet/internal/mail/acl"
	"trivet/storage"
)

// Delete answers DELETE (RFC 9051 section 6.3.5), and returns the id that the mailbox had.
func (s *Folders) Delete(c *command.Call) (int64, error) {
	c.SP()
	name := c.Mailbox(s.UTF8())
	if err := c.End(); err != nil {
		return 0, err
	}
	if name == storage.Inbox {
		return 0, command.No("CANNOT", "INBOX cannot be deleted")
	}
	ctx, cancel := s.Storage()
	defer cancel()
	box, err := s.Find(ctx, name, acl.RemoveMailbox)
	if err != nil {
		return 0, err
	}
	return box.ID, s.store.DeleteMailbox(ctx, box.AccountID, box.Name)
}
