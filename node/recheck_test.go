package node

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"trivet/internal/feature"
	"trivet/node/doctor"
	"trivet/node/health"
)

func TestSlowCheckIsRepeatedWhileItFails(t *testing.T) {
	var runs atomic.Int32
	failsTwice := func(context.Context) []health.Finding {
		if runs.Add(1) > 2 {
			return nil
		}
		return []health.Finding{{ID: "passing", Status: health.Warn}}
	}

	n, _ := startNode(t)
	d := doctor.New(n.Replica, n.cluster, n.certs, n.zones, n.backups, n.spam)
	d.Declared = []feature.Check{{Topic: health.Site, Slow: true, Run: failsTwice}}

	in := doctor.Options{Offline: true, NoBlocklists: true}
	found, err := d.ObserveSlowly(t.Context(), in)
	for round, want := range []bool{true, true, false, false} {
		got := slices.ContainsFunc(found, func(f health.Finding) bool { return f.ID == "passing" })
		if err != nil || got != want {
			t.Fatalf("round %d: found = %t, %v; want %t", round, got, err, want)
		}

		found, err = d.Recheck(t.Context(), in, found)
	}

	if got := runs.Load(); got != 3 {
		t.Errorf("the check ran %d times, want 3", got)
	}
}

func TestOnlineSiteFindingLastsWithoutRecheck(t *testing.T) {
	n, _ := startNode(t)
	d := doctor.New(n.Replica, n.cluster, n.certs, n.zones, n.backups, n.spam)
	last := []health.Finding{{Topic: health.Site, ID: "lasting", Status: health.Warn}}

	found, err := d.Recheck(t.Context(), doctor.Options{}, last)
	if err != nil || len(found) != 1 || found[0].ID != "lasting" {
		t.Errorf("findings = %v, %v; want %v", found, err, last)
	}
}
