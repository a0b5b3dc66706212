package database

import (
	"context"
	"testing"
)

func TestReadThatWaitsForItsTurnIsCancelled(t *testing.T) {
	f := newFixture(t, Limits{})
	s := f.session()
	running := s.db.engine.running
	for len(running) < cap(running) {
		running <- struct{}{}
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := s.db.reader(ctx); StateOf(err) != StateCanceled {
		t.Errorf("got %v, want the state %s", err, StateCanceled)
	}

	for len(running) > 0 {
		<-running
	}
}
