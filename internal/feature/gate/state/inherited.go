package state

import (
	"context"
	"time"

	"trivet/storage/engine"
)

// InheritLevel is the feature level from which the state records which waiting work a restored or
// copied server has inherited. The original may have done that work since.
const InheritLevel = 15

// Decision says what becomes of inherited work.
type Decision uint8

// The decisions.
const (
	Keep Decision = iota // it goes on waiting
	Release
	Discard
)

// Copied is emitted when a whole cluster turns out to be a copy. The parts pause their work, as they
// do for [engine.StandingAlone].
type Copied struct {
	Started int64 `cbor:"1,keyasint"` // when the copy was started, in Unix milliseconds
}

// Activated is emitted by 'trivet activate'. The parts end those pauses, and no others.
type Activated struct {
	Inherited Decision `cbor:"1,keyasint"`
}

var commands engine.Commands

var (
	kindCopied    = engine.Declare(&commands, 980, emit[Copied]).Since(InheritLevel)
	kindActivated = engine.Declare(&commands, 981, emit[Activated]).Since(InheritLevel)
)

func emit[Event any](t *engine.Tx, event Event) (any, error) { return nil, engine.Emit(t, event) }

// NoteCopy emits [Copied].
func (s *Store) NoteCopy(ctx context.Context, started time.Time) error {
	return s.engine.Decide(ctx, kindCopied, Copied{started.UnixMilli()})
}

// NoteActivation emits [Activated].
func (s *Store) NoteActivation(ctx context.Context, inherited Decision) error {
	return s.engine.Decide(ctx, kindActivated, Activated{inherited})
}
