package sql

import (
	"context"
	"strings"
	"unicode/utf8"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/internal/feature/level"
	"trivet/storage/engine"
)

// Limits of saved queries.
const (
	MaxSavedQueries  = 200 // of one account
	MaxSavedName     = 100 // bytes
	MaxSavedQuerySQL = 64 << 10
)

// SavedQuery is a named SQL query.
type SavedQuery struct{ Name, SQL string }

// QueryOptions say how a saved query is shown, and to whom.
type QueryOptions struct {
	View   string // parameters, filters and chart, as the console encodes them
	Shared bool   // with everybody who may use the database
}

// TeamQuery is a saved query with its options and its author.
type TeamQuery struct {
	SavedQuery
	QueryOptions
	Account int64
}

type (
	saveQuery struct {
		Account  int64  `cbor:"1,keyasint"`
		Database string `cbor:"2,keyasint"`
		Name     string `cbor:"3,keyasint"`
		SQL      string `cbor:"4,keyasint"`
		View     string `cbor:"5,keyasint,omitempty"`
		Shared   bool   `cbor:"6,keyasint,omitempty"`
	}
	removeSavedQuery struct {
		Account  int64  `cbor:"1,keyasint"`
		Database string `cbor:"2,keyasint"`
		Name     string `cbor:"3,keyasint"`
	}
)

// Layout implements [engine.Layered].
func (b saveQuery) Layout() uint8 {
	if b.View != "" || b.Shared {
		return 2
	}
	return 1
}

// TeamQueries lists, by name, an account's queries for a database and those that others share. A
// query is shared only while both its author and its reader may use the database.
func (s *Store) TeamQueries(
	ctx context.Context, account int64, database string,
) ([]TeamQuery, error) {
	return engine.List(ctx, s.engine, `SELECT name, sql, view, shared_in, account_id FROM saved_query
		WHERE account_id = ?1 AND database = ?2
		UNION ALL SELECT q.name, q.sql, q.view, q.shared_in, q.account_id
		FROM database d JOIN saved_query q ON q.shared_in = d.id
		WHERE d.name = ?2 AND d.dropped = 0 AND 2 = (SELECT count(*) FROM account a
			WHERE a.id IN (?1, q.account_id) AND (a.admin OR a.id = d.owner_id OR EXISTS (
				SELECT 1 FROM database_grant WHERE database_id = d.id AND account_id = a.id)))
		ORDER BY 1, 5`, func(st *sqlite.Stmt) TeamQuery {
		return TeamQuery{SavedQuery{st.ColumnText(0), st.ColumnText(1)},
			QueryOptions{st.ColumnText(2), st.ColumnInt64(3) != 0}, st.ColumnInt64(4)}
	}, account, database)
}

// SavedQueries lists what an account keeps for a database, by name.
func (s *Store) SavedQueries(
	ctx context.Context, account int64, database string,
) ([]SavedQuery, error) {
	return engine.List(ctx, s.engine,
		`SELECT name, sql FROM saved_query WHERE account_id = ? AND database = ?
		ORDER BY name`, func(st *sqlite.Stmt) SavedQuery {
			return SavedQuery{st.ColumnText(0), st.ColumnText(1)}
		}, account, database)
}

// SaveQuery stores a query under a name, replacing any with that name.
func (s *Store) SaveQuery(ctx context.Context, account int64, database, name, sql string) error {
	return s.SaveTeamQuery(ctx, database,
		TeamQuery{SavedQuery: SavedQuery{name, sql}, Account: account})
}

// SaveTeamQuery is like SaveQuery, with options.
func (s *Store) SaveTeamQuery(ctx context.Context, database string, q TeamQuery) error {
	if s.engine.Level() < mailDialectLevel {
		q = forOlderNodes(q)
	}

	name, sql := strings.TrimSpace(q.Name), q.SQL
	switch {
	case len(q.View) > MaxSavedQuerySQL || !utf8.ValidString(q.View):
		return engine.Fail("save a query", engine.KindInvalid,
			"parameters and filters can have at most 65,536 bytes of text")
	case name == "" || len(name) > MaxSavedName || !printable.IsLine(name):
		return engine.Fail("save a query", engine.KindInvalid,
			"the name must be one line of 1 to 100 bytes")
	case strings.TrimSpace(sql) == "" || len(sql) > MaxSavedQuerySQL || !utf8.ValidString(sql):
		return engine.Fail("save a query", engine.KindInvalid,
			"the query must be text of 1 to 65,536 bytes")
	}

	return s.engine.Decide(ctx, kindSaveQuery,
		saveQuery{q.Account, database, name, sql, q.View, q.Shared})
}

// RemoveSavedQuery deletes a saved query.
func (s *Store) RemoveSavedQuery(ctx context.Context, account int64, database, name string) error {
	return s.engine.Decide(ctx, kindRemoveSavedQuery, removeSavedQuery{account, database, name})
}

func applySaveQuery(t *engine.Tx, b saveQuery) (any, error) {
	n := 0
	replaces := false
	if _, err := t.DB.Row(`SELECT count(*), ifnull(max(database = ? AND name = ?), 0)
		FROM saved_query WHERE account_id = ?`,
		func(st *sqlite.Stmt) {
			n, replaces = st.ColumnInt(0), st.ColumnInt(1) != 0
		}, b.Database, b.Name, b.Account); err != nil {
		return nil, err
	}

	if n >= MaxSavedQueries && !replaces {
		return nil, engine.Fail("save a query", engine.KindOverQuota,
			"an account can save at most 200 queries; remove one")
	}

	_, err := t.DB.Exec(`INSERT OR REPLACE INTO saved_query (account_id, database, name, sql,
		changed, view, shared_in, level) VALUES (?1, ?2, ?3, ?4, ?5, ?6,
		ifnull((SELECT id FROM database WHERE ?7 AND name = ?2 AND dropped = 0), 0),
		ifnull((SELECT level FROM saved_query WHERE (account_id, database, name, sql) = (?1, ?2, ?3, ?4)), ?8))`,
		b.Account, b.Database, b.Name, b.SQL, t.At, b.View, b.Shared, level.Now(t))
	return nil, err
}

// QueryRemoved is emitted when a saved query is deleted.
type QueryRemoved removeSavedQuery

func applyRemoveSavedQuery(t *engine.Tx, b removeSavedQuery) (any, error) {
	_, err := t.DB.Exec(
		"DELETE FROM saved_query WHERE account_id = ? AND database = ? AND name = ?",
		b.Account, b.Database, b.Name)
	if err != nil {
		return nil, err
	}
	return nil, engine.Emit(t, QueryRemoved(b))
}
