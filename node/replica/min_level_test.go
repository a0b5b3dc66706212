package replica

import (
	"context"
	"testing"

	"trivet/storage"
	"trivet/storage/engine"
)

// countingLog counts its proposals.
type countingLog int

func (l *countingLog) Propose(context.Context, []byte) ([]byte, error) {
	*l++
	return nil, nil
}

func TestNothingIsProposedBelowMinLevel(t *testing.T) {
	for _, test := range []struct {
		name     string
		ctx      context.Context
		level    int
		proposed bool
	}{
		{"a write below the level", t.Context(), engine.MinLevel - 1, false},
		{"the raise", AtAnyLevel(t.Context()), engine.MinLevel - 1, true},
		{"a write at the level", t.Context(), engine.MinLevel, true},
	} {
		var proposals countingLog
		_, err := minLevelLog{&proposals, func() int { return test.level }}.Propose(test.ctx, nil)

		refused := err != nil && storage.KindOf(err) == storage.KindUnavailable
		if (proposals == 1) != test.proposed || refused == test.proposed {
			t.Errorf("%s: %d proposals and the error %v, want it proposed: %t", test.name, proposals, err, test.proposed)
		}
	}
}
