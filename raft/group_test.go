package raft

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestGroupWaitsForTheOneBefore(t *testing.T) {
	for name, c := range map[string]struct {
		takes, waits time.Duration // the group before; this one
		size         int
	}{
		"alone":        {0, 0, 1},
		"quick disk":   {maxGroupDelay / 2, maxGroupDelay / 2, 2},
		"distant peer": {time.Second, maxGroupDelay, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			g, before, begun := &groups{waiting: []proposal{{}}}, make(chan struct{}), time.Now()
			defer time.AfterFunc(c.takes, func() { close(before) }).Stop()
			defer time.AfterFunc(maxGroupDelay/4, func() { g.add(proposal{}) }).Stop()
			if size := len(g.gather(before)); size != c.size || time.Since(begun) != c.waits {
				t.Errorf("%s: %d proposals after %v", name, size, time.Since(begun))
			}
		})
	}
}
