// Package msgid extracts message ids (RFC 5322 section 3.6.4) from header fields, in the form in
// which the state stores them: with their angle brackets, without white space, separated by spaces.
package msgid

import "strings"

// maxParents bounds the ids that are kept of an In-Reply-To field.
const maxParents = 8

// Find returns the message ids in a field's value. Anything else in it is ignored.
func Find(value string) []string {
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

// Join returns a message's own id, a space, and the ids of the messages that it answers, given its
// Message-ID and In-Reply-To fields. The result is never empty.
func Join(messageID, inReplyTo string) string {
	own := ""
	if ids := Find(messageID); len(ids) > 0 {
		own = ids[0]
	}
	parents := Find(inReplyTo)
	return own + " " + strings.Join(parents[:min(len(parents), maxParents)], " ")
}

// Split is the inverse of [Join].
func Split(joined string) (own string, parents []string) {
	own, rest, _ := strings.Cut(joined, " ")
	return own, List(rest)
}

// List splits a stored list of ids.
func List(ids string) []string {
	if ids == "" {
		return nil
	}
	return strings.Split(ids, " ")
}
