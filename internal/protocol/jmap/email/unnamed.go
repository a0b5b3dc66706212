package email

import (
	"encoding/json"
	"strings"
)

// Unnamed records the new emails of a request that lack both a Message-ID and a date. Nothing tells a
// repetition of such a request from a second message with the same text.
type Unnamed struct{ keys map[string]bool }

// Note records the key of a creation if its email is unnamed.
func (u *Unnamed) Note(key string, object map[string]json.RawMessage) {
	for property, value := range object {
		name, _, _ := strings.Cut(strings.TrimPrefix(strings.ToLower(property), "header:"), ":")
		switch name {
		case "messageid", "message-id", "sentat", "date":
			if !isUnset(property, value) {
				return
			}
		}
	}
	if u.keys == nil {
		u.keys = map[string]bool{}
	}
	u.keys[key] = true
}

// Has reports whether a key has been recorded.
func (u *Unnamed) Has(key string) bool { return u.keys[key] }
