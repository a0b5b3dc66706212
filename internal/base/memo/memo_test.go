package memo

import (
	"io"
	"testing"
)

func TestValuesLastForOneGeneration(t *testing.T) {
	var c Cache[string, int]
	for i, step := range []struct {
		asOf    uint64
		key     string
		failure error
		want    int // the step that has found the value
	}{
		{1, "a", nil, 0},
		{1, "a", nil, 0},
		{1, "b", nil, 2},
		{2, "a", nil, 3},
		{1, "a", nil, 4}, // a slow reader neither gets nor replaces the newer value
		{2, "a", nil, 3},
		{2, "b", io.EOF, 6},
		{2, "b", nil, 7},
	} {
		got, err := Get(&c, step.asOf, step.key, func() (int, error) { return i, step.failure })
		if got != step.want || err != step.failure {
			t.Errorf("step %d: got %d, %v, want %d, %v", i, got, err, step.want, step.failure)
		}
	}
}

func TestSizeIsBounded(t *testing.T) {
	var c Cache[int, int]
	for key := range maxEntries + 1 {
		Keep(&c, 1, key, 0)
	}
	if len(c.all) > maxEntries {
		t.Errorf("%d entries, want at most %d", len(c.all), maxEntries)
	}
}
