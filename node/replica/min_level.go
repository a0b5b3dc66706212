package replica

import (
	"context"
	"fmt"

	"trivet/storage"
	"trivet/storage/engine"
)

type anyLevelKey struct{}

// AtAnyLevel returns a context whose writes are proposed below [engine.MinLevel] too. They must mean the same
// at every level, as the raise and plain settings do.
func AtAnyLevel(ctx context.Context) context.Context {
	return context.WithValue(ctx, anyLevelKey{}, true)
}

// HasOldState reports whether the node has a state, and that is below [engine.MinLevel]. The log need not be open.
func (r *Replica) HasOldState() bool { return r.Store.Level() < engine.MinLevel && !r.LacksState() }

// minLevelLog refuses to propose below [engine.MinLevel], where apply would drop the fields that it does not expect.
type minLevelLog struct {
	storage.Log
	level func() int // of the state
}

func (l minLevelLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if level := l.level(); level < engine.MinLevel && ctx.Value(anyLevelKey{}) == nil {
		return nil, &storage.Error{Op: "write", Kind: storage.KindUnavailable, Hint: "see 'trivet cluster status'",
			Err: fmt.Errorf("this node waits for feature level %d, and has %d", engine.MinLevel, level)}
	}
	return l.Log.Propose(ctx, command)
}
