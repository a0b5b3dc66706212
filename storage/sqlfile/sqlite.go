package sqlfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/format/sheet"
	"trivet/internal/base/crypt"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/importtrial"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// File describes the file of an import or export.
type File struct {
	Path   string
	Format string // sqlite, csv, xlsx, sql or, for an import, json
	Table  string // of csv, xlsx and json
	// Charset is that of an imported SQL file that is not UTF-8. A table has its own in its Layout.
	Charset string
	// Scratch is the directory for the temporary database into which SQL is loaded. The
	// default is the system's temporary directory.
	Scratch string
	Most    int64 // size limit of the temporary database in bytes; 0: none
	// Layout describes how to read the file of a table; see [Inspect].
	Layout *sheet.Layout
	// Existing says what becomes of the rows that the table has already.
	Existing importtrial.Existing
	// Spreadsheet, if set, exports CSV for spreadsheets in that language. Otherwise values are
	// exported as COPY does.
	Spreadsheet string
	// Lossless exports CSV that an import reads back unchanged, whatever its values.
	Lossless bool
	// Zone is the time zone in which a table is exported, or empty for UTC. That of an import is in its Layout.
	Zone string
	// Replace deletes the table's rows in the transaction that imports CSV or a workbook. It needs a [Local]
	// peer, and fails if other tables would lose or change rows, or if mail would be sent.
	Replace bool
	// Omit is called for each item that cannot be copied, and the rest is copied. If it is nil,
	// such an item is an error.
	Omit func(problem string)
}

// report calls f.Omit for each table whose content cannot be copied, or fails if Omit is nil.
func (f File) report(s sqliteSchema) error {
	for _, t := range s.tables {
		if !t.contentless() {
			continue
		}
		problem := "the index of " + t.name + " cannot be copied, because that FTS5 table stores no content"
		if f.Omit == nil {
			return &storage.Error{Kind: storage.KindInvalid, Err: errors.New(problem), Hint: "'trivet database export' and 'import' copy everything else"}
		}
		f.Omit(problem + "; insert its rows into the copy again")
	}
	return nil
}

// open opens the imported file as a SQLite database, converting it if necessary. Errors do not name
// the file.
func (f File) open(ctx context.Context) (*sqlite.Conn, func(), error) {
	if f.Format == "sql" {
		return f.scratchOf(ctx, func(c *sqlite.Conn, in crypt.File) error {
			if err := confine(c); err != nil {
				return err
			}
			return f.withDumpText(in, func(dump crypt.File) error {
				if err := refuseMySQLValues(dump); err != nil {
					return err
				}
				return explainForeign(dump, runDump(c, withLineFeeds(dump)))
			})
		})
	}
	c, err := openSQLite(ctx, f.Path)
	if err != nil {
		return nil, nil, err
	}
	return c, func() { c.Close() }, nil
}

// openSQLite opens an untrusted SQLite file read-only. The whole file is checked before any row is
// read, and its schema cannot reach anything outside it.
func openSQLite(ctx context.Context, path string) (*sqlite.Conn, error) {
	head := make([]byte, 16)
	f, err := crypt.Open(path)
	if err != nil {
		return nil, err
	}
	n, err := io.ReadFull(f, head)
	f.Close()
	if err != nil || string(head[:n]) != "SQLite format 3\x00" {
		return nil, errors.New("this is not a SQLite database, or it is encrypted")
	}
	c, err := sqlite.OpenConn(path, sqlite.OpenReadOnly)
	if err != nil {
		return nil, fmt.Errorf("the file cannot be opened: %w", err)
	}
	c.SetInterrupt(ctx.Done())
	if err := checkSQLite(c); err != nil {
		c.Close()
		return nil, fmt.Errorf("the file is damaged, or cannot be read: %w", err)
	}
	return c, nil
}

// checkSQLite confines the connection of an untrusted file, and checks the file.
func checkSQLite(c *sqlite.Conn) error {
	if err := confine(c); err != nil {
		return err
	}
	var definitions []string
	err := localAsker(c)("SELECT sql FROM sqlite_schema WHERE sql NOT NULL",
		func(row []string) { definitions = append(definitions, row[0]) })
	if err == nil {
		err = standIn(c, definitions)
	}
	if err != nil {
		return err
	}
	return soundSQLite(c)
}

// sourcePragmas lists the pragmas that imported SQL and the schema reader may use. Others are
// ignored: some programs' dumps contain them, and a few affect the whole process.
var sourcePragmas = []string{"quick_check", "table_list", "table_info", "table_xinfo", "index_list", "index_info", "foreign_key_list", "foreign_keys", "defer_foreign_keys",
	"user_version", "application_id", "ignore_check_constraints", "foreign_key_check"}

// confine restricts untrusted SQL to its own file. The schema may call the builtin functions, which
// the driver cannot mark as innocuous, so trusted_schema is on. That is safe because no such
// function has side effects, and the node validates the schema itself.
func confine(c *sqlite.Conn) error {
	if err := errors.Join(setDefensive(c), addFunctions(c),
		pragmas(c, "trusted_schema=ON", "cell_size_check=ON")); err != nil {
		return err
	}
	return c.SetAuthorizer(sqlite.AuthorizeFunc(func(a sqlite.Action) sqlite.AuthResult {
		switch {
		case a.Type() == sqlite.OpAttach: // VACUUM INTO attaches, too
			return sqlite.AuthResultDeny
		case a.Type() == sqlite.OpPragma && a.Pragma() == "page_size" && a.PragmaArg() == "": // R*Tree asks for it
			return sqlite.AuthResultOK
		case a.Type() == sqlite.OpPragma && !slices.Contains(sourcePragmas, strings.ToLower(a.Pragma())):
			return sqlite.AuthResultIgnore
		}
		return sqlite.AuthResultOK
	}))
}

// addFunctions registers the functions that a schema created over PostgreSQL's protocol may use.
func addFunctions(c *sqlite.Conn) error {
	return builtin.Install(context.Background(), c, builtin.All, true, func(error) {})
}

func pragmas(c *sqlite.Conn, list ...string) error {
	for _, p := range list {
		if err := sqlitex.ExecuteTransient(c, "PRAGMA "+p, nil); err != nil {
			return err
		}
	}
	return nil
}

func soundSQLite(c *sqlite.Conn) error {
	var problem string
	err := sqlitex.ExecuteTransient(c, "PRAGMA quick_check(1)", &sqlitex.ExecOptions{ResultFunc: func(st *sqlite.Stmt) error {
		problem = st.ColumnText(0)
		return nil
	}})
	if err == nil && problem != "ok" {
		err = errors.New(problem)
	}
	return err
}

// scratchOf loads the file into a temporary database with fill. done removes the database.
func (f File) scratchOf(ctx context.Context, fill func(c *sqlite.Conn, in crypt.File) error) (c *sqlite.Conn, done func(), err error) {
	in, err := crypt.Open(f.Path)
	if err != nil {
		return nil, nil, err
	}
	defer in.Close()
	dir, err := os.MkdirTemp(f.Scratch, "trivet-sql-*")
	if err != nil {
		return nil, nil, err
	}
	c, err = sqlite.OpenConn(filepath.Join(dir, "scratch.sqlite"), sqlite.OpenReadWrite|sqlite.OpenCreate)
	if err != nil {
		return nil, nil, errors.Join(err, os.RemoveAll(dir))
	}
	done = func() {
		c.Close()
		os.RemoveAll(dir)
	}
	c.SetInterrupt(ctx.Done())
	settings := []string{"journal_mode=TRUNCATE", "synchronous=OFF"} // durability is not needed
	if f.Most > 0 {
		settings = append(settings, fmt.Sprintf("page_size=%d", scratchPage), fmt.Sprintf("max_page_count=%d", max(f.Most/scratchPage, 1)))
	}
	if err = pragmas(c, settings...); err == nil {
		err = fill(c, in)
	}
	if err != nil {
		done()
		return nil, nil, err
	}
	return c, done, nil
}

// scratchPage is the page size of the temporary database, in bytes.
const scratchPage = 4096

// maxDumpStatement limits a statement in a dump, in bytes. It fits an INSERT of the largest value
// in hexadecimal.
const maxDumpStatement = 65 << 20

var errLongStatement = fmt.Errorf("a statement is longer than %d MiB", maxDumpStatement>>20)

// runDump runs a dump, as sqlite3's .dump or 'trivet database export' write one.
func runDump(c *sqlite.Conn, from io.Reader) error {
	in := &dump{in: from, line: 1}
	for {
		st, err := in.next(c)
		if err == nil && st == nil {
			break
		}
		if err == nil {
			for more := true; more && err == nil; {
				more, err = st.Step()
			}
			err = errors.Join(err, st.Finalize())
		}
		if err != nil {
			if strings.Contains(err.Error(), "may not be modified") {
				err = fmt.Errorf("%w; sqlite3 writes virtual tables like that: import the database file itself", err)
			}
			return fmt.Errorf("line %d: %w", in.began, err)
		}
	}
	if !c.AutocommitEnabled() {
		return errors.New("the file ends within a transaction: its end is missing")
	}
	return nil
}

// dump reads statements one at a time, so that a long file is neither held in memory nor copied for
// each statement.
type dump struct {
	in    io.Reader
	text  []byte // read, and not run yet
	ended bool   // there is no more to read
	line  int    // on which text begins
	began int    // the line of the statement that runs
}

// drop discards the first n bytes of the text.
func (d *dump) drop(n int) {
	d.line += bytes.Count(d.text[:n], []byte("\n"))
	d.text = d.text[n:]
}

// skip advances to the next statement, past white space and comments.
func (d *dump) skip() error {
	const window = 128 // a long comment need not be in memory
	for {
		for len(d.text) < window && !d.ended {
			if err := d.read(); err != nil {
				return err
			}
		}

		head := string(d.text[:min(len(d.text), window)])
		first := syntax.Token{Pos: len(head)}
		for first = range syntax.Lex(pgsql.SQLite, head) {
			break
		}

		switch {
		case first.Pos > 0:
			d.drop(first.Pos)
		case first.Kind == syntax.Comment && first.End() == window:
			// Keep its opening, and the two bytes that may be its end.
			shortened := d.text[window-len("/* */"):]
			d.drop(window - len("*/"))
			copy(shortened, head[:len("/*")]+" ")
			d.text = shortened
		case first.Kind == syntax.Comment, first.Is(";"):
			d.drop(first.End())
		default:
			return nil
		}
	}
}

// next prepares the next statement. It returns nil at the end.
func (d *dump) next(c *sqlite.Conn) (*sqlite.Stmt, error) {
	if err := d.skip(); err != nil || len(d.text) == 0 {
		return nil, err
	}
	d.began = d.line
	for least := 1; ; least *= 2 {
		size, err := d.upTo(least)
		if err != nil {
			return nil, err
		}
		if bytes.IndexByte(d.text[:size], 0) >= 0 {
			return nil, errors.New("this is not SQL in UTF-8")
		}
		st, left, err := c.PrepareTransient(string(d.text[:size]))
		// SQLite has seen the statement's end only if it left input over. Otherwise the semicolon
		// may be inside a string or a comment.
		if err == nil && left > 0 || d.ended && size == len(d.text) {
			if err == nil {
				d.drop(size - left)
			}
			return st, err
		}
		if err == nil {
			err = st.Finalize()
		}
		if least = max(least, size); least > maxDumpStatement {
			return nil, errors.Join(errLongStatement, err)
		}
	}
}

// upTo returns the length of the text through the first semicolon at or after byte least, plus one
// more byte.
func (d *dump) upTo(least int) (int, error) {
	for from := least - 1; ; {
		if from < len(d.text) {
			if i := bytes.IndexByte(d.text[from:], ';'); i >= 0 && from+i+2 <= len(d.text) {
				return from + i + 2, nil
			}
		}
		if d.ended {
			return len(d.text), nil
		}
		if len(d.text) > maxDumpStatement {
			return 0, errLongStatement
		}
		from = max(from, len(d.text)-1) // the last byte may be a semicolon
		if err := d.read(); err != nil {
			return 0, err
		}
	}
}

func (d *dump) read() error {
	at := len(d.text)
	d.text = slices.Grow(d.text, dumpRead)
	n, err := d.in.Read(d.text[at : at+dumpRead])
	d.text = d.text[:at+n]
	if d.ended = errors.Is(err, io.EOF); d.ended {
		return nil
	}
	return err
}

const dumpRead = 64 << 10

func quoteText(text string) string { return "'" + strings.ReplaceAll(text, "'", "''") + "'" }

// sqliteTable is a table of a file.
type sqliteTable struct {
	name, create string
	columns      []string // without those that are generated
	rowid        bool     // its rows have a rowid
	keyed        bool     // a column is an alias of the rowid
	rows         int64
	vectors      map[string]string // sqlite-vec's constructor for each column; a bare BLOB would be read as floats
	notNull      map[string]bool   // columns that get an empty text for NULL
	moments      map[string]string // the types of the columns whose dates and times must be converted
	zone         string            // of those that have no offset; empty for UTC
}

// contentless reports whether the table is a full-text index whose texts cannot be read.
func (t sqliteTable) contentless() bool { return definitionOf(t.create).isContentless() }

// hasRows reports whether there are rows to copy. Those of a vocabulary are computed from another table.
func (t sqliteTable) hasRows() bool {
	return !t.contentless() && !definitionOf(t.create).uses("fts5vocab")
}

// packedVector is a column of sqlite-vec whose vectors are not of floats.
var packedVector = regexp.MustCompile(`(?i)(\w+)\s+(int8|i8|bit)\s*\[`)

// vectorsOf returns the sqlite-vec constructors for the columns of a CREATE statement.
func vectorsOf(create string) map[string]string {
	found := map[string]string{}
	if !definitionOf(create).uses("vec0") {
		return found
	}
	for _, column := range packedVector.FindAllStringSubmatch(create, -1) {
		found[column[1]] = "vec_int8"
		if strings.EqualFold(column[2], "bit") {
			found[column[1]] = "vec_bit"
		}
	}
	return found
}

// value wraps the SQL expression of a value as its column requires.
func (t sqliteTable) value(column, sql string) string {
	if f := t.vectors[column]; f != "" {
		return f + "(" + sql + ")"
	}
	if kind := t.moments[column]; kind != "" {
		// Nine digits are no date, but Unix seconds.
		text := fmt.Sprintf("iif(%s GLOB '%s*', ifnull(datetime(%[1]s, 'unixepoch', 'subsec'), %[1]s), %[1]s)", sql, strings.Repeat("[0-9]", 9))
		if t.zone != "" {
			text = fmt.Sprintf("iif(%s GLOB '%s*', %s || 'Z', %[1]s)", sql, strings.Repeat("[0-9]", 9), text)
			return builtin.Prefix + "assign(" + text + ", 'text', " + quoteText(kind) + ", " + quoteText(t.zone) + ")"
		}
		return builtin.Prefix + "assign(" + text + ", 'text', " + quoteText(kind) + ")"
	}
	return sql
}

// selection returns the query that reads the rows in a stable order.
func (t sqliteTable) selection() string {
	sql := "SELECT " + quotedList(t.names()) + " FROM " + syntax.QuoteName(t.name)
	if t.rowid {
		return sql + " ORDER BY _rowid_"
	}
	return sql + " ORDER BY 1"
}

// names returns the columns to copy.
func (t sqliteTable) names() []string {
	if t.rowid && !t.keyed {
		return append([]string{"_rowid_"}, t.columns...)
	}
	return t.columns
}

// sqliteSchema holds everything in a file except the rows.
type sqliteSchema struct {
	tables   []sqliteTable // referenced tables first
	keys     []string      // unique indexes that foreign keys refer to, which the rows need
	tail     []string      // statements to run after the rows: other indexes, triggers, views, FTS5 options
	numbers  []string      // statements for user_version and application_id
	sequence bool          // sqlite_sequence has rows
}

func (s sqliteSchema) rows() (n int64) {
	for _, t := range s.tables {
		n += t.rows
	}
	return n
}

// asker runs an internal query, on a local file or in a session, and passes each row to f as text.
type asker func(sql string, f func(row []string)) error

func localAsker(c *sqlite.Conn) asker {
	return func(sql string, f func([]string)) error {
		return sqlitex.ExecuteTransient(c, sql, &sqlitex.ExecOptions{ResultFunc: func(st *sqlite.Stmt) error {
			row := make([]string, st.ColumnCount())
			for i := range row {
				row[i] = st.ColumnText(i)
			}
			f(row)
			return nil
		}})
	}
}

// schemaOf reads the schema. It omits shadow tables, which a virtual table recreates, including
// those of sqlite-vec that are not marked as such.
func schemaOf(ask asker) (s sqliteSchema, err error) {
	var all []sqliteTable
	err = ask(`SELECT l.name, m.sql, l.wr, (SELECT group_concat(x.name, char(1)) FROM pragma_table_xinfo(l.name) x WHERE x.hidden = 0),
		iif(EXISTS (SELECT 1 FROM pragma_table_info(l.name) WHERE pk) AND NOT EXISTS (SELECT 1 FROM pragma_index_list(l.name) WHERE origin = 'pk'), 'keyed', '') FROM pragma_table_list l
		JOIN sqlite_schema m ON m.name = l.name AND m.type = 'table' WHERE l.schema = 'main' AND l.type IN ('table', 'virtual') AND l.name NOT LIKE 'sqlite\_%' ESCAPE '\'
		AND `+lasting+`
		AND NOT EXISTS (SELECT 1 FROM pragma_table_list v WHERE v.schema = 'main' AND v.type = 'virtual' AND l.name = v.name || '_vector_chunks' || substr(l.name, -2))
		ORDER BY l.name NOT GLOB 'trivet_*', m.rowid`, func(row []string) {
		t := sqliteTable{name: row[0], create: row[1], columns: strings.Split(row[3], "\x01"), rowid: row[2] == "0", keyed: row[4] != "", vectors: vectorsOf(row[1])}
		t.rowid = t.rowid && !slices.ContainsFunc(t.columns, func(c string) bool { return strings.EqualFold(c, "_rowid_") })
		all = append(all, t)
	})
	for i := range all {
		if err == nil && all[i].hasRows() {
			err = ask("SELECT count(*) FROM "+syntax.QuoteName(all[i].name), func(row []string) { all[i].rows, _ = strconv.ParseInt(row[0], 10, 64) })
		}
	}
	if err == nil {
		s.tables, err = parentsFirst(ask, all)
	}
	if err == nil {
		err = s.readTail(ask)
	}
	if err == nil {
		err = ask("SELECT 1 FROM sqlite_schema WHERE name = 'sqlite_sequence'", func([]string) { s.sequence = true })
	}
	if err == nil && s.sequence { // sqlite_sequence outlives the last AUTOINCREMENT table, and a copy would lack it
		err = ask("SELECT count(*) FROM sqlite_sequence", func(row []string) { s.sequence = row[0] != "0" })
	}
	for _, name := range []string{"user_version", "application_id"} {
		if err == nil {
			err = ask("PRAGMA "+name, func(row []string) {
				if sql := "PRAGMA " + name + " = " + row[0]; row[0] != "0" && sql != dialect.DeclareUnnamed {
					s.numbers = append(s.numbers, sql)
				}
			})
		}
	}
	return s, err
}

// readTail reads the statements that follow those for the tables.
func (s *sqliteSchema) readTail(ask asker) error {
	err := ask(`SELECT m.sql, iif(m.sql LIKE 'CREATE UNIQUE %' AND EXISTS (SELECT 1 FROM pragma_index_info(m.name) i, sqlite_schema c, pragma_foreign_key_list(c.name) k
		WHERE c.type = 'table' AND k."table" = m.tbl_name COLLATE NOCASE AND k."to" = i.name COLLATE NOCASE), 'key', '')
		FROM sqlite_schema m WHERE m.type <> 'table' AND m.sql IS NOT NULL AND `+lasting+` ORDER BY CASE m.type WHEN 'index' THEN 1 WHEN 'view' THEN 2 ELSE 3 END, m.rowid`, func(row []string) {
		if row[1] != "" {
			s.keys = append(s.keys, row[0])
		} else {
			s.tail = append(s.tail, row[0])
		}
	})
	for _, t := range s.tables {
		if err == nil && definitionOf(t.create).uses("fts5") {
			err = ask("SELECT quote(k), quote(v) FROM "+syntax.QuoteName(t.name+"_config")+" WHERE k <> 'version'", func(row []string) {
				s.tail = append(s.tail, fmt.Sprintf("INSERT INTO %[1]s (%[1]s, rank) VALUES (%[2]s, %[3]s)", syntax.QuoteName(t.name), row[0], row[1]))
			})
		}
	}
	return err
}

// parentsFirst sorts tables after those that they refer to, as far as possible.
func parentsFirst(ask asker, all []sqliteTable) ([]sqliteTable, error) {
	parents := map[string][]string{}
	for _, t := range all {
		err := ask("SELECT \"table\" FROM pragma_foreign_key_list("+quoteText(t.name)+")", func(row []string) {
			parents[t.name] = append(parents[t.name], strings.ToLower(row[0]))
		})
		if err != nil {
			return nil, err
		}
	}
	var out []sqliteTable
	seen := map[string]bool{}
	var visit func(t sqliteTable)
	visit = func(t sqliteTable) {
		if seen[t.name] {
			return
		}
		seen[t.name] = true
		for _, p := range parents[t.name] {
			if i := slices.IndexFunc(all, func(o sqliteTable) bool { return strings.ToLower(o.name) == p }); i >= 0 {
				visit(all[i])
			}
		}
		out = append(out, t)
	}
	for _, t := range all {
		visit(t)
	}
	return out, nil
}
