package selection

import (
	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/internal/mail/guest"
	"trivet/storage"
)

// ChangeFlags changes flags as one command of the log, and keeps the next poll from telling the
// client of it a second time.
func (s *Selection) ChangeFlags(change storage.FlagChange) (modified []uint32, err error) {
	done, err := s.WriteFlags(change)
	s.NoteStored(done)
	return done.Modified, err
}

// WriteFlags is the first half of ChangeFlags. It only reads the session, so calls may overlap.
func (s *Selection) WriteFlags(change storage.FlagChange) (storage.Stored, error) {
	ctx, cancel := s.Storage()
	defer cancel()
	ctx = guest.With(ctx, s.Who.AccountID, s.View.Mailbox.AccountID)

	change.Known = s.View.modseq
	return s.store.StoreFlags(ctx, s.View.Mailbox.ID, change)
}

// NoteStored is the second half of ChangeFlags. Call it after a failure too.
func (s *Selection) NoteStored(done storage.Stored) {
	s.View.Dirty = true
	switch {
	case done.ModSeq == 0:
	case done.ModSeq == s.View.modseq+1 && !s.observer.FollowsFlags():
		s.View.modseq = done.ModSeq // nothing came between, so the poll need not read these messages
	default:
		s.View.told = append(s.View.told, done.ModSeq)
		s.View.news = append(s.View.news, done.News...)
	}
}

// flagsResponse announces a message's flags.
func (s *Selection) flagsResponse(c *storage.Change) {
	n := s.View.Sequence(c.UID)
	if n == 0 {
		return
	}
	s.KeywordsKnown(c.Keywords)
	s.FetchHead(n, c.UID)
	if !s.ByUID() {
		s.W.Raw("UID ")
		s.W.Uint32(c.UID)
		s.W.SP()
	}
	s.W.Raw("FLAGS ")
	s.Flags(c.UID, c.Flags, c.Keywords)
	if s.Condstore() {
		s.modSeq(c.ModSeq)
	}
	s.W.Raw(")\r\n")
}

// Flags appends a message's flags in parentheses.
func (s *Selection) Flags(uid uint32, f storage.Flags, keywords string) {
	var array [8]string
	names := f.Names(array[:0])
	if command.Within(s.View.Recent, uid) && !s.Rev2() {
		names = append(names, wire.FlagRecent)
	}
	s.W.Byte('(')
	for i, name := range names {
		if i > 0 {
			s.W.SP()
		}
		s.W.Raw(name)
	}
	if keywords != "" {
		if len(names) > 0 {
			s.W.SP()
		}
		s.W.Raw(keywords)
	}
	s.W.Byte(')')
}
