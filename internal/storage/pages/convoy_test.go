package pages

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"trivet/internal/storage/spill"
)

// Busy clients need little more than one round trip for each commit.
func TestDistantClientsShareGroups(t *testing.T) {
	const commits, roundTrip, work = 50, 40 * time.Millisecond, 200 * time.Microsecond
	for clients, most := range map[int]time.Duration{1: roundTrip, 16: roundTrip * 12 / 10} {
		synctest.Test(t, func(t *testing.T) {
			p := &Pipeline{File: emptyFile{}, Coming: func() int { return 0 },
				Propose: func(_ context.Context, base uint64, _ *Overlay, _ []RowChange) (uint64, error) {
					time.Sleep(roundTrip)
					return base + 1, nil
				}}

			var turn sync.Mutex
			commit := func() error {
				o := NewOverlay(&spill.Space{Resident: 1, Disk: &spill.Disk{}, Take: func(int64) bool { return true }, Give: func(int64) {}})
				o.Rebase(Empty{}, 1, false)
				o.write(make([]byte, Size), 0)

				turn.Lock()
				ticket, err := p.Add(t.Context(), o, nil)
				turn.Unlock()
				if err == nil {
					_, err = ticket.Wait()
				}
				return err
			}

			began := time.Now()
			var running sync.WaitGroup
			for client := range clients {
				running.Go(func() {
					for range commits {
						time.Sleep(time.Duration(client) * work)
						if err := commit(); err != nil {
							t.Error(err)
						}
					}
				})
			}
			running.Wait()

			if each := time.Since(began) / commits; each > most {
				t.Errorf("a commit of %d clients takes %v, want at most %v", clients, each, most)
			}
		})
	}
}

func TestConvoyGivesUpOnClientsThatPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c convoy
		waits := 0
		for range 100 {
			c.note(5, 5, 40*time.Millisecond)
			if c.wait(5) > 0 {
				waits++
			}
		}

		if waits != 15 {
			t.Errorf("%d of 100 groups have waited, want 15", waits)
		}
	})
}
