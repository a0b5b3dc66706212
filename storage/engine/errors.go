package engine

import (
	"context"
	"errors"
	"strings"

	"trivet/internal/storage/disk"
)

// Kind classifies an [Error]. Each protocol maps the kinds to its own codes in one table.
type Kind uint8

// The kinds of error.
const (
	KindInternal    Kind = iota // a defect or a failing disk; see the log
	KindNotFound                // the object does not exist
	KindExists                  // the object already exists
	KindInvalid                 // the request is invalid
	KindOverQuota               // the account's quota is used up
	KindHasChildren             // the mailbox has child mailboxes (RFC 9051 section 6.3.5)
	KindTooLarge                // a size limit is exceeded
	KindUnavailable             // this node cannot serve now; nothing was stored
	KindUnknown                 // the outcome is unknown; a retry is safe only with the same request ID
	KindDiskFull                // no disk space; nothing was stored
	KindNoQuorum                // no majority is reachable; nothing was stored
	KindDenied                  // not permitted
	KindLimited                 // a rate limit is exceeded; the hint says when to retry
)

var kindNames = [...]string{"internal error", "not found", "already exists", "invalid",
	"over quota",
	"has children", "too large", "unavailable", "outcome unknown", "disk full", "no quorum",
	"denied", "over a limit"}

func (k Kind) String() string {
	if int(k) < len(kindNames) {
		return kindNames[k]
	}
	return "error"
}

// Error is the type of the errors that the storage packages return.
type Error struct {
	Op   string // the operation, such as "create account bob@example.org"
	Kind Kind
	Hint string // what to do next; may be empty
	Err  error  // the cause; may be nil
}

func (e *Error) Error() string {
	var b strings.Builder
	if e.Op != "" {
		b.WriteString(e.Op)
		b.WriteString(": ")
	}

	if e.Err != nil {
		b.WriteString(e.Err.Error())
	} else {
		b.WriteString(e.Kind.String())
	}

	if e.Hint != "" {
		b.WriteString("; ")
		b.WriteString(e.Hint)
	}
	return b.String()
}

func (e *Error) Unwrap() error { return e.Err }

// KindOf returns the kind of err: that of the outermost [Error] in its chain, or KindInternal.
func KindOf(err error) Kind {
	var e *Error
	if errors.As(err, &e) {
		return e.Kind
	}
	return KindInternal
}

// Fail returns an error without a cause. From an apply function it refuses the command.
func Fail(op string, kind Kind, hint string) *Error {
	return &Error{Op: op, Kind: kind, Hint: hint}
}

// ReadError wraps the error of a read in an [Error]. It returns nil for nil.
func ReadError(op string, err error) error {
	var e *Error
	switch {
	case err == nil:
		return nil
	case errors.As(err, &e):
		return e
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return &Error{Op: op, Kind: KindUnavailable, Err: err}
	}
	return &Error{Op: op, Err: err}
}

// IsDiskFull reports whether err comes from a full disk or an exhausted disk quota.
func IsDiskFull(err error) bool { return disk.IsFull(err) }

// openKind returns the kind for a failed file operation: KindDiskFull or KindInternal.
func openKind(err error) Kind {
	if IsDiskFull(err) {
		return KindDiskFull
	}
	return KindInternal
}
