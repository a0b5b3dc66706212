package smtp

import "log/slog"

// logInDevice logs in a client by its IP address, and reports whether it did. A printer, for
// example, sends as the account that an administrator assigned to it.
func (s *session) logInDevice() bool {
	if s.server.cfg.Device == nil || !s.remote.IsValid() {
		return false
	}

	who, known := s.server.cfg.Device(s.server.ctx, s.remote)
	if !known {
		return false
	}

	s.connection.logIn(who)
	s.device = true
	s.server.log.LogAttrs(s.server.ctx, slog.LevelInfo, "device logged in by its IP address",
		slog.String("session", s.id),
		slog.String("account", who.Address), slog.String("remote", s.remote.String()))
	return true
}
