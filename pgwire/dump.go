package pgwire

import (
	"slices"

	"trivet/internal/pgsql/portable"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// This file supports pg_dump. What it reads from a database of another dialect than postgresql is
// converted to what PostgreSQL can hold, or refused.

// dumping reports whether the client is pg_dump. Its application name can be overridden, but it
// always turns synchronized scans off.
func (s *session) dumping() bool {
	return s.settings["application_name"] == "pg_dump" ||
		s.settings["synchronize_seqscans"] == "off" && s.settings["row_security"] == "off"
}

// beginDump makes a query of the catalogue fix the snapshot of pg_dump's transaction, so that the
// definitions fit the rows.
func (e *executor) beginDump() error {
	if !e.session.dumping() || e.session.sql.Status() == database.TxIdle {
		return nil
	}
	return e.do("SELECT 1 FROM sqlite_schema LIMIT 1")
}

// onlyReads reports whether the tokens after LOCK ask for ACCESS SHARE MODE.
func onlyReads(tokens []syntax.Token) bool {
	in := slices.IndexFunc(tokens, func(t syntax.Token) bool { return t.Is("IN") })
	return in > 0 && in+2 < len(tokens) && tokens[in+1].Is("ACCESS") && tokens[in+2].Is("SHARE")
}

// lockToRead runs LOCK … IN ACCESS SHARE MODE. It takes no lock, because a reader's snapshot is safe
// from every writer. pg_dump sends it for exactly the tables that it dumps.
func (e *executor) lockToRead(tokens []syntax.Token) error {
	if err := e.do("SELECT 1"); err != nil {
		return err
	}

	names, _ := lockedTables(tokens)
	for _, name := range names {
		t, err := e.table(name)
		if err == nil && e.session.dumping() && !e.schema.IsPostgreSQL() {
			err = portable.New(e.schema).Check(t)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// runDumped runs the query of COPY TO or DECLARE.
// For pg_dump of another dialect, it converts a table's values to the types that the dump declares.
func (e *executor) runDumped(stmt *statement, args []storage.SQLValue, to sink) error {
	if current, err := e.Schema(); err == nil && e.session.dumping() && !current.IsPostgreSQL() {
		t, err := e.translate(stmt)
		if err != nil {
			return err
		}

		if len(t.Tables) == 1 && t.Columns != nil {
			d := &dumpSink{sink: to, columns: slices.Clone(t.Columns)}
			if d.values, err = portable.New(t.schema).Values(t.Tables[0], d.columns); err != nil {
				return err
			}
			to = d
		}
	}

	_, err := e.run(stmt, args, to)
	return err
}

// dumpSink converts the rows of a table to the types that the dump declares.
type dumpSink struct {
	sink
	columns []bind.Column
	values  *portable.Values
}

func (d *dumpSink) begin([]bind.Column) error { return d.sink.begin(d.columns) }

func (d *dumpSink) row(row []storage.SQLValue) error {
	row, err := d.values.Convert(row)
	if err != nil {
		return err
	}
	return d.sink.row(row)
}
