package imap

import (
	"strings"

	"trivet/imap/internal/command"
)

// features maps the capabilities that ENABLE accepts to their features.
var features = map[string]command.Feature{
	"IMAP4REV2":   command.Rev2,
	"UTF8=ACCEPT": command.UTF8,
	"CONDSTORE":   command.Condstore,
	"QRESYNC":     command.Qresync | command.Condstore, // RFC 7162 section 3.2.3
	"UIDONLY":     command.UIDOnly,
}

// enable answers ENABLE (RFC 9051 section 6.3.1). It ignores unknown capabilities.
func (s *session) enable(c *command.Call) error {
	var names []string
	for {
		c.SP()
		names = append(names, c.Atom())
		if c.AtEnd() || c.Err() != nil {
			break
		}
	}

	if err := c.End(); err != nil {
		return err
	}

	s.W.Raw("* ENABLED")
	for _, name := range names {
		f, known := features[strings.ToUpper(name)]
		if !known || s.Enabled&f == f || !s.Can(strings.ToUpper(name)) {
			continue
		}
		s.Enabled |= f
		s.W.SP()
		s.W.Raw(name)
	}

	s.W.CRLF()
	s.W.UTF8 = s.UTF8()
	return nil
}
