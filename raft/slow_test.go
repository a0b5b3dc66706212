package raft

import (
	"testing"
	"time"
)

// speedOf returns the speed of a disk whose appends of some bytes have taken these milliseconds, one after the other.
func speedOf(bytes int64, milliseconds ...time.Duration) diskSpeed {
	var times appendTimes
	now := time.Now()
	for _, took := range milliseconds {
		ended := now.Add(took * time.Millisecond)
		times.note(now, ended, bytes)
		now = ended
	}
	return times.speed()
}

func TestWhichLeaderMakesWay(t *testing.T) {
	slow, fast := speedOf(0, 700, 700, 900, 700, 700), speedOf(0, 2, 2, 40, 2, 2)
	for name, test := range map[string]struct {
		leader, voter diskSpeed
		want          bool
	}{
		"slow":                       {slow, fast, true},
		"equally slow":               {slow, slow, false},
		"a little faster":            {slow, speedOf(0, 300, 300, 300, 300, 300), false},
		"the voter becomes slow too": {slow, speedOf(0, 2, 2, 2, 2, 700), false},
		"the voter is unmeasured":    {slow, speedOf(0, 2), false},
		"stalls of a busy machine":   {speedOf(0, 4000, 900, 3, 2000, 5000), fast, false},
		"briefly slow":               {speedOf(0, 200, 200, 200, 200, 200), fast, false},
		"large mail":                 {speedOf(16<<20, 700, 700, 700, 700, 700), fast, false},
	} {
		if got := test.voter.beats(test.leader); got != test.want {
			t.Errorf("%s: makes way: %v, want %v", name, got, test.want)
		}
	}
}
