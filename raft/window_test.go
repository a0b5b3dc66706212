package raft

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestWindowGrowsWithDistance(t *testing.T) {
	const ms = time.Millisecond
	for name, test := range map[string]struct {
		responses []time.Duration
		want      int64
	}{
		"not measured": {nil, 2},
		"nearby":       {[]time.Duration{ms}, 2},
		"slow disk":    {[]time.Duration{50 * ms, ms, 50 * ms}, 2},
		"distant":      {[]time.Duration{60 * ms, 40 * ms}, 10},
		"very distant": {[]time.Duration{time.Second}, 16},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w window
			go func() {
				for t.Context().Err() == nil {
					w.sent(t.Context())
				}
			}()

			synctest.Wait()
			for _, took := range test.responses {
				w.answered(took)
			}
			synctest.Wait()
			for range maxWindow { // an earlier, larger window drains
				if test.responses != nil {
					w.answered(time.Hour)
				}
				synctest.Wait()
			}

			if got := w.unanswered.Load(); got != test.want {
				t.Errorf("%s: %d appends are unanswered, want %d", name, got, test.want)
			}
		})
	}
}
