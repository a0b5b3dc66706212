// Package state stores whether a cluster is the original, a copy or a trial, and tells how far its
// state has come.
package state

import (
	"context"
	"sync/atomic"
	"time"

	"trivet/storage/engine"
)

// Mode says what a cluster is in relation to the server that its data comes from.
type Mode string

// The modes.
const (
	Active Mode = "active" // the original
	Copy   Mode = "copy"   // started from copied files, or moved to another disk
	Trial  Mode = "trial"  // restored with --test
)

const settingMode = "gate.mode"

// Store reads and writes the mode.
type Store struct {
	engine   *engine.Engine
	settings *engine.Generation
	cached   atomic.Pointer[cachedMode]
}

type cachedMode struct {
	mode       Mode
	generation uint64
}

// New returns the store of an engine that is not open yet.
func New(e *engine.Engine) *Store {
	e.Register(engine.Part{Commands: commands})
	return &Store{engine: e, settings: e.Follow(engine.SettingsChanged)}
}

// Mode returns the cluster's mode. If the state is unreadable, it returns the error together with
// the mode that it read last, or Active.
func (s *Store) Mode() (Mode, error) {
	generation := s.settings.Load()
	last := s.cached.Load()
	if last != nil && last.generation == generation {
		return last.mode, nil
	}
	value, err := s.engine.Setting(context.Background(), settingMode)
	switch {
	case err == nil:
	case engine.KindOf(err) == engine.KindNotFound:
		value = []byte(Active)
	case last != nil:
		return last.mode, err
	default:
		return Active, err
	}
	s.cached.Store(&cachedMode{Mode(value), generation})
	return Mode(value), nil
}

// SetMode changes the mode of all nodes, unless they have that mode already.
func (s *Store) SetMode(ctx context.Context, mode Mode) error {
	if current, err := s.Mode(); err != nil || current == mode {
		return err
	}
	return s.engine.SetSetting(ctx, settingMode, []byte(mode))
}

// LastChange returns the time of the last command in the state, or the zero time.
func (s *Store) LastChange(ctx context.Context) (time.Time, error) {
	times, err := engine.List(ctx, s.engine, `SELECT at FROM request ORDER BY "index" DESC LIMIT 1`, engine.FirstInteger)
	if len(times) == 0 {
		return time.Time{}, err
	}
	return engine.Millis(times[0]), err
}

// LastIndex returns the index of the last command in mail.db.
func (s *Store) LastIndex(ctx context.Context) (index uint64, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		index, err = engine.ReadApplied(c)
		return err
	})
	return index, err
}

// TrustClock calls [engine.Engine.TrustClock].
func (s *Store) TrustClock() { s.engine.TrustClock() }

// Leap calls [engine.Engine.Leap].
func (s *Store) Leap(ctx context.Context, behind uint64) error { return s.engine.Leap(ctx, behind) }

// FirstLeap calls [engine.Engine.FirstLeap].
func (s *Store) FirstLeap(ctx context.Context, behind uint64) error {
	return s.engine.FirstLeap(ctx, behind)
}

// HasLeapt calls [engine.Engine.HasLeapt].
func (s *Store) HasLeapt(ctx context.Context) (bool, error) { return s.engine.HasLeapt(ctx) }
