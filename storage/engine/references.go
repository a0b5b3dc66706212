package engine

import (
	"strings"

	"trivet/internal/mail/msgid"
	"trivet/storage/message"
)

// Limits on the stored References field. Real threads have tens of IDs.
const (
	maxReferences     = 200
	maxReferenceBytes = 8 << 10
)

// references returns the message IDs of a header's References field, separated by spaces. If there
// are too many it keeps the first, which identify the thread, and the last, which identify the
// parent.
func references(header []byte) string {
	value, ok := message.FindHeader(header, "References")
	if !ok {
		return ""
	}

	ids := MessageIDs(validIDs(value))
	if n := len(ids); n > maxReferences {
		ids = append(ids[:maxReferences/2:maxReferences/2], ids[n-maxReferences/2:]...)
	}

	joined := strings.Join(ids, " ")
	for len(joined) > maxReferenceBytes {
		ids = append(ids[:len(ids)/2:len(ids)/2], ids[len(ids)/2+1:]...)
		joined = strings.Join(ids, " ")
	}
	return joined
}

// MessageIDs returns the message IDs in a field value, with their angle brackets and without white
// space. It ignores all other text.
func MessageIDs(value string) []string { return msgid.Find(value) }

// validIDs replaces bytes that are not UTF-8: a command with such text could not be decoded.
func validIDs(ids string) string { return strings.ToValidUTF8(ids, "?") }
