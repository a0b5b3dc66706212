package certs

import (
	"testing"
	"time"
)

func TestPauseOfAClockAheadIsOver(t *testing.T) {
	now := time.Now()
	for left, want := range map[time.Duration]bool{0: false, time.Minute: true, maxHold: true, 17520 * time.Hour: false} {
		if got := mustWait(now, now.Add(left)); got != want {
			t.Errorf("with %v left: %t", left, got)
		}
	}
}
