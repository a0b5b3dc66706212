package queue

import (
	"testing"
	"time"

	"trivet/storage"
)

func TestMissedChecksOfAnEarlierOutageDoNotCount(t *testing.T) {
	f := newFixture(t)
	q := New(Config{Store: f.Store, Node: "leader"})
	missing := map[string]int{}
	check := func(times int, holders ...string) {
		for range times {
			q.revokeGone(t.Context(), holders, missing)
		}
	}

	check(goneAfter-1, "absent")
	check(1) // it has restarted and given up its leases

	f.send(sample, nil, "ann@remote.example")
	wants := []storage.QueueWant{{Domain: "remote.example", Max: 1}}
	if _, n, err := f.Store.LeaseQueue(t.Context(), "absent", wants, time.Hour); n != 1 || err != nil {
		t.Fatalf("leased %d recipients: %v", n, err)
	}

	check(goneAfter-1, "absent")
	if r := f.list()[0]; r.State != storage.StateLeased {
		t.Fatalf("the lease ended before %d checks were missed: %+v", goneAfter, r)
	}

	check(1, "absent")
	if r := f.list()[0]; r.State != storage.StateDue {
		t.Errorf("the lease outlasts %d missed checks: %+v", goneAfter, r)
	}
}
