package seeds

import (
	"slices"
	"testing"
)

func TestVariableChoosesTheSeeds(t *testing.T) {
	for value, want := range map[string][]uint64{"": {0, 1, 2}, "70": {70, 71, 72}} {
		t.Setenv("TRIVET_SEED", value)
		if got := List(3); !slices.Equal(got, want) {
			t.Errorf("TRIVET_SEED=%s: seeds = %v, want %v", value, got, want)
		}
	}
}

func TestInvalidSeedPanics(t *testing.T) {
	t.Setenv("TRIVET_SEED", "fresh")
	defer func() { recover() }()

	t.Errorf("First() = %d, want a panic", First())
}
