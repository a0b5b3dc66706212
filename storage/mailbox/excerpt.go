package mailbox

import (
	"bytes"
	"crypto/sha256"
)

const (
	maxExcerpts  = 3  // per message; each client asks for different fields
	excerptBytes = 64 // approximate overhead of an excerpt
)

// excerpt is a cached extract of a message, such as selected header fields.
type excerpt struct {
	kind [sha256.Size]byte
	text []byte
}

// Excerpts caches message extracts of one kind, within the memory limit for envelopes.
type Excerpts struct {
	contents *contents
	kind     [sha256.Size]byte
}

// ExcerptsOf returns the cache for one kind of excerpt. kind must encode everything but the message
// that an excerpt depends on.
func ExcerptsOf(s *Store, kind string) *Excerpts {
	return &Excerpts{s.contents, sha256.Sum256([]byte(kind))}
}

// Get returns a message's cached excerpt, which must not be modified.
func (x *Excerpts) Get(message int64) (text []byte, known bool) {
	x.contents.mu.Lock()
	defer x.contents.mu.Unlock()
	if e := x.contents.lookUp(message); e != nil {
		for i := range e.excerpts {
			if e.excerpts[i].kind == x.kind {
				return e.excerpts[i].text, true
			}
		}
	}
	return nil, false
}

// Keep remembers the excerpt of a message.
func (x *Excerpts) Keep(message int64, text []byte) {
	e := &contentEntry{excerpts: []excerpt{{x.kind, bytes.Clone(text)}}}
	x.contents.mu.Lock()
	defer x.contents.mu.Unlock()
	x.contents.merge(message, e)
}
