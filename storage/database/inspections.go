package database

import (
	"context"
	"reflect"
	"slices"

	"trivet/internal/storage/sqliteos"
)

// Limits of the queries that the leader answers again.
const (
	maxRepeated      = 8
	maxRepeatedBytes = 64 << 10 // of each
)

// versionQuery is always among them, so that no kept answer is older than the version that the session reads.
const versionQuery = "PRAGMA schema_version"

// inspections saves a migration on a follower many round trips. Between its steps it asks much the same about
// the schema, so the leader answers the recent queries again with each change. An answer serves until the
// transaction's next statement, or the client's next input.
type inspections struct {
	recent  []inspection // the most recently used comes last
	arrival uint64       // the latest that the answers serve; 0 if there are none
}

type inspection struct {
	query Statement
	rows  *Rows // nil if they are unknown
}

// before returns the kept answer to a step, or nil. In that case it may add the recent queries to the step.
func (s *inspections) before(j *Job) *Rows {
	in := j.Statements[0]
	inspects := j.Step.Kind == stepInspect && in.Arrival != 0
	if inspects && in.Arrival <= s.arrival {
		return s.use(in).rows
	}

	s.arrival = 0
	switch {
	case inspects:
		s.use(in)
	case j.Step.Kind != stepRun || !in.redefines() || in.Arrival == 0:
		return nil
	}

	s.use(Statement{SQL: versionQuery})
	for _, known := range s.recent {
		j.Step.Inspections = append(j.Step.Inspections, known.query)
	}
	return nil
}

// after keeps the answers that a successful step has brought.
func (s *inspections) after(j *Job, a Answer) {
	in := j.Statements[0]
	switch {
	case s.arrival != 0 && !a.Step.Blocked:
		s.use(in).rows = &a.Result.Rows[0]
	case j.Step.Inspections != nil && len(a.Step.Inspected) == len(s.recent):
		s.arrival = in.Arrival
		for i, rows := range a.Step.Inspected {
			s.recent[i].rows = rows
		}
	}
}

// use makes a query the most recent one, and returns its entry.
func (s *inspections) use(in Statement) *inspection {
	entry := inspection{query: Statement{SQL: in.SQL, Args: slices.Clone(in.Args)}}
	at := slices.IndexFunc(s.recent, func(known inspection) bool {
		return known.query.SQL == in.SQL && reflect.DeepEqual(known.query.Args, in.Args)
	})
	if at >= 0 {
		entry = s.recent[at]
	} else if len(s.recent) == maxRepeated {
		at = slices.IndexFunc(s.recent, func(known inspection) bool { return known.query.SQL != versionQuery })
	}
	if at >= 0 {
		s.recent = slices.Delete(s.recent, at, at+1)
	}

	s.recent = append(s.recent, entry)
	return &s.recent[len(s.recent)-1]
}

// inspectAll answers queries in one turn, and so for one version of the schema. It returns nil if it cannot.
func (t *sharedTx) inspectAll(ctx context.Context, queries []Statement) (all []*Rows) {
	if len(queries) == 0 {
		return nil
	}

	err := t.inTurn(ctx, Statement{}, func(w *workspace) error {
		for _, in := range queries {
			rows := w.readDefinitions(ctx, in)
			if rows == nil && in.SQL == versionQuery {
				return errStale
			}
			all = append(all, rows)
		}
		return nil
	})
	if err != nil {
		return nil
	}
	return all
}

// readDefinitions returns the rows of a query, or nil if it reads more than definitions, is large or fails.
func (w *workspace) readDefinitions(ctx context.Context, in Statement) *Rows {
	st, _, kept, err := w.clientStatement(in.SQL)
	if err != nil || st == nil {
		return nil
	}
	cheap := sqliteos.ReadsOnlyDefinitions(st.p)
	st.free(kept)

	rows := &Rows{maxBytes: maxRepeatedBytes}
	if !cheap || w.inspect(ctx, in, rows) != nil {
		return nil
	}
	return rows
}
