package imap

import "strings"

// subscribe answers SUBSCRIBE (RFC 9051 section 6.3.7).
func (s hierarchy) subscribe(c *call) error { return s.setSubscribed(c, true) }

// unsubscribe answers UNSUBSCRIBE (RFC 9051 section 6.3.8).
func (s hierarchy) unsubscribe(c *call) error { return s.setSubscribed(c, false) }

func (s hierarchy) setSubscribed(c *call, on bool) error {
	c.SP()
	name := c.Mailbox(s.utf8())
	if err := c.End(); err != nil {
		return err
	}
	ctx, cancel := s.storage()
	defer cancel()
	return s.server.cfg.Store.Subscribe(ctx, s.who.AccountID, name, on)
}

// lsub answers LSUB (RFC 3501 section 6.3.9).
func (s hierarchy) lsub(c *call) error {
	c.SP()
	reference := c.Octets()
	c.SP()
	pattern, ok := readPattern(c, reference, s.utf8())
	if err := c.End(); err != nil || !ok {
		return err
	}
	names, err := s.names()
	if err != nil {
		return err
	}
	subscribed := func(name string) bool { return names.subscribed[name] }
	for _, name := range names.sorted {
		if !matchAny([]string{pattern}, name) {
			continue
		}
		switch {
		case names.subscribed[name]:
			s.lsubResponse("()", name)
		case strings.Contains(pattern, "%") && names.anyBelow(name, subscribed):
			// "%" must show the way to what it does not reach.
			s.lsubResponse(`(\Noselect)`, name)
		}
	}
	return nil
}

func (s hierarchy) lsubResponse(attributes, name string) {
	s.w.Raw("* LSUB " + attributes)
	s.listName(name)
	s.w.CRLF()
}
