package search

import (
	"trivet/imap/internal/command"
	"trivet/imap/thread"
	"trivet/imap/wire"
	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

var threadAlgorithms = map[string]func([]*thread.Message) []*thread.Message{
	"REFERENCES":     thread.ByReferences,
	"ORDEREDSUBJECT": thread.BySubject,
}

// Thread answers THREAD and UID THREAD (RFC 5256 section 3).
func (s *Searcher) Thread(c *command.Call) error {
	c.SP()
	algorithm := c.Word()
	build := threadAlgorithms[algorithm]
	if build == nil {
		c.Fail("Unknown THREAD algorithm")
	}
	c.SP()
	q := &searching{options: map[string]bool{}}
	p := &searchParser{Call: c, view: s.View, selection: s.Selection}
	if err := p.charset(c.AString()); err != nil {
		return err
	}
	c.SP()
	if err := q.criteria(s, p); err != nil {
		return err
	}
	if s.OverLimit(len(s.View.UIDs)) { // RFC 9738 section 3.3: threading a subset would give wrong threads
		return command.No(s.MessageLimit(), "The mailbox has too many messages for THREAD")
	}
	found, err := s.matching(s.View, q)
	if err != nil {
		return err
	}
	messages, err := s.threadable(found.numbers)
	if err != nil {
		return err
	}
	s.threadResponse(c, build(messages))
	return nil
}

// threadable reads the message data that the threading algorithms need.
func (s *Searcher) threadable(numbers []uint32) ([]*thread.Message, error) {
	const fields = storage.FieldEnvelope | mailbox.FieldThreadID | storage.FieldSentDate
	out := make([]*thread.Message, 0, len(numbers))
	err := s.Each(wire.Compact(numbers), fields, func(n uint32, it *storage.Item) error {
		item := sortItem{Item: it}
		base, reply := thread.SplitSubject(item.header().Subject)
		c := &thread.Message{Number: n, Sent: item.sent(), Subject: message.Fold(base),
			Reply:      reply,
			References: storage.MessageIDs(it.Thread.References)}
		if ids := storage.MessageIDs(item.header().MessageID); len(ids) > 0 {
			c.ID = ids[0]
		}
		if ids := storage.MessageIDs(item.header().InReplyTo); len(c.References) == 0 &&
			len(ids) > 0 {
			c.References = ids[:1]
		}
		out = append(out, c)
		return nil
	})
	return out, err
}

// threadResponse writes the THREAD response (RFC 5256 section 4).
func (s *Searcher) threadResponse(c *command.Call, roots []*thread.Message) {
	s.W.Raw("* THREAD")
	if len(roots) > 0 {
		s.W.SP()
	}
	for _, r := range roots {
		s.W.Byte('(')
		s.threadMembers(c, r)
		s.W.Byte(')')
	}
	s.W.CRLF()
}

// threadMembers writes a message and its descendants. Multiple children are parenthesized.
func (s *Searcher) threadMembers(c *command.Call, m *thread.Message) {
	for first := true; ; first = false {
		if m.Number != 0 {
			if !first {
				s.W.SP()
			}
			n := m.Number
			if c.UID {
				n = s.View.UIDs[n-1]
			}
			s.W.Uint32(n)
		}
		if len(m.Children) != 1 {
			break
		}
		m = m.Children[0]
	}
	if len(m.Children) > 0 && m.Number != 0 {
		s.W.SP()
	}
	for _, child := range m.Children {
		s.W.Byte('(')
		s.threadMembers(c, child)
		s.W.Byte(')')
	}
}
