package doctor

import (
	"context"
	"slices"
	"sync"
	"time"

	"trivet/internal/base/timing"
	"trivet/node/health"
)

// manyElections within electionWindow is more than a rolling restart causes.
const (
	manyElections  = 6
	electionWindow = 15 * time.Minute
)

// termHistory records when increases of the Raft term were observed.
type termHistory struct {
	mu        sync.Mutex
	term      uint64
	elections []time.Time
}

// note records the current term and returns the number of elections within electionWindow.
func (h *termHistory) note(term uint64, now time.Time) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.term != 0 && term > h.term {
		h.elections = append(h.elections, slices.Repeat([]time.Time{now}, int(term-h.term))...)
	}
	h.term = max(h.term, term)
	h.elections = slices.DeleteFunc(h.elections, func(t time.Time) bool {
		return now.Sub(t).Abs() > electionWindow
	})
	return len(h.elections)
}

// elections warns if the cluster keeps changing its leader.
func (d *checkup) elections(context.Context) []health.Finding {
	if d.node.Raft.Ready() != nil {
		return nil // this node's term may be out of date
	}
	n := d.node.terms.note(d.node.Raft.Status().Term, d.node.Now())
	if n < manyElections {
		return nil
	}
	return []health.Finding{{
		Check:  health.Say("elections"),
		Status: health.Warn,
		Found:  health.Say("elections-many", n, electionWindow),
		Advice: electionsAdvice(time.Duration(d.node.Settings.Heartbeat)),
	}}
}

func electionsAdvice(heartbeat time.Duration) health.Phrase {
	if heartbeat < timing.DefaultHeartbeat {
		return health.Say("elections-heartbeat-advice", heartbeat, timing.DefaultHeartbeat)
	}
	return health.Say("elections-advice")
}
