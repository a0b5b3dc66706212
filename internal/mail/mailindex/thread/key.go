// Package thread assigns messages to threads in apply, and keeps the numbers of threads that
// mailboxes have. storage/DESIGN.md describes the rule and the tables.
package thread

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"strconv"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Level is the feature level from which threads are stored.
const Level = 8

// Name identifies a message, and the thread that it starts: the digest of its message id or, if it
// has none, the id of its content.
type Name string

// The two forms of a name differ in length.
const (
	digestSize  = 12
	contentSize = 8
)

// NameOf returns the name for a message id.
func NameOf(messageID string) Name {
	sum := sha256.Sum256([]byte(messageID))
	return Name(sum[:digestSize])
}

func contentName(content int64) Name {
	return Name(binary.BigEndian.AppendUint64(nil, uint64(content)))
}

// ID returns the thread id that clients see (THREADID of RFC 8474).
func (n Name) ID() string {
	if len(n) == contentSize {
		return "TE" + strconv.FormatUint(binary.BigEndian.Uint64([]byte(n)), 36)
	}
	return "T" + hex.EncodeToString([]byte(n))
}

// ParseID is the inverse of [Name.ID]. It reports false for text that is no thread id.
func ParseID(id string) (Name, bool) {
	if number, ok := strings.CutPrefix(id, "TE"); ok {
		content, err := strconv.ParseInt(number, 36, 64)
		n := contentName(content)
		return n, err == nil && n.ID() == id
	}
	digest, err := hex.DecodeString(strings.TrimPrefix(id, "T"))
	n := Name(digest)
	return n, err == nil && len(n) == digestSize && n.ID() == id
}

// Key identifies a thread or message id in the tables: an account ID followed by a [Name], so that
// an account's rows are adjacent. A message that is not indexed yet has the empty key.
type Key string

// In returns the key of the name in an account.
func (n Name) In(account int64) Key {
	return Key(append(binary.AppendUvarint(nil, uint64(account)), n...))
}

// Name returns the key without its account.
func (k Key) Name() Name {
	_, size := binary.Uvarint([]byte(k))
	return Name(k[size:])
}

// Value returns the key as an argument of a statement: NULL for the empty key.
func (k Key) Value() any {
	if k == "" {
		return nil
	}
	return []byte(k)
}

// Column reads a key from a row.
func Column(st *sqlite.Stmt, col int) Key { return Key(engine.ColumnBytes(st, col)) }
