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
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// Export writes a consistent snapshot of a database, or of one table as CSV, to a file that must
// not exist yet. It leaves the session in a transaction.
func Export(ctx context.Context, from Peer, to File, bar Progress) (Copied, error) {
	if to.Format == "json" {
		return Copied{}, &storage.Error{Op: "export", Kind: storage.KindInvalid, Err: errors.New("only results are exported as JSON"),
			Hint: "query the table in the console, or over HTTP"}
	}

	from, postgreSQL, err := prepare(ctx, from, to.oneTable())
	if err == nil {
		to, err = to.withStoredTable(ctx, from)
	}
	if err == nil {
		err = setZone(ctx, from, to.Zone)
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
}

// table writes one table, or view, as CSV or as a workbook.
func (x *exporter) table(to File) (err error) {
	if err := x.ask("BEGIN", func([]string) {}); err != nil {
		return err
	}
	columns, err := readColumns(x.ctx, x.peer, to)
	if err != nil {
		return err
	}
	f, err := crypt.OpenFile(to.Path, os.O_CREATE|os.O_EXCL|os.O_WRONLY)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	x.tables = 1
	return x.writeTable(f, to, columns)
}

// ask implements [asker] on the node.
func (x *exporter) ask(sql string, f func(row []string)) error { return x.peer.ask(x.ctx, sql, f) }

// values reads all rows of a table, as [tableColumns.selection] says.
func (x *exporter) values(table string, c *tableColumns, f func(row [][]byte) error) error {
	return x.peer.octets(x.ctx, storage.SQLStatement{SQL: "SELECT " + c.selection() + " FROM " + syntax.QuoteName(table)}, f)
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
	insert, err := c.Prepare("INSERT INTO " + t.withColumns() + t.valuesOf(1))
	if err != nil {
		return err
	}
	return x.values(t.name, &tableColumns{names: names}, func(row [][]byte) error {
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

func bindValue(st *sqlite.Stmt, i int, v any) {
	switch v := v.(type) {
	case int64:
		st.BindInt64(i, v)
	case float64:
		st.BindFloat(i, v)
	case string:
		st.BindText(i, v)
	case []byte:
		st.BindBytes(i, v)
	default:
		st.BindNull(i)
	}
}
