package scripts

import (
	"context"
	"errors"
	"fmt"

	"trivet/internal/mail/sieve"
	"trivet/storage/engine"
)

// Limits of an account's scripts.
const (
	MaxScripts    = 64
	MaxTotalBytes = 1 << 20
	MaxName       = 128 // characters (RFC 5804 section 1.6)
)

// The causes of refusals, for [errors.Is].
var (
	ErrNotFound = errors.New("there is no script with this name")
	ErrExists   = errors.New("another script has the new name")
	ErrActive   = errors.New("the script is active; deactivate it first")
	ErrTooLarge = fmt.Errorf("a script can have at most %d KiB", sieve.MaxScriptBytes>>10)
	ErrTooMany  = fmt.Errorf("an account can have at most %d scripts; delete one", MaxScripts)
	ErrQuota    = fmt.Errorf("an account's scripts can have at most %d KiB in total; delete one",
		MaxTotalBytes>>10)
	ErrName = fmt.Errorf("a name must have 1 to %d characters, and no control characters", MaxName)
)

var kinds = map[error]engine.Kind{
	ErrNotFound: engine.KindNotFound, ErrExists: engine.KindExists, ErrActive: engine.KindInvalid,
	ErrTooLarge: engine.KindTooLarge, ErrTooMany: engine.KindOverQuota,
	ErrQuota: engine.KindOverQuota, ErrName: engine.KindInvalid,
}

func (n named) op() string { return "script " + engine.Quote(n.Name) }

// refuse returns a refusal in the form that the log can carry, which has no wrapped error.
func (n named) refuse(cause error) error { return engine.Fail(n.op(), kinds[cause], cause.Error()) }

// withCause makes an error from refuse wrap its cause again.
func withCause(err error) error {
	if e, ok := errors.AsType[*engine.Error](err); ok {
		for cause := range kinds {
			if e.Hint == cause.Error() {
				return &engine.Error{Op: e.Op, Kind: e.Kind, Err: cause}
			}
		}
	}
	return err
}

func (s *Store) propose(ctx context.Context, kind *engine.Command, body any) error {
	return withCause(s.engine.Decide(ctx, kind, body))
}
