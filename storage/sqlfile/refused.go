package sqlfile

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/format/sheet"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// refusals collects the rows of a CSV file that the table does not keep, so that they can be named
// and the others imported.
type refusals struct {
	skipInvalid bool // otherwise the error of a row fails the import
	keysByRow   bool // foreign keys are checked at once, and not at the commit
	searches    bool // the first invalid row ends the copy; see [Import.withLine]
	found       int  // its line

	// What the table does to some rows without an error.
	ignores  bool // it leaves out those with a key that it has
	replaces bool // it puts them in place of those with the same key
	drops    bool // it leaves them out for another reason

	tally
}

// tally records the outcome of the rows that were sent.
type tally struct {
	sent, repeated int64
	refused        []refusal // by line
}

type refusal struct {
	line    int
	problem string
}

// expectRefusals sets in.refusals if the table of a CSV file may leave out rows and go on.
func (in *Import) expectRefusals(skipInvalid bool) error {
	if !in.append {
		return nil
	}
	r := &refusals{skipInvalid: skipInvalid}
	table, isView := quoteText(in.file.Table)+" COLLATE NOCASE", false
	err := in.peer.ask(in.ctx, "SELECT type, sql FROM sqlite_schema WHERE tbl_name = "+table,
		func(row []string) {
			d := definitionOf(row[1])
			isView = isView || row[0] == "view"
			r.ignores = r.ignores || d.has("ON", "CONFLICT", "IGNORE")
			r.replaces = r.replaces || d.has("ON", "CONFLICT", "REPLACE")
			r.drops = r.drops || d.has("RAISE", "(", "IGNORE") || d.has("NULL", "ON", "CONFLICT", "IGNORE") ||
				in.translates() && row[0] == "trigger" // its function may return NULL
		})
	r.drops = r.drops && !isView // SQLite does not count the rows that a view takes
	if r.skipInvalid || r.ignores || r.replaces || r.drops {
		in.refusals = r
	}
	if err != nil || !r.skipInvalid {
		return err
	}
	r.keysByRow = true // unless a row may refer to a later one
	return in.peer.ask(in.ctx, "SELECT 1 FROM pragma_foreign_key_list("+quoteText(in.file.Table)+
		`) WHERE "table" = `+table, func([]string) { r.keysByRow = false })
}

// resumeRefusals reads which rows an interrupted import in parts has left out.
func (in *Import) resumeRefusals() error {
	r := cmp.Or(in.refusals, &refusals{}) // the earlier run alone may have skipped invalid rows
	query := fmt.Sprintf("SELECT row, source FROM %s WHERE step = %d ORDER BY row",
		importMarks, refusalStep)
	return in.peer.ask(in.ctx, query, func(row []string) {
		line, _ := strconv.Atoi(row[0]) // sendPart wrote it
		r.refused = append(r.refused, refusal{line, row[1]})
		in.refusals, in.already = r, in.already-1
	})
}

// insert runs an INSERT. If the table refuses one of its rows, it is repeated in smaller parts, down to single rows.
func (in *Import) insert(st queued) error {
	r, rows := in.refusals, int64(len(st.lines))
	kept, stored, err := in.tryInsert(st.SQLStatement, rows)
	isInvalid, isDropped := r.skipInvalid && isAboutARow(err), err == nil && r.drops && kept < rows
	// A single dropped row is not rolled back: its trigger may have stored it elsewhere.
	if isInvalid || (isDropped || err == nil && in.trial != nil && kept < rows) && rows > 1 {
		if undo := in.exec("ROLLBACK TO imported_rows", "RELEASE imported_rows"); undo != nil {
			return errors.Join(err, undo)
		}
		if rows > 1 {
			return in.insertEach(in.split(st))
		}
		if r.searches {
			r.found = st.lines[0]
			return err
		}
		return in.refuse(st, err)
	}
	if err == nil {
		err = in.exec("RELEASE imported_rows")
	}
	if err == nil && isDropped {
		return in.refuse(st, errDropped)
	}
	if err == nil && in.trial != nil {
		in.trial.observe(st, stored)
	}
	r.sent, r.repeated = r.sent+rows, r.repeated+rows-kept
	return err
}

// splitInto is about the number of parts in which a refused INSERT is repeated.
const splitInto = 12

// split yields smaller INSERTs with the rows of one.
func (in *Import) split(st queued) iter.Seq[queued] {
	return func(yield func(queued) bool) {
		for lines := range slices.Chunk(st.lines, max(len(st.lines)/splitInto, 1)) {
			values := st.Args[:len(lines)*len(in.target.columns)]
			st.Args = st.Args[len(values):]
			if !yield(queued{storage.SQLStatement{SQL: in.insertOf(in.target, len(lines)), Args: values}, lines}) {
				return
			}
		}
	}
}

func (in *Import) insertEach(list iter.Seq[queued]) error {
	for st := range list {
		if err := in.insert(st); err != nil {
			return err
		}
	}
	return nil
}

// tryInsert opens a savepoint, runs an INSERT and returns how many of its rows the table kept. A trial also gets
// those rows.
func (in *Import) tryInsert(st storage.SQLStatement, rows int64) (kept int64, stored [][]any, err error) {
	if err := in.exec("SAVEPOINT imported_rows"); err != nil {
		return rows, nil, err
	}

	if in.trial != nil {
		stored, err = in.insertWatched(st)
		kept = int64(len(stored))
	} else {
		kept, err = in.peer.change(in.ctx, st)
	}
	if err != nil || !in.refusals.ignores && !in.refusals.drops && in.trial == nil {
		return rows, nil, err
	}
	return kept, stored, nil
}

var errDropped = errors.New("RAISE(IGNORE) or ON CONFLICT IGNORE leaves it out")

// refuse records the problem of a single row.
func (in *Import) refuse(row queued, cause error) error {
	r, problem := in.refusals, messageOf(cause)
	r.refused = append(r.refused, refusal{row.lines[0], problem})
	r.sent++
	if len(r.refused) > sheet.MaxSkipped {
		return fmt.Errorf("the table refuses more than %d rows: %s", sheet.MaxSkipped, problem)
	}
	if in.trial != nil {
		return in.noteRefusal(row.Args, cause)
	}
	return nil
}

// isAboutARow reports whether an error is that of a value, a constraint or a trigger.
func isAboutARow(err error) bool {
	state := SQLState(err)
	return strings.HasPrefix(state, "22") || strings.HasPrefix(state, "23") || state == "42804" ||
		state == "P0001"
}

func messageOf(err error) string {
	if remote, ok := errors.AsType[*pgconn.PgError](err); ok {
		return remote.Message
	}
	if local, ok := errors.AsType[*storage.SQLError](err); ok {
		return local.Message
	}
	return err.Error()
}

// noteRefusals adds the refused rows to the layout of the file.
func (in *Import) noteRefusals() {
	if in.refusals == nil || in.trial != nil {
		return
	}

	for _, row := range in.refusals.refused {
		in.file.Layout.Refuse(row.line, fmt.Sprintf("line %d: the table refuses it: %s", row.line, row.problem))
	}
}

// withLine adds the line to the error of a row that has failed the import. To find the row, it repeats the
// copy with savepoints, which would slow down every valid file, and rolls back. If that fails, cause stands.
func (in *Import) withLine(cause error) error {
	if !in.append && SQLState(cause) == "23503" {
		in.nameOrphan(cause) // a database has no lines
	}
	if !isAboutARow(cause) || !in.append || in.file.Layout.SkipInvalid {
		return cause
	}

	search := *in
	search.parts, search.bar = false, noProgress{}
	if search.expectRefusals(true) != nil || in.parts && search.resume() != nil {
		return cause
	}

	r := &refusals{skipInvalid: true, searches: true, keysByRow: search.refusals.keysByRow && SQLState(cause) == "23503"}
	search.refusals = r
	refused := search.beginAndCopy()
	search.rollback()
	if r.found == 0 {
		return cause
	}
	return &ScriptError{Line: r.found, Err: refused}
}

// noProgress is a [Progress] that shows nothing.
type noProgress struct{}

func (noProgress) Begin(string, int) {}
func (noProgress) Step(int)          {}

// copyAndAccount runs copy and determines the outcome of the rows. Rows that replace others count
// as already present.
func (in *Import) copyAndAccount() error {
	if in.refusals == nil || !in.refusals.replaces {
		if err := in.copy(); err != nil {
			return err
		}
		in.noteRefusals()
		return nil
	}
	count := "SELECT count(*) FROM " + syntax.QuoteName(in.file.Table)
	before, err := in.askNumber(count)
	if err == nil {
		err = in.copy()
	}
	if err != nil {
		return err
	}
	after, err := in.askNumber(count)
	accepted, _, _ := in.Balance()
	in.already += accepted - min(max(after-before, 0), accepted) // others may write between parts
	in.noteRefusals()
	return err
}

func (in *Import) askNumber(query string) (n int64, err error) {
	err = in.peer.ask(in.ctx, query,
		func(row []string) { n, _ = strconv.ParseInt(row[0], 10, 64) }) // SQLite wrote it
	return n, err
}

// Replaced returns how many of the imported rows have replaced rows with their key.
func (in *Import) Replaced() (n int64) {
	for position, p := range in.present {
		if p == otherKey && in.upsert != "" && !in.isResumed(1, int64(position)) {
			n++
		}
	}
	return n
}

// Balance returns how many rows Run has imported, how many were there already, and how many were
// skipped. The layout of a CSV file names the last.
func (in *Import) Balance() (imported, already, skipped int64) {
	imported, already = in.schema.rows(), in.already
	if r := in.refusals; r != nil {
		skipped, already = int64(len(r.refused)), already+r.repeated
	}
	imported -= already + skipped
	if in.file.Layout != nil {
		skipped = int64(len(in.file.Layout.Skipped))
	}
	return imported, already, skipped
}
