package folder

import (
	"strings"

	"trivet/imap/internal/command"
)

// Subscribe answers SUBSCRIBE (RFC 9051 section 6.3.7).
func (s *Folders) Subscribe(c *command.Call) error { return s.setSubscribed(c, true) }

// Unsubscribe answers UNSUBSCRIBE (RFC 9051 section 6.3.8).
func (s *Folders) Unsubscribe(c *command.Call) error { return s.setSubscribed(c, false) }

func (s *Folders) setSubscribed(c *command.Call, on bool) error {
	c.SP()
	name := c.Mailbox(s.UTF8())
	if err := c.End(); err != nil {
		return err
	}
	ctx, cancel := s.Storage()
	defer cancel()
	return s.store.Subscribe(ctx, s.Who.AccountID, name, on)
}

// Lsub answers LSUB (RFC 3501 section 6.3.9).
func (s *Folders) Lsub(c *command.Call) error {
	c.SP()
	reference := c.Octets()
	c.SP()
	pattern, ok := readPattern(c, reference, s.UTF8())
	if err := c.End(); err != nil || !ok {
		return err
	}
	names, err := s.Names()
	if err != nil {
		return err
	}
	subscribed := func(name string) bool { return names.Subscribed[name] }
	for _, name := range names.Sorted {
		if !matchAny([]string{pattern}, name) {
			continue
		}
		switch {
		case names.Subscribed[name]:
			s.lsubResponse("()", name)
		case strings.Contains(pattern, "%") && names.anyBelow(name, subscribed):
			// With "%", list the parent of a subscribed name that the pattern does not reach.
			s.lsubResponse(`(\Noselect)`, name)
		}
	}
	return nil
}

func (s *Folders) lsubResponse(attributes, name string) {
	s.W.Raw("* LSUB " + attributes)
	s.ListName(name)
	s.W.CRLF()
}
