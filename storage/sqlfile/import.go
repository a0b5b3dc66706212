package sqlfile

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/crypt"
	pgschema "trivet/pgsql/schema"
	"trivet/pgsql/types"
	"trivet/storage"
)

// Limits of an import's batches.
const (
	importRows  = 50 // of one INSERT
	importBytes = 512 << 10
	partRows    = 20_000 // of one transaction, with --parts
	partBytes   = 2 << 20
	partTries   = 20 // retries of a part after a conflict with other writers
)

// importMarks names the table that records the progress of an import in parts.
const importMarks = "trivet_import"

// refusalStep is the step number of a mark that records a refused row's line and reason.
const refusalStep = -1

func digestOf(path string) (string, error) {
	f, err := crypt.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}

// Progress receives the progress of an import or export.
type Progress interface {
	// Begin is called with the number of rows to come.
	Begin(label string, rows int)
	// Step is called when n more rows have been processed.
	Step(n int)
}

// Copied counts the tables and rows of an import or export.
type Copied struct {
	Tables int
	Rows   int64
}

// Import copies a file into a database: first tables, then rows, then indexes, triggers and views,
// so that the file's triggers do not fire for the copied rows.
type Import struct {
	ctx    context.Context
	peer   Peer
	source *sqlite.Conn // nil for the file of one table
	done   func()       // closes source
	schema sqliteSchema
	parts  bool
	append bool        // the table may already exist
	target sqliteTable // that table, with the columns to fill
	digest string
	bar    Progress
	file   File

	adopted string // see [Import.Adopted]

	leastValues int // of an INSERT; see valuesForDistance

	present []presence // by position in the file; nil if the rows were not compared with the table's
	upsert  string     // the end of each INSERT, if rows replace others

	already  int64     // rows that an earlier import in parts has copied, or that the table had
	refusals *refusals // nil: the table keeps each row, or fails the import
	trial    *trial    // nil unless the import is one

	marked    bool  // there are marks of an import in parts
	step, row int64 // progress according to the marks
	queue     []queued
	rows      int64 // in queue
	bytes     int
	postponed int // bytes in queue when it last broke a foreign key
}

// Open opens a file for import and reads its schema. Errors do not name the file. It fails with [sheet.Questions] if
// the layout has any.
func Open(ctx context.Context, file File) (*Import, error) {
	if file.Layout != nil {
		if err := file.Layout.Err(); err != nil {
			return nil, err
		}
	}
	return openUnasked(ctx, file)
}

func openUnasked(ctx context.Context, file File) (in *Import, err error) {
	if file.oneTable() {
		in = &Import{ctx: ctx, file: file, append: true, done: func() {}}
		in.schema = file.tableSchema()
		return in, nil
	}

	in = &Import{ctx: ctx, file: file}
	if in.source, in.done, err = file.open(ctx); err != nil {
		return nil, err
	}
	if in.schema, err = schemaOf(localAsker(in.source)); err == nil {
		err = file.report(in.schema)
	}
	if err != nil {
		in.Close()
		return nil, err
	}
	return in, nil
}

// Close closes the file.
func (in *Import) Close() { in.done() }

// Size returns the number of tables and rows to copy.
func (in *Import) Size() Copied { return Copied{len(in.schema.tables), in.schema.rows()} }

// Unfinished reports whether part of the file has been committed. Repeating the import in parts
// resumes it.
func (in *Import) Unfinished() bool { return in.marked }

// Run copies the file in one transaction or, for a file too large for that, in separately committed
// parts.
func (in *Import) Run(ctx context.Context, to Peer, parts bool, bar Progress) error {
	if err := in.connect(ctx, to, parts); err != nil {
		return err
	}

	in.parts, in.bar = parts, bar
	bar.Begin("rows", int(in.schema.rows()))
	if err := in.expectRefusals(in.file.Layout != nil && in.file.Layout.SkipInvalid); err != nil {
		return err
	}

	var err error
	if parts {
		err = in.resume()
	}
	if err == nil {
		err = in.compare()
	}
	if err == nil {
		err = in.withLine(in.copyAndCommit())
	}
	if err == nil {
		return nil
	}
	if restoring := in.restoreDialect(); restoring != nil {
		return fmt.Errorf("%w; the database keeps the file's dialect: %v", err, restoring)
	}
	return err
}

// connect readies a peer for the import, and fits the file to its dialect.
func (in *Import) connect(ctx context.Context, to Peer, parts bool) error {
	if in.file.Replace && (parts || !isLocal(to) || !in.append) {
		return errNotReplaced("only one table can be replaced, and not in parts")
	}

	to, postgreSQL, err := prepare(ctx, to, in.append)
	if err == nil {
		err = in.useStoredTable(ctx, to)
	}
	if err == nil {
		err = setZone(ctx, to, in.zone())
	}
	if err != nil {
		return err
	}

	in.ctx, in.peer = ctx, to
	if postgreSQL {
		if err := in.adoptDialect(); err != nil {
			return err
		}
	}

	if postgreSQL = postgreSQL && in.adopted == ""; postgreSQL {
		if in.leastValues, err = valuesForDistance(ctx, to); err != nil {
			return err
		}
	}

	if err := in.fitDialect(postgreSQL); err != nil || !in.append {
		return err
	}
	return in.findTarget()
}

// findTarget sets in.target to the file's table, as far as that exists.
func (in *Import) findTarget() error {
	in.target = in.schema.tables[0]
	if err := in.fitToTarget(&in.target); err != nil {
		return err
	}
	return in.findMoments(&in.target)
}

// zone returns the time zone of the file's times, or "" for UTC.
func (in *Import) zone() string {
	if in.file.Layout == nil {
		return ""
	}
	return in.file.Layout.Zone
}

func (in *Import) copyAndCommit() error {
	if in.parts {
		widen, err := in.widen()
		if err != nil {
			return err
		}
		for _, st := range widen { // they are committed with the first part
			in.add(st)
		}
		return in.copyAndAccount()
	}

	if err := in.beginAndCopy(); err != nil {
		in.rollback()
		return err
	}
	return in.exec("COMMIT")
}

// beginAndCopy copies the file in a transaction, which it leaves open.
func (in *Import) beginAndCopy() error {
	if err := in.peer.send(in.ctx, in.begin()); err != nil {
		return err
	}

	widen, err := in.widen()
	if err == nil {
		err = in.peer.send(in.ctx, widen)
	}
	if err != nil {
		return err
	}

	if in.file.Replace {
		return in.replace()
	}
	return in.copyAndAccount()
}

// begin returns the statements that start a transaction.
func (in *Import) begin() []storage.SQLStatement {
	begin := []storage.SQLStatement{{SQL: "BEGIN", Trial: in.trial != nil}}
	if in.refusals != nil && in.refusals.keysByRow {
		return begin
	}
	return append(begin, in.inSQLite(storage.SQLStatement{SQL: "PRAGMA defer_foreign_keys = ON"})...)
}

// rollback ends the transaction. It ignores errors, since the transaction may be over already and
// the caller reports the original error.
func (in *Import) rollback() {
	_ = in.peer.send(context.WithoutCancel(in.ctx), []storage.SQLStatement{{SQL: "ROLLBACK"}})
}

// resume loads the progress of an earlier import of the same file.
func (in *Import) resume() (err error) {
	if in.digest, err = digestOf(in.file.Path); err != nil {
		return err
	}
	if l := in.file.Layout; l != nil && len(l.Skipped) > 0 { // a resumed import counts the same rows
		in.digest += fmt.Sprint("-", len(l.Skipped))
	}

	err = in.peer.ask(in.ctx, "SELECT 1 FROM sqlite_schema WHERE name = '"+importMarks+"'", func([]string) { in.marked = true })
	if err != nil || !in.marked {
		return err
	}
	other := false
	err = in.peer.ask(in.ctx, "SELECT source, step, row FROM "+importMarks+" WHERE step >= 0", func(row []string) {
		other = other || row[0] != in.digest
		in.step, _ = strconv.ParseInt(row[1], 10, 64) // flush wrote them
		in.row, _ = strconv.ParseInt(row[2], 10, 64)
	})
	if err == nil && other {
		return &storage.Error{Op: "import", Kind: storage.KindExists, Hint: "import that file to its end, or DROP TABLE " + importMarks,
			Err: errors.New("an import of another file was interrupted in this database")}
	}
	if err != nil || !in.append {
		return err
	}
	return in.resumeRefusals()
}

// copy runs the steps of the import: the tables, the rows of each, and the rest.
func (in *Import) copy() error {
	there := false
	for _, t := range in.schema.tables {
		if in.append { // a user who may write but not create tables can still append
			if err := in.peer.ask(in.ctx, "SELECT 1 FROM pragma_table_info("+quoteText(t.name)+") LIMIT 1", func([]string) { there = true }); err != nil {
				return err
			}
		}
		if !there {
			in.add(storage.SQLStatement{SQL: t.create})
		}
	}
	for _, sql := range in.schema.keys {
		in.add(storage.SQLStatement{SQL: sql})
	}
	if err := in.flush(0, 0); err != nil {
		return err
	}
	for i, t := range in.schema.tables {
		if in.append && (!there || in.file.widens()) {
			if err := in.findTarget(); err != nil {
				return err
			}
		}
		if in.append {
			t = in.target
		}
		if in.trial != nil {
			var err error
			if in.trial.reader, err = in.newRowReader(); err != nil {
				return err
			}
		}
		if err := in.table(int64(i+1), t); err != nil {
			return fmt.Errorf("table %s: %w", t.name, err)
		}
	}
	if err := in.advanceSequences(); err != nil {
		return err
	}
	return in.finish(int64(len(in.schema.tables) + 1))
}

// fitToTarget adapts a CSV file's columns to the target table, from which they may have been
// exported. Generated columns are skipped, and an empty cell becomes an empty string in a NOT NULL
// text column.
func (in *Import) fitToTarget(t *sqliteTable) error {
	t.columns, t.notNull = slices.Clone(t.columns), map[string]bool{}
	query := `SELECT name, CAST(hidden AS TEXT), iif("notnull" AND (type LIKE '%text%' OR type LIKE '%char%') AND type NOT LIKE '%[]%' AND type NOT GLOB 'text_*', 'text', '') FROM pragma_table_xinfo(`
	return in.peer.ask(in.ctx, query+quoteText(t.name)+")", func(row []string) {
		switch i := slices.IndexFunc(t.columns, func(c string) bool { return strings.EqualFold(c, row[0]) }); {
		case i < 0:
		case (row[1] == "2" || row[1] == "3") && len(t.columns) > 1:
			t.columns = slices.Delete(t.columns, i, i+1)
		default:
			t.columns[i], t.notNull[row[0]] = row[0], row[2] != ""
		}
	})
}

// findMoments fills t.moments if the target is a PostgreSQL-style table of an auto database. Such a table
// compares times as texts, so they need the spelling that INSERT gives them. In other tables, only instants in a
// chosen zone are converted.
func (in *Import) findMoments(t *sqliteTable) error {
	if in.translates() {
		return nil
	}

	t.moments = map[string]string{}
	t.zone = in.zone()
	query := "SELECT c.name, c.type, iif(instr(m.sql, " + quoteText("( "+pgschema.StrictMark) + "), 'strict', '') " +
		"FROM sqlite_schema m, pragma_table_info(m.name) c WHERE m.name = " + quoteText(t.name) + " COLLATE NOCASE"
	return in.peer.ask(in.ctx, query, func(row []string) {
		if kind := types.Named(row[1]); kind.IsMoment() && row[2] != "" || kind.Is(types.Timestamptz) && t.zone != "" {
			t.moments[row[0]] = kind.String()
		}
	})
}

// finish runs the statements that follow the rows. Each is a separate part, because one index may
// be as large as a transaction can be.
func (in *Import) finish(step int64) error {
	if in.schema.sequence {
		err := localAsker(in.source)("SELECT name, seq FROM sqlite_sequence", func(row []string) {
			last, _ := strconv.ParseInt(row[1], 10, 64) // an invalid counter restarts at 1
			// The counters of the tables that the database had before stay.
			in.add(storage.SQLStatement{SQL: "DELETE FROM sqlite_sequence WHERE name = $1", Args: []storage.SQLValue{row[0]}})
			in.add(storage.SQLStatement{SQL: "INSERT INTO sqlite_sequence (name, seq) VALUES ($1, $2)", Args: []storage.SQLValue{row[0], last}})
		})
		if err != nil {
			return err
		}
	}
	statements := slices.Concat(in.schema.tail, in.schema.numbers)
	for i, sql := range statements {
		in.add(storage.SQLStatement{SQL: sql})
		if err := in.flush(step, int64(i)); err != nil {
			return err
		}
	}
	if in.parts {
		for _, st := range in.inSQLite(storage.SQLStatement{SQL: "DROP TABLE " + importMarks}) {
			in.add(st)
		}
	}
	return in.flush(step, int64(len(statements)))
}

// table copies those rows of a table that have not been imported yet.
func (in *Import) table(step int64, t sqliteTable) error {
	if !t.hasRows() || in.parts && in.step > step {
		in.already += t.rows
		in.bar.Step(int(t.rows))
		return nil
	}

	in.peer.expectRows(len(t.names()))
	inserts, read := map[int]string{}, int64(0) // the texts, by their number of rows
	for b := range in.batches(t, func(position int64) bool { return in.isResumed(step, position) || in.omits(position) }) {
		if b.err != nil {
			return b.err
		}

		rows := len(b.lines)
		omitted := b.read - read - int64(rows)
		in.already, read = in.already+omitted, b.read
		in.bar.Step(int(omitted))
		if rows == 0 {
			continue
		}

		if inserts[rows] == "" {
			inserts[rows] = in.insertOf(t, rows)
		}
		in.queue = append(in.queue, queued{storage.SQLStatement{SQL: inserts[rows], Args: b.values}, b.lines})
		in.rows, in.bytes = in.rows+int64(rows), in.bytes+b.size+len(inserts[rows])
		if in.full() {
			if err := in.flushRows(step, read); err != nil {
				return err
			}
		}
	}
	return in.flushRows(step, read)
}

// isResumed reports whether an interrupted import has committed the row at a position of a step's table.
func (in *Import) isResumed(step, position int64) bool { return in.step == step && position < in.row }

func (in *Import) full() bool {
	return (in.rows >= partRows || in.bytes >= partBytes) && in.bytes >= 2*in.postponed
}

// flushRows flushes queued rows. A part whose rows refer to later rows is kept, and grows until it
// includes those.
func (in *Import) flushRows(step, row int64) error {
	queue, rows, bytes := in.queue, in.rows, in.bytes
	err := in.flush(step, row)
	if in.parts && SQLState(err) == "23503" {
		in.queue, in.rows, in.bytes, in.postponed = queue, rows, bytes, bytes
		return nil
	}
	return err
}

// flush sends the queued statements. In an import in parts, they form one transaction that also
// records the progress.
func (in *Import) flush(step, row int64) error {
	defer func() { in.queue, in.rows, in.bytes, in.postponed = nil, 0, 0, 0 }()
	rows := in.rows
	if !in.parts {
		defer in.bar.Step(int(rows))
		return in.sendQueue()
	}
	if in.step > step || in.step == step && in.row >= row && in.step+in.row > 0 {
		return nil // an earlier run committed it
	}
	for try := 0; ; try++ {
		err := in.sendPart(step, row)
		if err == nil {
			in.marked = true
			in.bar.Step(int(rows))
			return nil
		}
		in.rollback()
		if SQLState(err) != "40001" || try == partTries {
			return err
		}
	}
}

// sendPart commits the queue together with its marks.
func (in *Import) sendPart(step, row int64) error {
	var head []storage.SQLStatement
	if !in.marked {
		head = append(head, storage.SQLStatement{
			SQL: "CREATE TABLE " + importMarks + " (source TEXT, step INTEGER, row INTEGER)"})
	}
	head = append(head, storage.SQLStatement{SQL: "DELETE FROM " + importMarks + " WHERE step >= 0"},
		mark(in.digest, step, row))
	head = append(in.begin(), in.inSQLite(head...)...)
	r := cmp.Or(in.refusals, &refusals{})
	before := r.tally

	err := in.peer.send(in.ctx, head)
	if err == nil {
		err = in.sendQueue()
	}
	if err == nil {
		var marks []storage.SQLStatement
		for _, row := range r.refused[len(before.refused):] {
			marks = append(marks, mark(row.problem, refusalStep, int64(row.line)))
		}
		err = in.peer.send(in.ctx, append(in.inSQLite(marks...), storage.SQLStatement{SQL: "COMMIT"}))
	}
	if err != nil {
		r.tally = before
	}
	return err
}

func mark(source string, step, row int64) storage.SQLStatement {
	return storage.SQLStatement{SQL: "INSERT INTO " + importMarks + " VALUES ($1, $2, $3)",
		Args: []storage.SQLValue{source, step, row}}
}

func (in *Import) exec(list ...string) error {
	statements := make([]storage.SQLStatement, len(list))
	for i, sql := range list {
		statements[i].SQL = sql
	}
	return in.peer.send(in.ctx, statements)
}
