package raft

import (
	"slices"
	"testing"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

func TestConflictingNodeKeepsItsData(t *testing.T) {
	need.FullRun(t)
	for name, test := range map[string]struct{ sameTerm, compacted, cold bool }{
		"in a later term":    {},
		"in the same term":   {sameTerm: true},
		"after a compaction": {sameTerm: true, compacted: true},
		"as a candidate":     {sameTerm: true, cold: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := newRollback(t, test.sameTerm)
			r.back.cfg.LogBytes, r.lagging.cfg.LogBytes = 1, 1
			back, lagging := r.resume(r.back), r.resume(r.lagging)
			want := []string{"early", "other"}
			if test.compacted {
				want = append(want, slices.Repeat([]string{"more"}, 20)...)
			}
			for _, data := range want[1:] {
				mustPropose(t, r.leader().Node, data)
			}
			r.expect(want...)

			for _, n := range []*testNode{back, lagging} {
				if test.compacted && n.Snapshot(t.Context()) != nil {
					t.Fatal("no snapshot")
				}
				r.crash(n)
			}

			r.resume(back)
			if !test.cold {
				r.resume(lagging)
				r.leader()
			}
			newest := r.resume(r.newest)
			if test.cold {
				term := newest.Status().Term
				newest.transport.electNow()
				await.True(t, "an election", func() bool { return newest.Status().Term > term })
				r.resume(lagging)
			}

			await.True(t, "a conflict", func() bool { return newest.Diverged() != nil })
			r.crash(newest)
			r.expect(want...)

			newest = r.resume(newest)
			if got := newest.ledger.data(); newest.Diverged() == nil || !slices.Equal(got, []string{"early", "late"}) {
				t.Fatalf("after a restart it has %q and the conflict %v", got, newest.Diverged())
			}

			r.crash(newest)
			if err := Recover(newest.cfg); err != nil {
				t.Fatal(err)
			}
			waitReady(t, r.resume(newest).Node)
		})
	}
}

func TestHistoriesConflict(t *testing.T) {
	own := history{spans: []span{{1, 1, 10, 100}, {3, 11, 20, 300}}}
	for name, test := range map[string]struct {
		other          []span
		required, want uint64
	}{
		"none":                          {nil, 20, 0},
		"longer":                        {[]span{{1, 1, 10, 100}, {3, 11, 25, 300}, {4, 26, 30, 400}}, 20, 0},
		"replaces uncommitted entries":  {[]span{{1, 1, 10, 100}, {3, 11, 15, 300}, {4, 16, 30, 400}}, 15, 0},
		"replaces applied entries":      {[]span{{1, 1, 10, 100}, {3, 11, 15, 300}, {4, 16, 30, 400}}, 16, 16},
		"lacks applied entries":         {[]span{{1, 1, 10, 100}, {3, 11, 15, 300}}, 18, 16},
		"has another leader in a term":  {[]span{{1, 1, 10, 100}, {3, 11, 30, 301}}, 10, 11},
		"lacks the beginning of a term": {[]span{{3, 15, 30, 0}}, 20, 0},
		"begins later":                  {[]span{{9, 50, 60, 900}}, 20, 0},
	} {
		other := decodeHistory(history{spans: test.other}.encode())
		if got := own.conflict(other, test.required); got != test.want {
			t.Errorf("%s: conflict at %d, want %d", name, got, test.want)
		}
	}
}

func TestHistoryOutlastsTheLog(t *testing.T) {
	c := newCluster(t, func(cfg *Config) { cfg.LogBytes = 1 })
	n := c.first("n1")
	for round := range 4 {
		for range 3 * round {
			mustPropose(t, n.Node, "entry")
		}
		if round == 2 && n.Snapshot(t.Context()) != nil {
			t.Fatal("no snapshot")
		}

		before := n.history()
		c.crash(n)
		n = c.start(n.cfg, n.ledger)
		waitReady(t, n.Node)
		if got := n.log.markers.history.through(before.end()); !slices.Equal(got.spans, before.spans) {
			t.Fatalf("after a restart the history is %v, want %v", got.spans, before.spans)
		}
	}
}

func TestAddressIsNoHistory(t *testing.T) {
	for _, raw := range []string{"", "n1", "mx1.example.org:7000"} {
		if h := decodeHistory([]byte(raw)); h.committed != 0 || h.spans != nil {
			t.Errorf("%q decodes to %v", raw, h)
		}
	}
}
