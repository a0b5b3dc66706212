package sqlfile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/storage/importtrial"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// trial watches an import whose transaction is never committed.
type trial struct {
	importtrial.Report
	isWhole bool // all rows of the file are tried
	skips   bool // the import would skip invalid rows
	widens  bool // it would change the type of a column
	reader  *rowReader
	first   []storedRow
}

var errEnoughRefused = errors.New("the trial has met enough invalid rows")

// Try imports the first rows of a table's file, which needs a Layout, in a transaction that leaves nothing behind
// and holds up no other writer. It reports what the table would hold. Only a file that cannot be read is an error.
// Afterwards the peer can only be closed.
func Try(ctx context.Context, to Peer, file File, parts bool) (*importtrial.Report, error) {
	if file.Layout.Questions().Has(sheet.AskReading, sheet.AskCentury) { // the table would guess
		return &importtrial.Report{NotTried: "the reading of a column is open"}, nil
	}

	t := &trial{isWhole: file.Layout.Rows <= importtrial.MaxRows, skips: file.Layout.SkipInvalid}
	t.widens = file.widens()

	in, err := openUnasked(ctx, file)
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
	if err := in.peer.makeTrials(in.ctx); err != nil {
		return err
	}
	if err := in.compare(); err != nil {
		return err
	}

	in.file.Layout = in.file.Layout.Head(importtrial.MaxRows)
	in.refusals.keysByRow = in.refusals.keysByRow && (t.skips || !in.file.Replace)

	err := in.beginAndCopy()
	t.Tried = int(in.refusals.sent + in.already)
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
		if indexOfName(all, name) < 0 && !sheet.IsRowid(name) {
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

func indexOfName(names []string, name string) int {
	return slices.IndexFunc(names, func(other string) bool { return strings.EqualFold(other, name) })
}

// countEmptied counts the table's values in those of its columns for which the file has none.
func (in *Import) countEmptied(columns []string) error {
	if !isLocal(in.peer) { // only the console replaces rows
		return nil
	}

	isFilled := make([]bool, len(in.target.columns))
	err := in.eachRow(sqliteTable{columns: in.target.columns}, func(values []storage.SQLValue, _ int) error {
		for i, v := range values {
			isFilled[i] = isFilled[i] || v != nil
		}
		return nil
	})
	if err != nil {
		return err
	}

	table := syntax.QuoteName(in.file.Table)
	for _, name := range columns {
		if i := indexOfName(in.target.columns, name); i >= 0 && isFilled[i] {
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
		t.First = append(t.First, importtrial.Refusal{Line: last.line, Column: column, Problem: last.problem, State: SQLState(cause)})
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

		_, refusal := in.peer.change(in.ctx, storage.SQLStatement{SQL: in.insertOf(alone, 1), Args: row[i : i+1]})
		if err := in.exec("ROLLBACK TO imported_value", "RELEASE imported_value"); err != nil {
			return "", err
		}
		if refusal != nil && messageOf(refusal) == messageOf(cause) {
			return name, nil
		}
	}
	return "", nil
}
