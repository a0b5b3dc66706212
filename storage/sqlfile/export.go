package sqlfile

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/internal/base/crypt"
	pgschema "trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// Export writes a consistent snapshot of a database, or of one table as CSV, to a file that must
// not exist yet. It leaves the session in a transaction.
func Export(ctx context.Context, from Peer, to File, bar Progress) (Copied, error) {
	from, postgreSQL, err := prepare(ctx, from, to.oneTable())
	if err == nil {
		to, err = to.withStoredTable(ctx, from)
	}
	if err != nil {
		return Copied{}, err
	} else if postgreSQL && to.Format == "sql" {
		return Copied{}, &storage.Error{Op: "export", Kind: storage.KindInvalid,
			Err:  errors.New("the format sql is SQLite's, and the database has the dialect postgresql"),
			Hint: "use pg_dump for SQL that PostgreSQL restores, or the format sqlite for a copy"}
	}
	x := &exporter{ctx: ctx, peer: from, bar: bar}
	if to.oneTable() {
		err = x.table(to)
	} else {
		err = x.database(to)
	}
	return Copied{x.tables, x.rows}, err
}

// exporter reads a database in one transaction.
type exporter struct {
	ctx    context.Context
	peer   Peer
	bar    Progress
	tables int
	rows   int64
	texts  map[string]string // by column, PostgreSQL's SQL for its two results in values; may be nil
}

// table writes one table, or view, as CSV or as a workbook.
func (x *exporter) table(to File) (err error) {
	path, table := to.Path, to.Table
	if err := x.ask("BEGIN", func([]string) {}); err != nil {
		return err
	}
	var names, types []string
	if p, translates := x.peer.(translatingPeer); translates {
		names, types, err = x.readColumns(p, to)
	} else {
		err = x.ask("SELECT name, type FROM pragma_table_xinfo("+quoteText(table)+") WHERE hidden <> 1 ORDER BY cid",
			func(row []string) {
				names = append(names, row[0])
				types = append(types, row[1])
			})
	}
	if err == nil && len(names) == 0 {
		err = &storage.Error{Op: "export", Kind: storage.KindNotFound, Err: fmt.Errorf("there is no table %s", table)}
	}
	if err != nil {
		return err
	}
	f, err := crypt.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	x.tables = 1
	return x.writeTable(f, to, names, types)
}

// ask implements [asker] on the node.
func (x *exporter) ask(sql string, f func(row []string)) error { return x.peer.ask(x.ctx, sql, f) }

// values reads all rows of a table. For each value it passes the type's name and the bytes, because
// a SQLite column may hold any type.
func (x *exporter) values(table string, names []string, f func(row [][]byte) error) error {
	var columns []string
	for _, name := range names {
		if x.texts != nil {
			columns = append(columns, x.texts[name])
			continue
		}
		q := syntax.QuoteName(name)
		if strings.HasPrefix(name, pgschema.DroppedPrefix) { // what was dropped must not leave with a copy
			q = "NULL"
		}
		columns = append(columns, "typeof("+q+")", "CASE typeof("+q+") WHEN 'real' THEN CAST(format('%!.17g', "+q+") AS BLOB) ELSE CAST("+q+" AS BLOB) END")
	}
	return x.peer.octets(x.ctx, "SELECT "+strings.Join(columns, ", ")+" FROM "+syntax.QuoteName(table), f)
}

// database copies the whole database into a SQLite file, and converts that to a dump for the format
// sql.
func (x *exporter) database(to File) (err error) {
	path, dump := to.Path, to.Format == "sql"
	if err := x.ask("BEGIN", func([]string) {}); err != nil {
		return err
	}
	schema, err := schemaOf(x.ask)
	if err == nil {
		err = to.report(schema)
	}
	if err != nil {
		return err
	}
	x.bar.Begin("rows", int(schema.rows()))
	file := path
	if dump {
		file += ".sqlite"
	}
	c, err := sqlite.OpenConn(file, sqlite.OpenReadWrite|sqlite.OpenCreate)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	c.SetInterrupt(x.ctx.Done())
	// Setting the version writes the header, which the file of an empty database would lack.
	err = errors.Join(addFunctions(c), standIn(c, schema.definitions()),
		pragmas(c, "journal_mode=OFF", "synchronous=OFF", "user_version=0"))
	if err != nil {
		return err
	}
	if err := x.fill(c, schema); err != nil {
		return err
	}
	x.tables, x.rows = len(schema.tables), schema.rows()
	if dump {
		return writeDump(c, schema, path)
	}
	return nil
}

// fill copies the tables, their rows, and then indexes, triggers and views.
func (x *exporter) fill(c *sqlite.Conn, schema sqliteSchema) (err error) {
	defer sqlitex.Save(c)(&err)
	for _, t := range schema.tables {
		if err := sqlitex.ExecuteTransient(c, t.create, nil); err != nil {
			return fmt.Errorf("table %s: %w", t.name, err)
		}
		if err := x.copyRows(c, t); err != nil {
			return fmt.Errorf("table %s: %w", t.name, err)
		}
	}
	if schema.sequence {
		err = sqlitex.ExecuteTransient(c, "DELETE FROM sqlite_sequence", nil)
		more := x.ask("SELECT name, seq FROM sqlite_sequence", func(row []string) {
			if err == nil {
				err = sqlitex.ExecuteTransient(c, "INSERT INTO sqlite_sequence (name, seq) VALUES (?, CAST(? AS INTEGER))", &sqlitex.ExecOptions{Args: []any{row[0], row[1]}})
			}
		})
		if err = errors.Join(err, more); err != nil {
			return err
		}
	}
	for _, sql := range slices.Concat(schema.keys, schema.tail, schema.numbers) {
		if err := sqlitex.ExecuteTransient(c, sql, nil); err != nil {
			return fmt.Errorf("%s: %w", sql, err)
		}
	}
	return nil
}

func (x *exporter) copyRows(c *sqlite.Conn, t sqliteTable) error {
	if !t.hasRows() {
		return nil
	}
	names := t.names()
	insert, err := c.Prepare(insertOf(t, 1))
	if err != nil {
		return err
	}
	return x.values(t.name, names, func(row [][]byte) error {
		for i := range names {
			bindValue(insert, i+1, cellOf(string(row[2*i]), row[2*i+1]))
		}
		_, err := insert.Step()
		x.bar.Step(1)
		return errors.Join(err, insert.Reset())
	})
}

// realOf reads a number as SQLite writes it.
func realOf(value []byte) float64 {
	switch text := string(value); text {
	case "Inf":
		return math.Inf(1)
	case "-Inf":
		return math.Inf(-1)
	default:
		f, _ := strconv.ParseFloat(text, 64) // SQLite wrote it
		return f
	}
}

// writeDump writes a database as SQL, as sqlite3's .dump does.
func writeDump(c *sqlite.Conn, schema sqliteSchema, path string) (err error) {
	f, err := crypt.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	w := bufio.NewWriterSize(f, 1<<20)
	fmt.Fprint(w, "PRAGMA foreign_keys=OFF;\nBEGIN TRANSACTION;\n")
	for _, t := range schema.tables {
		writeStatement(w, t.create)
		if err := dumpRows(c, w, t); err != nil {
			return err
		}
	}
	if schema.sequence {
		fmt.Fprint(w, "DELETE FROM sqlite_sequence;\n")
		if err := dumpRows(c, w, sqliteTable{name: "sqlite_sequence", columns: []string{"name", "seq"}}); err != nil {
			return err
		}
	}
	for _, sql := range slices.Concat(schema.keys, schema.tail, schema.numbers) {
		writeStatement(w, sql)
	}
	fmt.Fprint(w, "COMMIT;\n")
	return w.Flush()
}

// writeStatement writes a schema statement with its semicolon, taking care if its last line is a
// comment.
func writeStatement(w io.Writer, sql string) {
	if strings.Contains(sql[strings.LastIndexByte(sql, '\n')+1:], "--") {
		sql += "\n"
	}
	fmt.Fprintf(w, "%s;\n", sql)
}

// literalOf is an SQL expression that formats a column's value as a literal. SQLite's quote() alone
// would end a text at its first NUL.
const literalOf = "iif(typeof(%[1]s) = 'text' AND instr(CAST(%[1]s AS BLOB), x'00'), 'CAST(' || quote(CAST(%[1]s AS BLOB)) || ' AS TEXT)', quote(%[1]s))"

func dumpRows(c *sqlite.Conn, w io.Writer, t sqliteTable) error {
	if !t.hasRows() {
		return nil
	}
	var quoted, names []string
	for _, name := range t.names() {
		quoted, names = append(quoted, fmt.Sprintf(literalOf, syntax.QuoteName(name))), append(names, syntax.QuoteName(name))
	}
	return localAsker(c)("SELECT "+strings.Join(quoted, ", ")+" FROM "+syntax.QuoteName(t.name), func(row []string) {
		for i, name := range t.names() {
			row[i] = t.value(name, row[i])
		}
		fmt.Fprintf(w, "INSERT INTO %s (%s) VALUES (%s);\n", syntax.QuoteName(t.name), strings.Join(names, ", "), strings.Join(row, ", "))
	})
}
