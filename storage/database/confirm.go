package database

import (
	"context"
)

// A write that enters the log proves that its node had the newest state. Other work on the writer proves
// nothing: a leader that was frozen and deposed would answer "UPDATE 0" from its outdated file. So a
// statement with [Statement.Confirm] that leaves no entry costs a question to the majority instead.

// SetBarrier sets the function that waits until this node has applied every acknowledged write. Without
// it, no other node can write.
func (e *Engine) SetBarrier(f func(context.Context) error) { e.barrier.Store(&f) }

// CatchUp calls the function of [Engine.SetBarrier], if there is one.
func (e *Engine) CatchUp(ctx context.Context) error {
	if f := e.barrier.Load(); f != nil {
		return (*f)(ctx)
	}
	return nil
}

// proof is taken before work on the writer, to show afterwards that the work saw the newest state.
type proof struct {
	term     uint64 // that this node led; 0 if nothing is left to prove
	proposed uint64 // [writer.proposed] at that time
}

// beginProof waits until a leader has the commits of its predecessors, or until another node has caught up.
func (wr *writer) beginProof(ctx context.Context) (proof, error) {
	e := wr.d.engine
	p := proof{e.leaderTerm(), wr.proposed.Load()}
	if p.term == 0 {
		return p, e.CatchUp(ctx)
	}
	return p, e.Cluster().WaitSettled(ctx)
}

// finishProof returns nil if this node still led after p was taken. The work's commit must have ended. After
// an error the work has changed nothing, and after [ErrVersion] the new leader can repeat it.
func (wr *writer) finishProof(ctx context.Context, p proof) error {
	if p.term == 0 || wr.logged.Load() > p.proposed {
		return nil
	}

	if err := wr.d.engine.CatchUp(ctx); err != nil {
		return err
	}
	if wr.d.engine.leaderTerm() != p.term {
		return ErrVersion
	}
	return nil
}

// needsProof reports whether the job's result must come from the newest state. One that was sent to the leader
// of another term is refused anyway.
func (wr *writer) needsProof(j *job) bool {
	return len(j.Statements) > 0 && j.Statements[0].Confirm && !j.isForOtherTerm(wr.d.engine.leaderTerm())
}

// confirmStep runs before a statement of a transaction. A query's rows leave at once, so it asks the majority
// now. A write leaves that to COMMIT.
func (t *sharedTx) confirmStep(ctx context.Context, in Statement) (err error) {
	switch {
	case !in.Confirm:
	case in.isQuery():
		err = t.wr.d.engine.CatchUp(ctx)
	default:
		t.proof, err = t.wr.beginProof(ctx)
	}
	return err
}

// isQuery reports whether the statement may show rows without writing any.
func (in Statement) isQuery() bool {
	switch in.verb() {
	case "SELECT", "WITH", "VALUES":
		return true
	}
	return false
}

// locally is the context key of [Locally].
type locally struct{}

// Locally returns a context whose statements read this node's copy, whatever their session's consistency.
func Locally(ctx context.Context) context.Context { return context.WithValue(ctx, locally{}, true) }
