package smtp

import (
	"log/slog"

	"trivet/auth"
)

// startTLS handles STARTTLS (RFC 3207). TLS must lie below the connection, so go-smtp only gets an
// RSET. Plaintext that follows the command is discarded, because an attacker on the path could have
// injected it (section 6).
func (c *connection) startTLS(arg []byte) ([]byte, *reply) {
	switch {
	case c.session.server.tls == nil:
		return nil, errNoTLS
	case c.session.tls != nil:
		return nil, errTLSAlready
	case len(arg) > 0:
		return nil, errTLSArgument
	}

	c.skip(len(c.input()))
	c.reply(newReply(220, 2, 0, 0, "Ready to start TLS"))
	if err := c.handshake(); err != nil {
		c.handshakeFailed(err)
		return nil, nil
	}

	// The client must send EHLO and log in again (section 4.2).
	c.logIn(auth.Identity{})
	c.session.helo = ""
	c.mute = true
	return resetCommand, nil
}

// handshakeFailed ends the session without a reply, which the client could not read.
func (c *connection) handshakeFailed(err error) {
	c.session.server.log.LogAttrs(c.session.server.ctx, slog.LevelInfo, "TLS handshake failed",
		slog.String("session", c.session.id), slog.String("remote", c.session.remote.String()),
		slog.Any("error", err))
	c.closing = true
	c.writeErr = err
}

func (c *connection) handshake() error {
	if err := c.flush(); err != nil {
		return err
	}

	conn := auth.ServerTLS(c.conn, c.session.server.tls)
	if err := c.conn.SetDeadline(deadline(c.limits.HandshakeTimeout)); err != nil {
		return err
	}
	if err := conn.HandshakeContext(c.session.server.ctx); err != nil {
		return err
	}

	state := conn.ConnectionState()
	c.session.tls = &state
	c.tls = conn

	c.mu.Lock()
	defer c.mu.Unlock()
	c.conn = conn
	return nil
}
