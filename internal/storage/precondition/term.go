package precondition

import (
	"context"
	"errors"
)

// ErrTermEnded means that a write was not stored, because its node is no longer the leader of its term.
var ErrTermEnded = errors.New("the leader has changed")

type termKey struct{}

// InTerm returns a context whose writes enter the log only while this node is the leader of term. Term 0
// lifts that condition.
func InTerm(ctx context.Context, term uint64) context.Context {
	return context.WithValue(ctx, termKey{}, term)
}

// Term returns the term that [InTerm] has set, or 0.
func Term(ctx context.Context) uint64 {
	term, _ := ctx.Value(termKey{}).(uint64)
	return term
}
