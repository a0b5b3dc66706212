// Package objectid formats the ids of mailboxes and messages, which are equal in IMAP (RFC 8474) and
// JMAP. They derive from stored ids, which are never reused.
package objectid

import (
	"strconv"
	"strings"
)

// Mailbox returns the MAILBOXID of a mailbox.
func Mailbox(id int64) string { return "M" + strconv.FormatInt(id, 36) }

// Email returns the EMAILID of a content.
func Email(content int64) string { return "E" + strconv.FormatInt(content, 36) }

// ParseMailbox is the inverse of [Mailbox]. It returns 0 for any other text.
func ParseMailbox(text string) int64 { return parse("M", text) }

// ParseEmail is the inverse of [Email]. It returns 0 for any other text.
func ParseEmail(text string) int64 { return parse("E", text) }

func parse(prefix, text string) int64 {
	digits, ok := strings.CutPrefix(text, prefix)
	id, err := strconv.ParseInt(digits, 36, 64)
	if !ok || err != nil || id < 0 || strconv.FormatInt(id, 36) != digits {
		return 0
	}
	return id
}
