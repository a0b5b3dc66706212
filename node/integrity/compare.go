package integrity

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"trivet/node/clock"
	"trivet/raft"
	"trivet/storage"
)

// serveAudit waits for this node's checksum at an audit's log index, and responds with it.
func (c *Checker) serveAudit(w http.ResponseWriter, r *http.Request) {
	index, err := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	if err != nil {
		http.Error(w, "index is not a number", http.StatusBadRequest)
		return
	}
	sum, err := c.ownAudit(r.Context(), index)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(sum) // fails only if the peer has disconnected
}

func (c *Checker) ownAudit(ctx context.Context, index uint64) (storage.Checksum, error) {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	for {
		if sum, ok := c.Store.AuditResult(index); ok {
			return sum, nil
		}
		if !clock.Sleep(ctx, auditPoll) {
			return storage.Checksum{}, fmt.Errorf("no checksum of the state at index %d: %w",
				index, ctx.Err())
		}
	}
}

func (c *Checker) peerAudit(
	ctx context.Context, id string, index uint64,
) (sum storage.Checksum, err error) {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	response, err := c.GetFromPeer(ctx, id, fmt.Sprintf("%s?index=%d", pathAudit, index))
	if err != nil {
		return sum, err
	}
	defer response.Body.Close()
	return sum, json.NewDecoder(io.LimitReader(response.Body, maxAudit)).Decode(&sum)
}

// compareEvery is how often the leader has all nodes compare their states.
const compareEvery = 6 * time.Hour

func (c *Checker) reportDifferences(ctx context.Context) {
	index, compared, err := c.compare(ctx)
	if err != nil {
		c.Log.Warn("cannot compare the states of the nodes; will retry", "error", err)
	}
	for _, comparison := range compared {
		if len(comparison.Differs) > 0 {
			c.Log.Error("the states of two nodes differ; see 'trivet verify --compare' on both",
				"node", comparison.Node, "tables", comparison.Differs)
		}
	}
	c.resolveDivergence(ctx, index, compared)
}

// Comparison is the result of comparing one node's state with this node's at an audit's index.
type Comparison struct {
	Node     string   `json:"node"`
	Checksum string   `json:"checksum,omitempty"`
	Differs  []string `json:"differs,omitempty"` // tables that differ from this node's
	Problem  string   `json:"problem,omitempty"` // why the node could not be compared
}

// compare makes all nodes checksum their state at the same log index, and compares the results.
func (c *Checker) compare(ctx context.Context) (index uint64, compared []Comparison, err error) {
	members, err := c.Raft.Members(ctx)
	if err != nil || len(members) < 2 {
		return 0, nil, err
	}
	if index, err = c.Store.Audit(ctx); err != nil {
		return 0, nil, err
	}
	compared, err = c.compareAs(ctx, index, members)
	return index, compared, err
}

// compareAs collects and compares the members' checksums for the audit at index.
func (c *Checker) compareAs(
	ctx context.Context, index uint64, members []raft.Member,
) ([]Comparison, error) {
	own, err := c.ownAudit(ctx, index)
	if err != nil {
		return nil, err
	}
	compared := make([]Comparison, len(members))
	answered := make(chan struct{}, len(members))
	for i, m := range members {
		go func() {
			compared[i] = c.compareWith(ctx, m, own, index)
			answered <- struct{}{}
		}()
	}
	for range members {
		<-answered
	}
	return compared, nil
}

func (c *Checker) compareWith(
	ctx context.Context, m raft.Member, own storage.Checksum, index uint64,
) Comparison {
	if m.ID == c.ID() {
		return Comparison{Node: m.ID, Checksum: own.Sum}
	}
	sum, err := c.peerAudit(ctx, m.ID, index)
	if err != nil {
		return Comparison{Node: m.ID, Problem: err.Error()}
	}
	if sum.Schema != own.Schema {
		return Comparison{
			Node:    m.ID,
			Problem: "it runs another release; the states are compared once all nodes run the same",
		}
	}
	if sum.Sum == "" {
		return Comparison{
			Node:    m.ID,
			Problem: "its copy of a database is being replaced; try again in a moment",
		}
	}
	comparison := Comparison{Node: m.ID, Checksum: sum.Sum}
	for table, digest := range own.Tables {
		if sum.Tables[table] != digest {
			comparison.Differs = append(comparison.Differs, table)
		}
	}
	slices.Sort(comparison.Differs)
	return comparison
}
