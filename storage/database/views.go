package database

import (
	"context"
)

// runOnViews executes a statement of a transaction on virtual tables. They have no snapshots: each
// statement sees the current data.
func (s *Session) runOnViews(ctx context.Context, in Statement, sink Sink) (out Outcome, rest string, err error) {
	if in.ending() == "" {
		if err := s.catchUp(ctx, in.Arrival); err != nil {
			return out, "", err
		}
	}

	out, rest, control, err := s.runReading(ctx, in, s.tx.privilege, sink)
	if err != nil || !control {
		return out, rest, err
	}

	switch {
	case out.Kind.Savepoint != "": // there is nothing to roll back
	case out.Kind.Transaction == "BEGIN":
		err = fail(StateInTransaction, "", "there is already a transaction in progress")
	case out.Kind.Transaction != "":
		s.end()
	default:
		err = fail(StateDenied, "", "permission denied: these views are read only")
	}
	return out, rest, err
}

// runAllOnViews executes read statements on virtual tables, and buffers their rows.
func (s *Session) runAllOnViews(ctx context.Context, statements []Statement, privilege Privilege) (JobResult, error) {
	if err := s.catchUp(ctx, 0); err != nil {
		return JobResult{}, err
	}

	var result JobResult
	left := s.db.engine.Limits.ReturnBytes
	for _, in := range statements {
		in.Account = s.Account
		rows := Rows{maxBytes: max(left, 1)}

		out, rest, control, err := s.runReading(ctx, in, privilege, &rows)
		switch {
		case err != nil:
			return JobResult{}, err
		case control:
			return JobResult{}, fail(StateDenied, "", "permission denied: these views are read only")
		case verbOf(rest) != "":
			return JobResult{}, errSeveral
		}

		left -= rows.size
		result.Outcomes = append(result.Outcomes, out)
		result.Rows = append(result.Rows, rows)
	}
	return result, nil
}
