package config

import (
	"fmt"
	"io"
	"log/slog"
)

// Level is the minimum log level.
type Level string

func (v *Level) Set(s string) error {
	var parsed slog.Level
	if err := parsed.UnmarshalText([]byte(s)); err != nil {
		return fmt.Errorf("invalid log level %q; use debug, info, warn or error", s)
	}
	*v = Level(s)
	return nil
}
func (v *Level) String() string { return string(*v) }
func (*Level) Type() string     { return "LEVEL" }

// Format is the log format: text or json.
type Format string

func (v *Format) Set(s string) error {
	if s != "text" && s != "json" {
		return fmt.Errorf("%q is neither text nor json", s)
	}
	*v = Format(s)
	return nil
}
func (v *Format) String() string { return string(*v) }
func (*Format) Type() string     { return "FORMAT" }

// NewLogger returns a logger that writes to w with the configured level and format.
func NewLogger(w io.Writer, s Settings) *slog.Logger {
	var least slog.Level
	_ = least.UnmarshalText([]byte(s.LogLevel)) // Set has checked it
	options := &slog.HandlerOptions{Level: least}
	if s.LogFormat == "json" {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}
