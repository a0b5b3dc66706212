// Package httplog connects the error log of an HTTP server to slog.
package httplog

import (
	"log"
	"log/slog"
	"strings"
)

// New returns a value for [net/http.Server.ErrorLog]. It logs a handler's panic as an error, and
// the rest at debug level, because any client can cause failed handshakes and the like.
func New(logger *slog.Logger) *log.Logger { return log.New(writer{logger}, "", 0) }

type writer struct{ logger *slog.Logger }

func (w writer) Write(p []byte) (int, error) {
	line := strings.TrimSpace(string(p))
	if _, text, _ := strings.Cut(line, ": "); strings.HasPrefix(text, "panic serving") {
		w.logger.Error(line)
	} else {
		w.logger.Debug(line)
	}
	return len(p), nil
}
