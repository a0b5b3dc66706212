package sqlfile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/base/crypt"
	"trivet/internal/storage/importtrial"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// trial watches an import whose transaction is never committed.
type trial struct {
	importtrial.Report
	isWhole bool  // all rows of the file are tried
	skips   bool  // the import would skip invalid rows
	widens  bool  // it would change the type of a column
	lines   []int // of the rows, by position
	reader  *rowReader
	first   []storedRow
	earlier map[uint64]bool // hashes of the rows that the table had; nil if they are not compared
}

var errEnoughRefused = errors.New("the trial has met enough invalid rows")

// Try imports the first rows of a table's file, which needs a Layout, in a transaction that leaves nothing behind
// and holds up no other writer. It reports what the table would hold. Only a file that cannot be read is an error.
// Afterwards the peer can only be closed.
func Try(ctx context.Context, to Peer, file File, parts bool) (*importtrial.Report, error) {
	t := &trial{isWhole: file.Layout.Rows <= importtrial.MaxRows, skips: file.Layout.SkipInvalid}
	t.widens = slices.ContainsFunc(file.Layout.Columns, func(c sheet.Column) bool { return c.Widen != "" })
	file.Layout = file.Layout.Head(importtrial.MaxRows)
	if err := t.readLines(file); err != nil {
		return nil, err
	}

	in, err := Open(ctx, file)
	if err != nil {
		return nil, err
	}
	defer in.Close()

	ctx, cancel := context.WithTimeout(ctx, importtrial.MaxTime)
	defer cancel()

	if err := in.connect(ctx, to, parts); err != nil {
		t.explain(err)
		return &t.Report, nil
	}

	in.trial = t
	in.bar = noProgress{}
	t.explain(in.try())
	return &t.Report, nil
}

func (t *trial) readLines(file File) error {
	in, err := crypt.Open(file.Path)
	if err != nil {
		return err
	}
	defer in.Close()

	return file.Layout.EachValue(in, func(_ []any, line int) error {
		t.lines = append(t.lines, line)
		return nil
	})
}

// explain records the error that has ended the trial, as a problem of the import or as one of the trial itself.
func (t *trial) explain(err error) {
	state := SQLState(err)
	isVerdict := isAboutARow(err) || state == "2BP01" || state == "53100" || strings.HasPrefix(state, "42") && state != "42501"

	switch {
	case err == nil:
	case isVerdict, t.widens && state == "0A000" && t.reader == nil: // before the first row, so a view needs the type
		t.Problem = messageOf(err)
	default:
		t.Report = importtrial.Report{NotTried: messageOf(err)}
	}
}

// try runs the import as [Import.Run] would in one transaction, and rolls it back.
func (in *Import) try() error {
	t := in.trial
	if err := in.compareColumns(); err != nil || len(t.Unknown) > 0 {
		return err
	}
	if err := in.expectRefusals(true); err != nil {
		return err
	}
	in.refusals.keysByRow = in.refusals.keysByRow && (t.skips || !in.file.Replace)

	if err := in.peer.makeTrials(in.ctx); err != nil {
		return err
	}

	err := in.beginAndCopy()
	t.Tried = int(in.refusals.sent)
	t.Refused = len(in.refusals.refused)

	isStopped := errors.Is(err, errEnoughRefused)
	if err == nil || isStopped {
		err = in.readFirstRows()
	}
	if err != nil || isStopped || !t.isWhole {
		in.rollback()
		return err
	}
	return in.exec("ROLLBACK") // it fails if COMMIT would have
}

// compareColumns finds the columns that only the file has, and the values that only an existing table has.
func (in *Import) compareColumns() error {
	t, table := in.trial, quoteText(in.file.Table)
	var all, stored []string
	err := in.peer.ask(in.ctx, "SELECT name, CAST(hidden AS TEXT) FROM pragma_table_xinfo("+table+")", func(row []string) {
		all = append(all, row[0])
		if row[1] == "0" && !isDropped(row[0]) {
			stored = append(stored, row[0])
		}
	})
	if err != nil || all == nil {
		return err
	}

	for _, name := range in.schema.tables[0].columns {
		if indexOfName(all, name) < 0 && indexOfName(rowidNames, name) < 0 {
			t.Unknown = append(t.Unknown, name)
		}
	}

	triggers, err := in.askNumber("SELECT count(*) FROM sqlite_schema WHERE type = 'trigger' AND tbl_name = " + table + " COLLATE NOCASE")
	if err != nil {
		return err
	}
	t.Triggers = triggers > 0

	return in.countEmptied(stored)
}

var rowidNames = []string{"rowid", "_rowid_", "oid"}

func indexOfName(names []string, name string) int {
	return slices.IndexFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

// countEmptied counts the table's values in those of its columns for which the file has none.
func (in *Import) countEmptied(columns []string) error {
	if !isLocal(in.peer) { // only the console replaces rows
		return nil
	}

	table := syntax.QuoteName(in.file.Table)
	for _, name := range columns {
		isFilled := false
		if indexOfName(in.schema.tables[0].columns, name) >= 0 {
			query := fmt.Sprintf("SELECT 1 FROM %s WHERE %s NOT NULL LIMIT 1", table, syntax.QuoteName(name))
			if err := localAsker(in.source)(query, func([]string) { isFilled = true }); err != nil {
				return err
			}
			isFilled = isFilled || !in.trial.isWhole
		}
		if isFilled {
			continue
		}

		values, err := in.askNumber(fmt.Sprintf("SELECT count(%s) FROM %s", syntax.QuoteName(name), table))
		if err != nil {
			return err
		}
		if values > 0 {
			in.trial.Emptied = append(in.trial.Emptied, importtrial.Loss{Column: name, Values: int(values)})
		}
	}
	return nil
}

// noteRefusal adds the last refused row to the report, with the column whose value alone gives the same error.
func (in *Import) noteRefusal(row []storage.SQLValue, cause error) error {
	t, refused := in.trial, in.refusals.refused
	if last := refused[len(refused)-1]; len(refused) <= importtrial.ShownRefused {
		column, err := in.columnOf(row, cause)
		if err != nil {
			return err
		}
		t.First = append(t.First, importtrial.Refusal{Line: t.lines[last.position], Column: column, Problem: last.problem, State: SQLState(cause)})
	}

	if !t.skips && len(refused) >= importtrial.MaxRefused {
		return errEnoughRefused
	}
	return nil
}

// columnOf returns the column whose value in a row has caused an error, or "". The message of a constraint
// names the column itself.
func (in *Import) columnOf(row []storage.SQLValue, cause error) (string, error) {
	if !strings.HasPrefix(SQLState(cause), "22") && SQLState(cause) != "42804" {
		return "", nil
	}

	for i, name := range in.target.columns {
		alone := in.target
		alone.columns = []string{name}
		if err := in.exec("SAVEPOINT imported_value"); err != nil {
			return "", err
		}

		_, refusal := in.peer.change(in.ctx, storage.SQLStatement{SQL: insertOf(alone, 1), Args: row[i : i+1]})
		if err := in.exec("ROLLBACK TO imported_value", "RELEASE imported_value"); err != nil {
			return "", err
		}
		if refusal != nil && messageOf(refusal) == messageOf(cause) {
			return name, nil
		}
	}
	return "", nil
}
