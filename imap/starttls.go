package imap

import (
	"context"

	"trivet/auth"
	"trivet/imap/internal/command"
)

func (s *session) canStartTLS() bool { return s.server.cfg.TLS != nil && !s.tls }

// startTLS answers STARTTLS (RFC 9051 section 6.2.1). Cleartext pipelined after the command,
// possibly by an attacker, is never executed.
func (s *session) startTLS(c *command.Call) error {
	if err := c.End(); err != nil {
		return err
	}
	if !s.canStartTLS() {
		return command.Bad("STARTTLS is not available")
	}
	if s.r.Buffered() > 0 {
		return command.Bad("Nothing may follow STARTTLS before the TLS handshake")
	}
	s.W.Raw(c.Tag + " OK Begin TLS negotiation now\r\n")
	if err := s.W.Flush(); err != nil {
		return err
	}
	return s.negotiate()
}

// negotiate performs the TLS handshake and replaces the session's stream. After a failed handshake
// no response can be sent, so the connection just closes.
func (s *session) negotiate() error {
	conn := auth.ServerTLS(s.socket, s.server.tls)
	ctx, cancel := context.WithDeadline(s.server.ctx, s.stream.loginBy)
	defer cancel()
	if err := conn.HandshakeContext(ctx); err != nil {
		s.Log.Debug("imap STARTTLS", "error", err)
		s.Leaving = true
		return command.ErrAnswered
	}
	s.r.Reset(s.stream)
	s.stream.conn = conn
	s.tls = true
	return command.ErrAnswered
}
