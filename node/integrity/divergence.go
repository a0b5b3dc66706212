package integrity

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"time"
)

// pathDivergence asks a node to compare its state with the others' at an audit's index, and to
// replace it if a majority agrees on a different checksum: ?index=N.
const pathDivergence = "/doubt"

// divergenceTimeout limits a request to pathDivergence.
const divergenceTimeout = 10 * time.Second

// majority returns the checksum that more than half of the members have, if there is one.
func majority(compared []Comparison) (checksum string, ok bool) {
	votes := map[string]int{}
	for _, c := range compared {
		if c.Checksum == "" {
			continue
		}
		if votes[c.Checksum]++; votes[c.Checksum] > len(compared)/2 {
			return c.Checksum, true
		}
	}
	return "", false
}

// resolveDivergence tells each node whose checksum differs from the majority's to check for itself.
// If this node differs, it abandons its state.
func (c *Checker) resolveDivergence(ctx context.Context, index uint64, compared []Comparison) {
	if err := c.noteDiffering(ctx, compared); err != nil {
		c.Log.Warn("cannot record the comparison of the states", "error", err)
	}

	right, ok := majority(compared)
	if !ok {
		return
	}
	for _, comparison := range compared {
		switch {
		case comparison.Checksum == "" || comparison.Checksum == right:
		case comparison.Node == c.ID():
			c.abandon(index)
		default:
			if err := c.reportDivergence(ctx, comparison.Node, index); err != nil {
				c.Log.Warn("cannot notify a node that its state differs", "node", comparison.Node,
					"error", err)
			}
		}
	}
}

func (c *Checker) reportDivergence(ctx context.Context, id string, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, divergenceTimeout)
	defer cancel()
	response, err := c.GetFromPeer(ctx, id, fmt.Sprintf("%s?index=%d", pathDivergence, index))
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// serveDivergence handles a report that this node's state differs. It does not trust the report,
// but collects the other nodes' checksums itself.
func (c *Checker) serveDivergence(w http.ResponseWriter, r *http.Request) {
	index, err := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	if err != nil {
		http.Error(w, "index is not a number", http.StatusBadRequest)
		return
	}
	if _, known := c.Store.AuditResult(index); !known {
		http.Error(w, "there is no such audit", http.StatusNotFound)
		return
	}
	ctx := r.Context()
	members, err := c.Raft.Members(ctx)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	compared, err := c.compareAs(ctx, index, members)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	own, _ := c.Store.AuditResult(index)
	if right, ok := majority(compared); ok && own.Sum != "" && right != own.Sum {
		c.abandon(index)
	}
}

func (c *Checker) abandon(index uint64) {
	c.Store.Machine().Abandon(fmt.Errorf("at entry %d its checksum differed from that of the majority",
		index))
}
