package imap

import "trivet/imap/internal/command"

// jmapURL returns the JMAP session that this login also opens, or "".
func (s *session) jmapURL() string {
	if s.server.cfg.JMAP == nil || !s.Can("JMAPACCESS") || !s.Can("OBJECTID") {
		return ""
	}
	ctx, cancel := s.Storage()
	defer cancel()
	return s.server.cfg.JMAP(ctx, s.Who)
}

// getJMAPAccess answers GETJMAPACCESS (RFC 9698 section 4).
func (s *session) getJMAPAccess(c *command.Call) error {
	if err := c.End(); err != nil {
		return err
	}

	url := s.jmapURL()
	if url == "" {
		return command.Bad("JMAPACCESS is not offered for this login")
	}

	s.W.Raw(`* JMAPACCESS "` + url + `"`)
	s.W.CRLF()
	return nil
}
