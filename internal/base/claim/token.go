package claim

import (
	"fmt"
	"regexp"
	"strconv"
)

// Writer identifies a cluster as it knows itself. Its clones have the same value at first.
type Writer struct {
	Epoch   uint64 // grows when an administrator restores or recovers the cluster
	History string // names what the cluster writes
}

// Token is the name of an object that marks a writer.
type Token struct {
	Writer
	Serial uint64
	Random string
	Series string // see [Ledger]
}

func (t Token) String() string {
	return fmt.Sprintf("%d_%s_%d_%s_%s", t.Epoch, t.History, t.Serial, t.Random, t.Series)
}

var tokenPattern = regexp.MustCompile(`^(\d+)_([[:alnum:]-]*)_(\d+)_([[:alnum:]]*)_([[:alnum:]-]{1,40})$`)

// Parse parses the name of an object, and reports whether it is a token.
func Parse(name string) (t Token, ok bool) {
	m := tokenPattern.FindStringSubmatch(name)
	if m == nil {
		return t, false
	}
	epoch, _ := strconv.ParseUint(m[1], 10, 64) // an overflow fails the comparison below
	serial, _ := strconv.ParseUint(m[3], 10, 64)
	t = Token{Writer{epoch, m[2]}, serial, m[4], m[5]}
	return t, t.String() == name
}
