package sqlfile

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/format/sheet"
	"trivet/storage"
)

// refusals collects the rows of a CSV file that the table does not take, so that the others can
// be imported.
type refusals struct {
	sent     int            // rows so far
	problems map[int]string // by the position of the row, from 0
}

// sendRows runs the statements of the queue. An INSERT that fails at one of its rows is repeated
// for each row alone.
func (in *Import) sendRows() error {
	for _, st := range in.queue {
		if len(st.Args) == 0 {
			if err := in.peer.send(in.ctx, []storage.SQLStatement{st}); err != nil {
				return err
			}
			continue
		}
		if err := in.insert(st); err != nil {
			return err
		}
	}
	return nil
}

func (in *Import) insert(st storage.SQLStatement) error {
	t := in.schema.tables[0]
	t.keyed = true
	width, r := len(t.names()), in.refusals
	err := in.peer.send(in.ctx, []storage.SQLStatement{{SQL: "SAVEPOINT trivet_rows"}, st,
		{SQL: "RELEASE trivet_rows"}})
	if !isAboutARow(err) {
		r.sent += len(st.Args) / width
		return err
	}
	if undo := in.exec("ROLLBACK TO trivet_rows", "RELEASE trivet_rows"); undo != nil {
		return errors.Join(err, undo)
	}
	if len(st.Args) == width {
		r.problems[r.sent] = messageOf(err)
		if r.sent++; len(r.problems) > sheet.MaxSkipped {
			return fmt.Errorf("the table refuses more than %d rows: %w", sheet.MaxSkipped, err)
		}
		return nil
	}
	for row := range slices.Chunk(st.Args, width) {
		if err := in.insert(storage.SQLStatement{SQL: insertOf(t, 1), Args: row}); err != nil {
			return err
		}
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

// noteRefusals finds the lines of the refused rows, and adds them to the layout of the file.
func (in *Import) noteRefusals() error {
	if in.refusals == nil || len(in.refusals.problems) == 0 {
		return nil
	}
	file, err := os.Open(in.file.Path)
	if err != nil {
		return err
	}
	defer file.Close()
	position, problems := 0, map[int]string{}
	err = in.file.Layout.EachLine(file, func(_ []string, line int) error {
		if problem, refused := in.refusals.problems[position]; refused {
			problems[line] = fmt.Sprintf("line %d: the table refuses it: %s", line, problem)
		}
		position++
		return nil
	})
	for line, problem := range problems {
		in.file.Layout.Refuse(line, problem)
	}
	return err
}

// ignoresRepeats matches a table that drops or replaces a row with a key it has, without an error.
var ignoresRepeats = regexp.MustCompile(`(?i)\bON\s+CONFLICT\s+(IGNORE|REPLACE)\b`)

// copyAndCount is copy. Where the table of a CSV file does not grow by every row that it accepts,
// the difference counts as already there.
func (in *Import) copyAndCount() error {
	silent := false
	if in.append {
		err := in.peer.ask(in.ctx, "SELECT sql FROM sqlite_schema WHERE type = 'table' AND name = "+
			quoteText(in.file.Table)+" COLLATE NOCASE",
			func(row []string) { silent = ignoresRepeats.MatchString(row[0]) })
		if err != nil {
			return err
		}
	}
	if !silent {
		return in.copy()
	}
	before, err := in.countRows()
	if err == nil {
		err = in.copy()
	}
	if err != nil {
		return err
	}
	after, err := in.countRows()
	accepted, _, _ := in.Balance()
	in.already = accepted - (after - before)
	return err
}

func (in *Import) countRows() (n int64, err error) {
	err = in.peer.ask(in.ctx, "SELECT count(*) FROM "+quoteName(in.file.Table),
		func(row []string) { n, _ = strconv.ParseInt(row[0], 10, 64) }) // SQLite wrote it
	return n, err
}

// Balance returns how many rows Run has imported, how many were there already, and how many were
// skipped. The layout of a CSV file names the last.
func (in *Import) Balance() (imported, already, skipped int64) {
	imported = in.schema.rows() - in.already
	if in.refusals != nil {
		imported -= int64(len(in.refusals.problems))
	}
	if in.file.Layout != nil {
		skipped = int64(len(in.file.Layout.Skipped))
	}
	return imported, in.already, skipped
}
