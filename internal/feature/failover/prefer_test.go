package failover

import (
	"slices"
	"testing"
	"time"
)

func TestProbation(t *testing.T) {
	var p Probation
	var got []int
	for second := range 4010 {
		healthy := second != 3 && (second < 50 || second >= 4000)
		if p.Observe(healthy, time.Unix(int64(second), 0)) {
			got = append(got, second)
		}
	}

	if want := []int{9, 20, 41, 4005}; !slices.Equal(got, want) {
		t.Errorf("transfers at the seconds %v, want %v", got, want)
	}
}
