package raft

import (
	"context"
	"encoding/json"
	"net/http"
	"sync"
	"time"
)

// report is the status that a node reports about itself.
type report struct {
	Ready     bool
	Fault     string
	Replica   bool
	Applied   uint64
	Commit    uint64
	Version   string
	Level     int
	FreeBytes uint64
	Full      bool
	Clock     int64 // Unix time in nanoseconds

	Stalled       time.Duration // since commits were last known to work
	Unreachable   string
	LinkFault     string
	Disk          diskSpeed
	Diverged      bool
	Copy          bool // see MarkCopy
	AnswersCopies bool // always set: without it, 0.7.0 would take a pre-vote for the answer to a copy
}

func (ms *membership) report() report {
	free, _ := ms.node.log.reserve.available(time.Now())
	own := report{Ready: ms.node.Serving() == nil, Replica: ms.node.cfg.Replica, Applied: ms.node.applier.applied.Load(), Commit: ms.node.raft.CommitIndex(),
		Version: ms.node.cfg.Version, Level: ms.node.cfg.Level, FreeBytes: free, Full: ms.node.log.reserve.check(time.Now()) != nil,
		Clock: time.Now().UnixNano(), Stalled: ms.node.health.stalledFor(), Disk: ms.node.log.times.speed(),
		Diverged: ms.node.Diverged() != nil, Copy: ms.node.copy.marked.Load(), AnswersCopies: true}
	own.Unreachable, own.LinkFault = ms.node.mesh.unreachable()
	if fault := ms.node.Fault(); fault != nil {
		own.Fault = fault.Error()
	}
	return own
}

func (ms *membership) serveReport(w http.ResponseWriter, r *http.Request) {
	ms.node.mesh.noteCall(PeerID(r))
	answerJSON(w, ms.report())
}

// receivedReport is a node's latest report, with the time of its receipt.
type receivedReport struct {
	report
	at   time.Time
	skew time.Duration
}

// reports holds the latest report of each member.
// It is safe for concurrent use. mu protects last.
type reports struct {
	mu   sync.Mutex
	last map[string]receivedReport
}

func (r *reports) get(id string) (receivedReport, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	latest, ok := r.last[id]
	return latest, ok
}

// poll requests a report from every other member, and returns when all have answered or timed out.
func (ms *membership) poll(ctx context.Context) {
	if ms.node.rpc == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()

	var asked sync.WaitGroup
	for _, s := range ms.node.servers() {
		if string(s.ID) != ms.node.cfg.NodeID {
			asked.Go(func() { ms.pollOne(ctx, string(s.ID)) })
		}
	}
	asked.Wait()
}

// pollOne requests, stores and returns the report of one member.
func (ms *membership) pollOne(ctx context.Context, id string) (_ receivedReport, ok bool) {
	sent := time.Now()
	raw, err := ms.node.rpc.call(ctx, nodeURL(id, pathReport), nil, maxControlBody)
	latest := receivedReport{at: time.Now()}
	ms.noteRemoval(err)

	if err != nil || json.Unmarshal(raw, &latest.report) != nil {
		return latest, false
	}

	middle := sent.Add(latest.at.Sub(sent) / 2)
	latest.skew = time.Unix(0, latest.Clock).Sub(middle.Round(0)) // their wall clock against ours

	ms.reports.mu.Lock()
	defer ms.reports.mu.Unlock()

	ms.reports.last[id] = latest
	return latest, true
}
