package raft

import (
	"encoding/binary"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// Here a leader with nothing to send never says by itself what is committed.
func TestFollowerLearnsWhatItAskedFor(t *testing.T) {
	var leader atomic.Pointer[Node]
	write := func(w http.ResponseWriter, r *http.Request) {
		if _, err := leader.Load().Propose(r.Context(), []byte("x")); err != nil {
			t.Error(err)
		}
		w.Write(binary.BigEndian.AppendUint64(nil, leader.Load().Announce(r.Context(), w.Header())))
	}

	c := newThreeNodeCluster(t, func(cfg *Config) {
		cfg.commitTimeout = time.Hour
		cfg.HeartbeatTimeout = 2 * time.Second
		cfg.LeaseTimeout = 2 * time.Second
		cfg.Handlers = map[string]http.Handler{"/write": http.HandlerFunc(write)}
	})

	leader.Store(c.leader().Node)
	for _, f := range c.followers() {
		answer, asked, err := f.AskLeader(testContext(t), "/write", nil, 8)
		if !asked || err != nil {
			t.Fatalf("got %v, %v, want a request without an error", asked, err)
		}
		if err := f.WaitApplied(testContext(t), binary.BigEndian.Uint64(answer)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestCommitIndexIsPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p pipeline
		var told []uint64
		for commit := range uint64(6) {
			told = append(told, p.paced(commit))
			time.Sleep(commitTimeout / 2)
		}

		if !slices.Equal(told, []uint64{0, 1, 1, 3, 3, 5}) {
			t.Errorf("told %v, want [0 1 1 3 3 5]", told)
		}
	})
}
