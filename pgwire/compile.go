package pgwire

import (
	"context"

	"trivet/internal/pgsql/plpgsql"
)

// Compiler returns a compiler for the routines of the session's database.
func (l *local) Compiler(ctx context.Context) (plpgsql.Compiler, error) {
	if _, _, _, err := l.first(ctx, ""); err != nil {
		return plpgsql.Compiler{}, err
	}

	prepare := func(s *plpgsql.Statement) error {
		if s.Plan.System || s.Plan.Call != nil { // these do not run on the database
			return nil
		}
		_, err := l.session.sql.Describe(ctx, s.Plan.SQL)
		return err
	}

	env, err := (&procedure{e: l.session.executorFor(ctx)}).Env()
	return plpgsql.Compiler{Env: env, Prepare: prepare}, err
}
