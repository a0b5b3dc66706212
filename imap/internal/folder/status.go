package folder

import (
	"context"

	"trivet/imap/internal/command"
	"trivet/internal/mail/objectid"
	"trivet/storage"
)

// statusItems writes the value of each STATUS item (RFC 9051 section 6.3.11, RFC 3501 for RECENT,
// RFC 7162 section 3.1.7, RFC 7889 section 4, RFC 8474 section 4.3, RFC 9208 section 4.1.4).
var statusItems = map[string]func(context.Context, *Folders, *storage.Mailbox) error{
	"MESSAGES":      count64(func(_ *Folders, m *storage.Mailbox) int64 { return int64(m.Messages) }),
	"UIDNEXT":       count64(func(_ *Folders, m *storage.Mailbox) int64 { return int64(m.UIDNext) }),
	"UIDVALIDITY":   count64(func(_ *Folders, m *storage.Mailbox) int64 { return int64(m.UIDValidity) }),
	"UNSEEN":        count64(func(_ *Folders, m *storage.Mailbox) int64 { return int64(m.Unseen) }),
	"DELETED":       count64(func(_ *Folders, m *storage.Mailbox) int64 { return int64(m.Deleted) }),
	"SIZE":          count64(func(_ *Folders, m *storage.Mailbox) int64 { return m.Size }),
	"HIGHESTMODSEQ": count64(func(_ *Folders, m *storage.Mailbox) int64 { return int64(m.HighestModSeq) }),
	"APPENDLIMIT":   count64(func(s *Folders, _ *storage.Mailbox) int64 { return s.AppendSize }),
	"RECENT": func(ctx context.Context, s *Folders, m *storage.Mailbox) error {
		first := s.claims.First(m.ID, m.RecentUID)
		return s.counted(s.store.CountFrom(ctx, m.ID, first))
	},
	"DELETED-STORAGE": func(ctx context.Context, s *Folders, m *storage.Mailbox) error {
		return s.counted(s.store.DeletedSize(ctx, m.ID))
	},
	"MAILBOXID": func(_ context.Context, s *Folders, m *storage.Mailbox) error {
		s.W.Raw("(" + objectid.Mailbox(m.ID) + ")")
		return nil
	},
}

func count64(value func(*Folders, *storage.Mailbox) int64) func(context.Context, *Folders, *storage.Mailbox) error {
	return func(_ context.Context, s *Folders, m *storage.Mailbox) error { return s.counted(value(s, m), nil) }
}

// counted writes n and returns err. It writes a number even after an error, because the response
// has begun.
func (s *Folders) counted(n int64, err error) error {
	s.W.Number(n)
	return err
}

// AnswerStatus answers STATUS (RFC 9051 section 6.3.11).
func (s *Folders) AnswerStatus(c *command.Call) error {
	c.SP()
	name := c.Mailbox(s.UTF8())
	c.SP()
	items := s.statusArguments(c)
	if err := c.End(); err != nil {
		return err
	}
	box, err := s.Lookup(name, storage.RightRead)
	if err != nil {
		return err
	}
	return s.StatusResponse(name, &box.Mailbox, items)
}

// statusArguments reads "(MESSAGES UIDNEXT …)".
func (s *Folders) statusArguments(c *command.Call) []string {
	var items []string
	c.List(func() {
		item := c.Word()
		if statusItems[item] == nil {
			c.Fail("Unknown STATUS item")
		}
		if item == "HIGHESTMODSEQ" {
			s.Enabled |= command.Condstore // RFC 7162 section 3.1
		}
		items = append(items, item)
	})
	if len(items) == 0 {
		c.Fail("Expected a STATUS item")
	}
	return items
}

// StatusResponse writes the STATUS response of a mailbox.
func (s *Folders) StatusResponse(name string, box *storage.Mailbox, items []string) error {
	ctx, cancel := s.Storage()
	defer cancel()
	var failed error
	s.W.Raw("* STATUS ")
	s.W.Mailbox(name)
	s.W.Raw(" (")
	for i, item := range items {
		if i > 0 {
			s.W.SP()
		}
		s.W.Raw(item)
		s.W.SP()
		if err := statusItems[item](ctx, s, box); err != nil {
			failed = err
		}
	}
	s.W.Raw(")\r\n")
	return failed
}
