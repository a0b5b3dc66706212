package imap

import "trivet/imap/internal/command"

// startTLS answers STARTTLS (RFC 9051 section 6.2.1). Cleartext pipelined after the command,
// possibly by an attacker, is never executed.
func (s *session) startTLS(c *command.Call) error {
	if err := c.End(); err != nil {
		return err
	}
	if !s.conn.CanStartTLS() {
		return command.Bad("STARTTLS is not available")
	}
	if s.r.Buffered() > 0 {
		return command.Bad("Nothing may follow STARTTLS before the TLS handshake")
	}

	s.W.Raw(c.Tag + " OK Begin TLS negotiation now\r\n")
	if err := s.W.Flush(); err != nil {
		return err
	}

	s.Leaving = s.conn.StartTLS() != nil
	s.r.Reset(s.stream)
	return command.ErrAnswered
}
