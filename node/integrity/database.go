package integrity

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"trivet/internal/base/work"
	"trivet/raft"
	"trivet/storage"
)

// pathDatabase returns a node's copy of a database once the node has applied a log index:
// ?database=ID&applied=INDEX.
const pathDatabase = "/database"

// Timeouts for fetching a database from another node.
const (
	copyAnswers = 2 * time.Second // wait for the serving node to apply the index
	copyTimeout = 10 * time.Minute
)

var repairBackoff = work.Backoff{First: 500 * time.Millisecond, Max: 30 * time.Second}

func (c *Checker) serveDatabase(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	id, err := strconv.ParseInt(query.Get("database"), 10, 64)
	applied, err2 := strconv.ParseUint(query.Get("applied"), 10, 64)
	if err != nil || err2 != nil {
		http.Error(w, "database and applied must be numbers", http.StatusBadRequest)
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), copyAnswers)
	defer cancel()
	if err := c.Raft.WaitApplied(ctx, applied); err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	if err := c.Store.SendDatabase(id, w); err != nil { // the receiver sees a short body
		c.Log.Warn("cannot send a database to another node", "database", id, "error", err)
	}
}

// databaseCopies gives access to the other nodes' copies of the databases.
type databaseCopies struct{ checker *Checker }

var _ storage.Copies = databaseCopies{}

// Others implements [storage.Copies].
func (c databaseCopies) Others(
	ctx context.Context,
) (others []storage.CopyHolder, leads bool, err error) {
	if err := c.checker.Raft.Diverged(); err != nil {
		return nil, false, err
	}

	members, err := c.checker.Raft.Members(ctx)
	for _, m := range members {
		if m.ID == c.checker.ID() {
			leads = m.Role == raft.RoleLeader
			continue
		}
		others = append(others, storage.CopyHolder{Node: m.ID, Votes: m.Role != raft.RoleLearner})
	}
	return others, leads, err
}

// Ask implements [storage.Copies].
func (c databaseCopies) Ask(
	ctx context.Context, node string, id int64, applied uint64,
) (io.ReadCloser, error) {
	response, err := c.checker.GetFromPeer(ctx, node,
		fmt.Sprintf("%s?database=%d&applied=%d", pathDatabase, id, applied))
	if err != nil {
		return nil, err
	}
	return response.Body, nil
}

// RepairDatabases replaces this node's outdated databases with other nodes' copies, until ctx ends.
func (c *Checker) RepairDatabases(ctx context.Context) {
	wait := time.NewTimer(0)
	defer wait.Stop()
	for tries := 1; ; tries++ {
		select {
		case <-ctx.Done():
			return
		case <-c.Store.Behind():
			tries = 1
		case <-wait.C:
		}
		attempt, cancel := context.WithTimeout(ctx, copyTimeout)
		if settled := c.Store.MendDatabases(attempt, databaseCopies{c}); !settled {
			wait.Reset(repairBackoff.After(tries))
		}
		cancel()
	}
}
