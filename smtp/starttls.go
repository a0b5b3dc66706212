package smtp

import (
	"log/slog"

	"trivet/auth"
)

// startTLS puts TLS under the session (RFC 3207). go-smtp would put it above the connection; it is
// told nothing but to reset. What the client sent in clear after the command is thrown away, or
// somebody between us could have put it there (section 6).
func (c *connection) startTLS(arg []byte) ([]byte, *reply) {
	switch {
	case c.s.server.tls == nil:
		return nil, errNoTLS
	case c.s.tls != nil:
		return nil, errTLSAlready
	case len(arg) > 0:
		return nil, errTLSArgument
	}
	c.skip(len(c.input()))
	c.reply(answer(220, 2, 0, 0, "Ready to start TLS"))
	if err := c.upgrade(); err != nil {
		c.handshakeFailed(err)
		return nil, nil
	}
	// The client has to start again, and log in again (section 4.2).
	c.logIn(auth.Identity{})
	c.s.helo, c.mute = "", true
	return resetCommand, nil
}

// handshakeFailed ends the session: nothing more can be said.
func (c *connection) handshakeFailed(err error) {
	c.s.server.log.LogAttrs(c.s.server.ctx, slog.LevelInfo, "TLS handshake failed",
		slog.String("session", c.s.id), slog.String("remote", c.s.remote.String()),
		slog.Any("error", err))
	c.closing, c.werr = true, err
}

func (c *connection) upgrade() error {
	if err := c.flush(); err != nil {
		return err
	}
	conn := auth.ServerTLS(c.conn, c.s.server.tls)
	if err := c.conn.SetDeadline(deadline(c.limits.HandshakeTimeout)); err != nil {
		return err
	}
	if err := conn.HandshakeContext(c.s.server.ctx); err != nil {
		return err
	}
	state := conn.ConnectionState()
	c.s.tls, c.tls = &state, conn
	c.mu.Lock()
	defer c.mu.Unlock()
	c.conn = conn
	return nil
}
