package pgwire

import (
	"maps"

	"trivet/internal/sqlfunc"
)

// applyReport applies the effects that a statement's functions had on the session.
func (e *executor) applyReport(r *sqlfunc.Report) {
	if r == nil {
		return
	}
	if e.tx.context.Drawn == nil {
		e.tx.context.Drawn = map[int64]int64{}
	}
	maps.Copy(e.tx.context.Drawn, r.Drawn)
}
