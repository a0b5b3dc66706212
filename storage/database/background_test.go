package database

import (
	"context"
	"testing"
)

func TestBackgroundStatementsTakeTurns(t *testing.T) {
	const long = "WITH c(x) AS (SELECT 1 UNION ALL SELECT 1 FROM c LIMIT 2e4) SELECT sum(x) FROM c"
	f := newFixture(t, Limits{})
	f.must(f.session(), "CREATE TABLE t (n)")
	follower := NewEngine(Limits{}, nil).
		Database(f.log.files[1].Path(), &leader{replica: f.log, at: f.Database})
	t.Cleanup(follower.Close)

	where := ""
	held := 0
	for name, e := range map[string]*Engine{"leader": f.engine, "follower": follower.engine} {
		e.SetBackground(func(context.Context) func() {
			where = name
			held = held + 1
			return func() { held-- }
		})
	}

	s := follower.NewSession(func(context.Context) (Privilege, error) { return PrivilegeOwn, nil })
	defer s.Close()

	background := follower.engine.Background(t.Context())
	for _, c := range []struct {
		ctx        context.Context
		sql, where string
	}{
		{background, long, "follower"},
		{background, "INSERT INTO t " + long, "leader"},
		{background, "SELECT 1", ""},
		{t.Context(), long, ""},
		{t.Context(), "INSERT INTO t " + long, ""},
	} {
		where = ""
		_, _, err := s.Run(c.ctx, Statement{SQL: c.sql}, &Rows{})
		if err != nil || where != c.where || held != 0 {
			t.Errorf("%s: turns on %q, want %q; %d held; %v", c.sql, where, c.where, held, err)
		}
	}
}
