package engine

import (
	"context"
	"time"

	"trivet/internal/storage/disk"
)

// rewriteEvery is the delay between attempts to write to a failed disk.
const rewriteEvery = time.Second

// AwaitRestart blocks until an fsync has failed and the disk is writable again, and returns the
// failure. The process must then restart. Until then the node serves reads and refuses writes,
// so a single node on a dead disk does not restart in a loop.
// AwaitRestart returns nil when ctx ends.
func (e *Engine) AwaitRestart(ctx context.Context) error {
	m := e.machine
	select {
	case <-m.disk.Failed():
	case <-ctx.Done():
		return nil
	}

	e.cfg.Logger.Error("writes are refused until this node has restarted", "error",
		m.disk.Check())
	for m.rewriteWALs() != nil {
		select {
		case <-time.After(rewriteEvery):
		case <-ctx.Done():
			return nil
		}
	}
	return m.disk.Check()
}

func (m *Machine) rewriteWALs() error {
	m.mu.Lock() // excludes the writer
	defer m.mu.Unlock()
	return disk.RewriteWALs(m.dir)
}
