package imap

import (
	"trivet/imap/internal/command"
	"trivet/internal/mail/acl"
	"trivet/storage"
)

// selectMailbox answers SELECT (RFC 9051 section 6.3.2).
func (s *session) selectMailbox(c *command.Call) error { return s.open(c, false) }

// examine answers EXAMINE (RFC 9051 section 6.3.3).
func (s *session) examine(c *command.Call) error { return s.open(c, true) }

// open selects a mailbox for SELECT or EXAMINE. Unless the command has a syntax error, the previous
// mailbox is deselected even if the new one cannot be opened.
func (s *session) open(c *command.Call, readOnly bool) error {
	c.SP()
	name := c.Mailbox(s.UTF8())
	k := s.selection.SelectParameters(c)

	err := c.End()
	if c.Err() != nil {
		return err
	}

	s.selection.ClaimArrived()
	if s.selection.View != nil { // RFC 7162 section 3.2.11, whichever extensions are enabled
		s.Untagged("OK", "CLOSED", "The previous mailbox is no longer selected")
	}

	s.deselect() // also when the name is invalid, or what follows fails
	if err != nil {
		return err
	}

	box, err := s.folders.Lookup(name, storage.RightRead)
	if err != nil {
		return err
	}
	if err := s.selection.Open(box, readOnly); err != nil {
		return err
	}

	v := s.selection.View
	s.state = selected
	s.requireShare(v)
	s.urls.TellMechanisms(v.Mailbox.ID)
	s.warnIfStale()

	c.Code = "READ-WRITE"
	c.Text = c.Name + " completed"
	if v.ReadOnly {
		c.Code = "READ-ONLY"
	}
	return s.selection.Resynchronise(k)
}

// warnIfStale warns that the data may be stale if this node is out of contact with the cluster. An
// untagged NO does not fail the command (RFC 9051 section 7.1.2).
func (s *session) warnIfStale() {
	if err := s.server.cfg.Current(); err != nil {
		s.Untagged("NO", "UNAVAILABLE", "This node is catching up or cut off from the cluster; mail may be out of date, and changes have to wait")
	}
}

// unselect answers UNSELECT (RFC 9051 section 6.4.2).
func (s *session) unselect(c *command.Call) error {
	if err := c.End(); err != nil {
		return err
	}
	s.selection.ClaimArrived()
	s.deselect()
	return nil
}

// close answers CLOSE (RFC 9051 section 6.4.1). It silently expunges \Deleted messages unless the
// mailbox is read-only.
func (s *session) close(c *command.Call) error {
	if err := c.End(); err != nil {
		return err
	}

	v := s.selection.View
	s.selection.ClaimArrived()
	s.deselect()

	if v.ReadOnly || !v.Rights.Has(acl.Expunge) {
		return nil
	}

	ctx, cancel := s.Storage()
	defer cancel()

	_, err := s.server.cfg.Store.Expunge(ctx, v.Mailbox.ID, nil)
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return nil // deleted meanwhile: nothing is left to expunge
	}
	return err
}

// deleteMailbox answers DELETE, and deselects the mailbox if it was selected.
func (s *session) deleteMailbox(c *command.Call) error {
	id, err := s.folders.Delete(c)
	if err == nil && s.selection.IsSelected(id) {
		s.deselect()
		if s.Rev2() {
			s.Untagged("OK", "CLOSED", "The mailbox was deleted")
		}
	}
	return err
}

// renameMailbox answers RENAME. Renaming INBOX takes its messages away, so the view may be stale.
func (s *session) renameMailbox(c *command.Call) error {
	if v := s.selection.View; v != nil {
		v.Dirty = true
	}
	return s.folders.Rename(c)
}

// Changed implements [selection.Observer].
func (s *session) Changed(changed, expunged []uint32) { s.searcher.UpdateContexts(changed, expunged) }

// FollowsFlags implements [selection.Observer].
func (s *session) FollowsFlags() bool { return s.searcher.HasContexts() }

// Announced implements [selection.Observer].
func (s *session) Announced(last uint32) error {
	s.searcher.AnnounceAdditions()
	return s.notifier.TellArrived(last)
}

// deselect leaves the selected state, if a mailbox is selected.
func (s *session) deselect() {
	if s.selection.View == nil {
		return
	}

	s.selection.Close()
	s.searcher.DropContexts()
	s.conn.Login.Require(nil)
	s.state = authenticated
}
