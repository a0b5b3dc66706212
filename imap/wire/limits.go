package wire

import (
	"cmp"
	"errors"
	"fmt"
)

// Defaults of Limits.
const (
	DefaultLine     = 64 << 10  // bytes of a command without its literals
	DefaultLiteral  = 64 << 10  // bytes of one literal that is kept in memory
	DefaultLiterals = 128       // literals in one command
	DefaultInMemory = 256 << 10 // bytes of all in-memory literals of one command
	DefaultDepth    = 32        // nested parentheses
	DefaultDiscard  = 1 << 20   // bytes of a refused command read and thrown away
)

// Limits bounds the memory that one command can use. A zero field means its default.
type Limits struct {
	Line     int   // bytes of all lines of a command, literals not counted
	Literal  int64 // bytes of a literal that is kept in memory (streamed ones bring their own limit)
	Literals int   // literals of either kind in one command
	InMemory int64 // bytes of all literals in memory of one command
	Depth    int   // nested parentheses
	Discard  int64 // bytes of a refused command to skip before closing the connection
}

func (l Limits) withDefaults() Limits {
	l.Line = cmp.Or(max(l.Line, 0), DefaultLine)
	l.Literal = cmp.Or(max(l.Literal, 0), DefaultLiteral)
	l.Literals = cmp.Or(max(l.Literals, 0), DefaultLiterals)
	l.InMemory = cmp.Or(max(l.InMemory, 0), DefaultInMemory)
	l.Depth = cmp.Or(max(l.Depth, 0), DefaultDepth)
	l.Discard = cmp.Or(max(l.Discard, 0), DefaultDiscard)
	return l
}

// ErrFlood means that a refused command is too long to skip. The connection must be closed, because
// the following bytes are not commands.
var ErrFlood = errors.New("wire: refused input is too long to skip; close the connection")

// ErrNotUTF7 says that a mailbox name is not in modified UTF-7 (RFC 3501 section 5.1.3).
var ErrNotUTF7 = errors.New("wire: mailbox name is not modified UTF-7")

// SyntaxError reports a malformed command. The response is BAD with Text.
type SyntaxError struct {
	Text string // for the client; holds no bytes of the command
	Pos  int    // offset in the line where decoding stopped
}

func (e *SyntaxError) Error() string { return fmt.Sprintf("%s (at byte %d)", e.Text, e.Pos) }

// NameError reports an invalid mailbox name in a well-formed command. The response is NO.
//
// As a pattern of LIST or LSUB, such a name matches nothing instead.
type NameError struct {
	Text string // for the client
}

func (e *NameError) Error() string { return e.Text }

// TooBigError is a literal over its limit: the answer is NO or BAD with TOOBIG.
type TooBigError struct {
	Size, Limit int64
}

func (e *TooBigError) Error() string {
	return fmt.Sprintf("literal of %d bytes is over the limit of %d", e.Size, e.Limit)
}
