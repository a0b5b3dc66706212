package raft

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// copyName is the file that exists from MarkCopy until the node has caught up. It is empty unless the copy
	// is trusted.
	copyName = "copy"
	// copyPatience is how long a copy waits for a leader before it logs the way out.
	copyPatience = 3 * time.Second

	hintCopy = "start all voters; if one is lost for good, run 'trivet cluster trust-copy', " +
		"which gives up the changes that only that node has"
)

var errCopy = errors.New("this node runs on copied files, and has not caught up")

// MarkCopy records that the files of a stopped node in dir are a copy, so it may have forgotten entries and
// votes. Until it has caught up, it helps to elect only the newest log of all voters.
func MarkCopy(dir string) error {
	if err := makeDir(dir); err != nil {
		return err
	}
	return replaceFile(filepath.Join(dir, copyName), nil, noFailpoint)
}

// logEnd identifies the last entry of a log.
type logEnd struct{ Term, Index uint64 }

// before reports whether a log is older than another, as elections compare them.
func (e logEnd) before(other logEnd) bool {
	return e.Term < other.Term || e.Term == other.Term && e.Index < other.Index
}

func (n *Node) logEnd() logEnd {
	mark := n.log.markers.last()
	if h := n.history(); h.end() > mark.Index {
		return logEnd{h.spans[len(h.spans)-1].Term, h.end()}
	}
	return logEnd{mark.Term, mark.Index}
}

// standing is a voter's answer to a copy.
type standing struct {
	Term    uint64
	Log     logEnd
	Voters  []string
	Copy    bool // it may have forgotten entries too
	Applied uint64
}

// copyGuard keeps a copy from electing a leader that lacks acknowledged entries.
// It is safe for concurrent use. mu protects answers.
type copyGuard struct {
	node    *Node
	marked  atomic.Bool
	trusted atomic.Bool // it votes freely, but has not caught up

	mu      sync.Mutex
	answers map[string]standing // the first of each voter
}

// load reads the mark.
func (g *copyGuard) load() error {
	text, err := os.ReadFile(filepath.Join(g.node.cfg.Dir, copyName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}

	g.marked.Store(len(text) == 0)
	g.trusted.Store(len(text) > 0)
	return err
}

// check returns an error if this node must not support a candidate, which may be itself.
func (g *copyGuard) check(b ballot) error {
	if !g.marked.Load() {
		return nil
	}
	if len(g.unheard()) > 0 {
		return errCopy
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	for _, voter := range g.answers {
		if b.log.before(voter.Log) || !b.preVote && b.term <= voter.Term {
			return errCopy
		}
	}
	return nil
}

// note records a voter's answer.
func (g *copyGuard) note(id string, s standing) {
	if !g.marked.Load() || !slices.Contains(g.node.voters(), id) {
		return
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	if _, known := g.answers[id]; !known {
		g.answers[id] = s
	}
}

// unheard returns the voters that have not answered.
func (g *copyGuard) unheard() []string {
	ids := g.node.voters()

	g.mu.Lock()
	defer g.mu.Unlock()
	for _, s := range g.answers {
		ids = append(ids, s.Voters...)
	}

	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id string) bool {
		_, answered := g.answers[id]
		return answered || id == g.node.cfg.NodeID
	})
}

// run asks the voters while the node is marked, and logs once that it waits.
func (g *copyGuard) run() {
	began, logged := time.Now(), false
	for g.marked.Load() && g.node.stop.Err() == nil {
		var asking sync.WaitGroup
		for _, id := range g.unheard() {
			asking.Go(func() { g.ask(id) })
		}
		asking.Wait()

		if err := g.waiting(); err != nil && !logged && time.Since(began) > copyPatience {
			g.node.cfg.Logger.Warn(err.Error(), "hint", hintCopy)
			logged = true
		}
		g.node.transport.pause(refusedPause)
	}
}

func (g *copyGuard) ask(id string) {
	ctx, cancel := context.WithTimeout(g.node.stop, handshakeTimeout)
	defer cancel()

	if s := g.node.askStanding(ctx, id); s != nil {
		g.note(id, *s)
	}
}

// askStanding returns another node's standing, or nil if it does not answer.
func (n *Node) askStanding(ctx context.Context, id string) (s *standing) {
	raw, err := n.rpc.call(ctx, nodeURL(id, pathStanding), nil, maxControlBody)
	if err != nil || json.Unmarshal(raw, &s) != nil {
		return nil
	}
	return s
}

func (g *copyGuard) serveStanding(w http.ResponseWriter, _ *http.Request) {
	n := g.node
	answerJSON(w, standing{Term: n.raft.CurrentTerm(), Log: n.logEnd(), Voters: n.voters(),
		Copy: g.marked.Load() || g.trusted.Load(), Applied: max(n.applier.applied.Load(), n.appliedEarlier)})
}

// waiting returns an error if there is no leader, and this or another voter is a copy.
func (g *copyGuard) waiting() error {
	if leader, _ := g.node.leader.current(); leader != "" {
		return nil
	}

	copies := g.copies()
	if len(copies) == 0 {
		return nil
	}
	return fmt.Errorf("the files of %s are a copy, which votes only once all voters have answered", strings.Join(copies, " and "))
}

// copies returns the voters that are marked, by their recent reports.
func (g *copyGuard) copies() []string {
	return slices.DeleteFunc(g.node.voters(), func(id string) bool {
		if id == g.node.cfg.NodeID {
			return !g.marked.Load()
		}
		latest, _ := g.node.members.reports.get(id)
		return !latest.Copy || time.Since(latest.at) > 2*recentReport
	})
}

// endAfterCatchUp ends the mark of a follower that has applied the leader's read index. It returns an error
// while the log is still behind, as after a snapshot, because elections compare logs.
func (g *copyGuard) endAfterCatchUp() error {
	if !g.marked.Load() {
		g.end("it has caught up") // it may be trusted
		return nil
	}

	leader, _ := g.node.leader.current()
	g.ask(leader)

	g.mu.Lock()
	leaders := g.answers[leader].Log
	g.mu.Unlock()

	applied := logEnd{g.node.raft.CurrentTerm(), g.node.applier.applied.Load()}
	if own := g.node.logEnd(); own.before(applied) || own.before(leaders) {
		return errCopy
	}

	g.end("it has caught up")
	return nil
}

// end lets the node vote like any other.
func (g *copyGuard) end(reason string) {
	if g.marked.Swap(false) {
		g.node.cfg.Logger.Info("this copy votes again: " + reason)
	} else if !g.trusted.Load() {
		return
	}

	g.trusted.Store(false)
	if err := removeFile(g.node.cfg.Dir, copyName); err != nil {
		g.node.cfg.Logger.Warn("after a restart, this node will count as a copy again", "error", err)
	}
}

// TrustCopies lets the copies among the reachable voters vote, and returns their IDs. Entries that only the
// missing voters have are then lost. It does nothing while there is a leader, from which the copies catch up.
func (n *Node) TrustCopies(ctx context.Context) (trusted []string, _ error) {
	n.members.poll(ctx)
	if n.copy.waiting() == nil {
		return nil, nil
	}

	for _, id := range n.copy.copies() {
		if id == n.cfg.NodeID {
			n.copy.trust()
		} else if _, err := n.rpc.call(ctx, nodeURL(id, pathTrust), nil, maxControlBody); err != nil {
			return trusted, &Error{Op: "trust the copy " + id, Kind: ErrUnavailable, Cause: err, Hint: "try again"}
		}
		trusted = append(trusted, id)
	}
	return trusted, nil
}

// trust lets the node vote. Its votes carry a doubt until it has caught up.
func (g *copyGuard) trust() {
	if !g.marked.Load() {
		return
	}
	if err := replaceFile(filepath.Join(g.node.cfg.Dir, copyName), []byte("trusted\n"), noFailpoint); err != nil {
		g.node.cfg.Logger.Warn("after a restart, this node must be trusted again", "error", err)
	}

	g.trusted.Store(true)
	g.marked.Store(false)
	g.node.cfg.Logger.Info("this copy votes again: an administrator trusts it")
}

func (g *copyGuard) serveTrust(http.ResponseWriter, *http.Request) { g.trust() }
