package outbound

import "time"

// TextMessage composes a plain text message. It returns "" if an address or the id is invalid.
//
// Deprecated: Trivet composes its messages with package internal/mail/compose, which reports errors.
func TextMessage(from, to, subject, text, id string, now time.Time) string {
	raw, _ := textMessage(from, to, subject, text, id, now).Bytes()
	return string(raw)
}
