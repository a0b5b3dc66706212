package engine

import (
	"strings"

	"trivet/storage/message"
)

// Limits on the stored References field. Real threads have tens of IDs.
const (
	maxReferences      = 200
	maxReferenceOctets = 8 << 10
)

// references returns the message IDs of a header's References field, separated by spaces. If there
// are too many it keeps the first, which identify the thread, and the last, which identify the
// parent.
func references(header []byte) string {
	value, ok := message.FindHeader(header, "References")
	if !ok {
		return ""
	}
	ids := MessageIDs(value)
	if n := len(ids); n > maxReferences {
		ids = append(ids[:maxReferences/2:maxReferences/2], ids[n-maxReferences/2:]...)
	}
	joined := strings.Join(ids, " ")
	for len(joined) > maxReferenceOctets {
		ids = append(ids[:len(ids)/2:len(ids)/2], ids[len(ids)/2+1:]...)
		joined = strings.Join(ids, " ")
	}
	return joined
}

// MessageIDs returns the message IDs in a field value, with their angle brackets and without white
// space. It ignores all other text.
func MessageIDs(value string) []string {
	var ids []string
	for {
		start := strings.IndexByte(value, '<')
		if start < 0 {
			return ids
		}
		end := strings.IndexByte(value[start:], '>')
		if end < 0 {
			return ids
		}
		id := strings.Join(strings.Fields(value[start:start+end+1]), "")
		if again := strings.LastIndexByte(id, '<'); again > 0 { // "<a <b>": the inner one
			id = id[again:]
		}
		if len(id) > 2 && strings.IndexByte(id, 0) < 0 {
			ids = append(ids, id)
		}
		value = value[start+end+1:]
	}
}
