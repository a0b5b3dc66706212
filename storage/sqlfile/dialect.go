package sqlfile

import (
	"context"
	"errors"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/pgsetting"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/pgsql/unchecked"
	"trivet/internal/pgsql/zoned"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// A database of the dialect postgresql is copied whole in its stored forms, which only another
// such database can take. CSV goes in and out through the translation, like any statement.

// stored and translated switch a session of such a database between SQLite's SQL and PostgreSQL's.
var (
	stored     = storage.SQLStatement{SQL: "SET " + pgsetting.Untranslated + " = on"}
	translated = storage.SQLStatement{SQL: "SET " + pgsetting.Untranslated + " = off"}
)

// lasting is the condition that a row m of sqlite_schema is not about notifications, the
// temporary objects of a session or the rules of indexes, which no copy needs.
const lasting = "m.tbl_name <> '" + sqlfunc.NotificationTable + "' AND m.tbl_name NOT GLOB 'trivet_temp_*' " +
	"AND m.name NOT GLOB 'trivet_temp_*' AND NOT m." + zoned.IsStamp

// prepare readies a peer for a copy. If csv is set and the database has the dialect postgresql,
// it returns a [translatingPeer]. Otherwise the peer takes SQLite's SQL.
func prepare(ctx context.Context, p Peer, csv bool) (_ Peer, postgreSQL bool, err error) {
	if postgreSQL, err = p.isPostgreSQL(ctx); err != nil {
		return nil, false, err
	} else if !postgreSQL {
		return p, false, p.begin(ctx)
	}
	// An export needs one snapshot, and an import defers foreign keys.
	steps := []storage.SQLStatement{{SQL: "SET default_transaction_isolation = serializable"}}
	if csv {
		return translatingPeer{p.inferring()}, true, p.send(ctx, steps)
	}
	return p, true, p.send(ctx, append(steps, stored))
}

// withStoredTable returns the file with the stored name of its table, which may be given as SCHEMA.NAME.
func (f File) withStoredTable(ctx context.Context, p Peer) (File, error) {
	if _, translates := p.(translatingPeer); !translates {
		return f, nil
	}
	var rows [][]string
	err := p.ask(ctx, dialect.TableQuery(f.Table), func(row []string) { rows = append(rows, slices.Clone(row)) })
	f.Table = dialect.StoredTable(f.Table, rows)
	return f, err
}

// useStoredTable gives the file's table the name that it has in the database.
func (in *Import) useStoredTable(ctx context.Context, to Peer) (err error) {
	if in.file, err = in.file.withStoredTable(ctx, to); err == nil && in.append {
		in.schema = in.file.tableSchema()
	}
	return err
}

// translatingPeer takes statements in PostgreSQL's SQL, and questions in SQLite's.
type translatingPeer struct{ Peer }

func (p translatingPeer) ask(ctx context.Context, sql string, f func(row []string)) error {
	if err := p.send(ctx, []storage.SQLStatement{stored}); err != nil {
		return err
	}
	if err := p.Peer.ask(ctx, sql, f); err != nil {
		return err
	}
	return p.send(ctx, []storage.SQLStatement{translated})
}

func (in *Import) translates() bool {
	_, is := in.peer.(translatingPeer)
	return is
}

// inSQLite returns statements that are in SQLite's SQL in a form that the peer takes.
func (in *Import) inSQLite(list ...storage.SQLStatement) []storage.SQLStatement {
	if len(list) == 0 {
		return nil
	}
	return slices.Concat(in.switchTo(stored), list, in.switchTo(translated))
}

// switchTo returns [stored] or [translated], if the peer needs it.
func (in *Import) switchTo(setting storage.SQLStatement) []storage.SQLStatement {
	if !in.translates() {
		return nil
	}
	return []storage.SQLStatement{setting}
}

// fitDialect checks that the database can take the file, and leaves out the file's own dialect.
func (in *Import) fitDialect(postgreSQL bool) error {
	declares := func(sql string) bool { return dialect.Declared(sql) != dialect.Auto }
	fromPostgreSQL := slices.Contains(in.schema.tail, dialect.Declaration(dialect.PostgreSQL))
	in.schema.tail = slices.DeleteFunc(in.schema.tail, declares)
	refusal := &storage.Error{Op: "import", Kind: storage.KindInvalid}
	switch {
	case in.translates():
		in.schema.tables[0].create = in.file.definition(func(name string) string { return csvTypes[name] })
		return nil
	case fromPostgreSQL && postgreSQL:
		in.schema.createViewsEarly()
		in.schema.suspendConstraints()
		return in.fitIsolation()
	case !fromPostgreSQL && !postgreSQL:
		return nil
	case postgreSQL:
		refusal.Err = errors.New("the file has SQLite's tables, and the database has the dialect postgresql")
		refusal.Hint = "import it into a new database, added without --dialect; 'trivet database convert' can then convert that"
	default:
		refusal.Err = errors.New("the file is a copy of a database of the dialect postgresql")
		refusal.Hint = "import it into one made by 'trivet database add NAME'"
	}
	return refusal
}

// fitIsolation gives a database without tables the file's meaning of REPEATABLE READ. Any other keeps
// its own, on which its programs rely.
func (in *Import) fitIsolation() error {
	snapshots := dialect.DeclareSnapshots(true)
	declaration := dialect.DeclareSnapshots(slices.Contains(in.schema.numbers, snapshots))
	in.schema.numbers = slices.DeleteFunc(in.schema.numbers, func(sql string) bool { return sql == snapshots })

	tables, err := in.askNumber(`SELECT count(*) FROM sqlite_schema
		WHERE type = 'table' AND name NOT GLOB 'sqlite_*' AND name NOT GLOB 'trivet_*'`)
	if tables == 0 { // it commits with the first tables, so that a resumed import has it
		in.schema.keys = append(in.schema.keys, declaration)
	}
	return err
}

// createViewsEarly creates the views before the rows. Some store the functions that checks call.
func (s *sqliteSchema) createViewsEarly() {
	var views, rest []string
	for _, sql := range s.tail {
		if strings.HasPrefix(sql, "CREATE VIEW ") {
			views = append(views, sql)
		} else {
			rest = append(rest, sql)
		}
	}
	s.keys, s.tail = append(views, s.keys...), rest
}

// suspendConstraints lets the rows come back that would fail a constraint as new rows.
func (s *sqliteSchema) suspendConstraints() {
	for i, t := range s.tables {
		s.tables[i].create = unchecked.Suspend(t.create)
		if s.tables[i].create != t.create && !slices.Contains(s.tail, unchecked.ResumeSQL) {
			s.tail = append(s.tail, unchecked.ResumeSQL)
		}
	}
}

// csvTypes maps the types of a CSV file's columns to PostgreSQL's.
var csvTypes = map[string]string{"TEXT": "text", "DATE": "date", "TIMESTAMP": "timestamp",
	"REAL": "numeric", "INTEGER": "bigint", "TIMESTAMPTZ": "timestamptz", "BOOLEAN": "boolean", "BLOB": "bytea",
	"TIME": "time", "INTERVAL": "interval", "NUMERIC": "numeric", "JSON": "jsonb"}

// DialectOf returns the dialect of the database in a SQLite file that Trivet has written.
func DialectOf(path string) (name string, err error) {
	c, err := sqlite.OpenConn(path, sqlite.OpenReadOnly)
	if err != nil {
		return "", err
	}
	defer c.Close()
	name = dialect.Auto
	err = localAsker(c)(dialect.Query, func(row []string) { name = dialect.Declared(row[0]) })
	return name, err
}

// standIn lets a SQLite file hold the schema of a postgresql database, whose checks and indexes may
// call functions that only a node can run. It makes those return NULL, and turns checks off. An
// import evaluates them on the node, but see package unchecked. It does nothing for another schema.
func standIn(c *sqlite.Conn, definitions []string) error {
	if !slices.Contains(definitions, dialect.Declaration(dialect.PostgreSQL)) {
		return nil
	}
	missing := map[string]bool{}
	for _, sql := range definitions {
		for t := range syntax.Scan(sql) {
			if name, ok := strings.CutPrefix(t.Text, builtin.Prefix); ok && builtin.All[name].Body == nil {
				missing[t.Text] = true
			}
		}
	}
	null := &sqlite.FunctionImpl{NArgs: -1, Deterministic: true, AllowIndirect: true,
		Scalar: func(sqlite.Context, []sqlite.Value) (sqlite.Value, error) { return sqlite.Value{}, nil }}
	for name := range missing {
		if err := c.CreateFunction(name, null); err != nil {
			return err
		}
	}
	return pragmas(c, "ignore_check_constraints=ON")
}

// definitions returns all statements of the schema.
func (s sqliteSchema) definitions() []string {
	all := slices.Concat(s.keys, s.tail)
	for _, t := range s.tables {
		all = append(all, t.create)
	}
	return all
}
