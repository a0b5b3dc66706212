package edit

import (
	"trivet/imap/internal/command"
	"trivet/internal/mail/acl"
	"trivet/storage"
)

// Expunge answers EXPUNGE and UID EXPUNGE (RFC 9051 sections 6.4.3 and 6.4.9). The EXPUNGE responses
// are those of the poll that follows the command. EXPUNGE itself has no limit (RFC 9738 section 3.1).
func (s *Editor) Expunge(c *command.Call) error {
	var uids []storage.Range
	if c.UID {
		c.SP()
		set := c.Set()
		if err := c.End(); err != nil {
			return err
		}
		numbers, err := s.View.Messages(set, true)
		if err != nil || len(numbers) == 0 {
			return err
		}
		if numbers, err = s.LimitDeleted(c, numbers); err != nil {
			return err
		}
		uids = s.View.UIDRanges(numbers)
	}
	if err := c.End(); err != nil {
		return err
	}
	if err := s.Writable(acl.Expunge); err != nil {
		return err
	}
	ctx, cancel := s.Storage()
	defer cancel()
	gone, err := s.store.Expunge(ctx, s.View.Mailbox.ID, uids)
	s.View.Dirty = true
	if err == nil && len(gone) > 0 {
		err = s.TellModSeq(c)
	}
	return err
}
