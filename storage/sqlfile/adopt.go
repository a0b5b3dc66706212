package sqlfile

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// An empty database whose dialect nobody has named takes that of a SQLite file. A postgresql database cannot hold
// all that SQLite has, so the dialect changes in a transaction of its own, before the import.

// Adopted returns the dialect that the database has taken from the file, or "".
func (in *Import) Adopted() string { return in.adopted }

// dialect returns the dialect that a file declares. One that declares none is sqlite, unless it has what only auto
// makes: PostgreSQL's tables, functions or notes.
func (s sqliteSchema) dialect() string {
	name := dialect.SQLite
	for _, sql := range s.definitions() {
		if declared := dialect.Declared(sql); declared != dialect.Auto {
			return declared
		}
		if strings.Contains(sql, schema.StrictMark) || strings.Contains(sql, schema.NotesTable) || callsBuiltin(sql) {
			name = dialect.Auto
		}
	}
	return name
}

func callsBuiltin(sql string) bool {
	for t := range syntax.Scan(sql) {
		if name, ok := strings.CutPrefix(t.Text, builtin.Prefix); ok && builtin.All[name].Body != nil {
			return true
		}
	}
	return false
}

// adoptDialect gives a postgresql database the file's dialect, if its own is still open.
func (in *Import) adoptDialect() error {
	name := in.schema.dialect()
	if in.append || name == dialect.PostgreSQL {
		return nil
	}

	open := false
	if err := in.peer.ask(in.ctx, dialect.OpenQuery, func([]string) { open = true }); err != nil || !open {
		return err
	}

	err := in.transact(in.ctx, dialect.Settle(name))
	if err == nil {
		in.adopted = name
	}
	return err
}

// restoreDialect undoes [Import.adoptDialect] after an import that has stored nothing.
func (in *Import) restoreDialect() error {
	if in.adopted == "" || in.Unfinished() {
		return nil
	}

	in.adopted = ""
	return in.transact(context.WithoutCancel(in.ctx), dialect.Default())
}

// transact runs statements as one transaction.
func (in *Import) transact(ctx context.Context, steps []string) error {
	var list []storage.SQLStatement
	for _, sql := range slices.Concat([]string{"BEGIN"}, steps, []string{"COMMIT"}) {
		list = append(list, storage.SQLStatement{SQL: sql})
	}

	err := in.peer.send(ctx, list)
	if err != nil {
		in.rollback()
	}
	return err
}
