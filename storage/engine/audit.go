package engine

import (
	"context"
	"sync"

	"trivet/internal/storage/dbfiles"
)

// auditsKept is the number of audit results that a node keeps.
const auditsKept = 8

// audits holds this node's checksums for the recent audit commands.
// It is safe for concurrent use: mu protects results and order.
type audits struct {
	mu      sync.Mutex
	running sync.WaitGroup
	results map[uint64]Checksum // by index
	order   []uint64
}

type audit struct{}

// Audit makes every node compute a checksum of its state at the same log index, and returns that
// index. The checksums are computed in the background; see [Engine.AuditResult].
func (e *Engine) Audit(ctx context.Context) (index uint64, err error) {
	_, err = e.Propose(ctx, kindAudit, nil, audit{}, &index)
	return index, err
}

// AuditResult returns this node's checksum for an audit, or false if it is not ready or no longer
// kept.
func (e *Engine) AuditResult(index uint64) (Checksum, bool) {
	a := &e.machine.audits
	a.mu.Lock()
	defer a.mu.Unlock()
	sum, ok := a.results[index]
	return sum, ok
}

// applyAudit only answers with the command's index. [Machine.startAudit] computes the checksum after
// the batch is committed.
func applyAudit(t *Tx, _ audit) (any, error) { return t.Index, nil }

// startAudit computes the checksum of the current state in the background. A failure is only
// logged, since the other nodes can still compare theirs. The caller holds mu.
func (m *Machine) startAudit(index uint64) {
	c, databases, err := m.freezeTables()
	if err != nil {
		m.log.Warn("audit failed", "index", index, "error", err)
		return
	}

	m.audits.running.Go(func() {
		defer c.close()
		defer databases.Close()

		sum, err := m.checksum(context.Background(), c, databases)
		if err != nil {
			m.log.Warn("audit failed", "index", index, "error", err)
			return
		}

		m.log.Debug("audit", "index", index, "checksum", sum.Sum)
		m.audits.add(index, sum)
	})
}

// freezeTables returns a consistent read-only view of mail.db and the users' databases. The caller holds
// mu.
func (m *Machine) freezeTables() (*Conn, *dbfiles.View, error) {
	c, err := openReader(mailFile(m.files.dir))
	if err != nil {
		return nil, nil, err
	}

	if _, err := c.Exec("BEGIN"); err != nil {
		c.close()
		return nil, nil, err
	}

	// The first read starts the snapshot.
	if _, err := c.Row("SELECT 1 FROM applied", nil); err != nil {
		c.close()
		return nil, nil, err
	}

	databases, err := m.freezeDatabases()
	if err != nil {
		c.close()
		return nil, nil, err
	}
	return c, databases, nil
}

func (a *audits) add(index uint64, sum Checksum) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if a.results == nil {
		a.results = map[uint64]Checksum{}
	}

	a.results[index] = sum
	a.order = append(a.order, index)
	if len(a.order) > auditsKept {
		delete(a.results, a.order[0])
		a.order = a.order[1:]
	}
}

// forget drops all results, after the state was replaced.
func (a *audits) forget() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.results = nil
	a.order = nil
}
