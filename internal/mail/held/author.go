package held

import (
	"bytes"
	"slices"

	"trivet/storage/message"
)

// OriginalField holds a From or Reply-To that was replaced in a held copy. Only this server may write it.
const OriginalField = "X-Trivet-Original"

func namesAuthor(f message.Field) bool { return f.Is("From") || f.Is("Reply-To") }

// SaveAuthor returns the fields from which [RestoreAuthor] learns who has written a message.
func SaveAuthor(header []byte) (fields []byte) {
	for f := range message.Fields(header) {
		if namesAuthor(f) {
			fields = append(append(fields, OriginalField+":\r\n "...), f.Raw...)
		}
	}
	return fields
}

// RestoreAuthor returns a header with the author that [SaveAuthor] has recorded in it, if any.
func RestoreAuthor(header []byte) []byte {
	var saved []byte
	for f := range message.Fields(header) {
		if f.Is(OriginalField) {
			_, field, _ := bytes.Cut(f.Raw, []byte(" "))
			saved = append(saved, field...)
		}
	}

	if saved == nil {
		return header
	}
	return slices.Concat(saved, message.WithoutFields(header, namesAuthor))
}
