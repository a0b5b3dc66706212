package main

import "testing"

func TestHeadroomIsForSmallHeapsOnly(t *testing.T) {
	for live, want := range map[uint64]int{0: 400, 3 << 20: 400, 8 << 20: 200, 1 << 30: 100} {
		if got := gcPercent(live, maxHeadroom); got != want {
			t.Errorf("GOGC is %d with %d bytes live, want %d", got, live, want)
		}
	}
}
