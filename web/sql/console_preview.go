package sql

import (
	"cmp"
	"context"
	"encoding/json"
	"net/url"
	"strconv"

	"github.com/cespare/xxhash/v2"

	"trivet/internal/base/textutil"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/storage/sqlhook"
	"trivet/storage"
)

const (
	keyEffects    = "_effects" // the digest of the preview that a form confirms
	previewedMail = 10         // messages that a preview lists
)

// change describes the effects of a transaction, including those of triggers and foreign keys.
type change struct {
	Rows       int64
	Statements int
	Schema     bool // the schema changes
	Warnings   []string
	Lost       []lostColumn
	Tally      *sqlhook.Tally
	Messages   int64          // that would be sent
	Mail       []outgoingMail // the first of them
	recipients uint64         // the sum of a hash for each message
	committed  bool

	Results  []*returnedRows
	Returned int // rows of all results, including those that are not kept

	Differs bool    // not committed, because the effects differ from the preview
	Action  string  // the target of the form that commits it
	Fields  []field // of that form
	Again   string  // the fields with which the grid's form commits it instead, encoded as a URL's query
}

type outgoingMail struct{ Recipient, Subject string }

// returnedRows is the result of a statement in a preview, which shows [PageRows] rows in all.
type returnedRows struct {
	of    *change
	Names []string
	Rows  [][]cell
}

// Columns implements [storage.SQLSink].
func (r *returnedRows) Columns(columns []storage.SQLColumn) error {
	r.Names = labels(columns)
	return nil
}

// Row implements [storage.SQLSink]. It accepts every row, because an error would undo the statement.
func (r *returnedRows) Row(row []storage.SQLValue) error {
	r.of.Returned++
	if r.of.Returned > PageRows {
		return nil
	}
	if r.Rows == nil {
		r.of.Results = append(r.of.Results, r)
	}

	cells := make([]cell, len(row))
	for i, v := range row {
		cells[i] = cell{Text: cellOf(v).Text, Null: v == nil}
	}
	r.Rows = append(r.Rows, cells)
	return nil
}

// Count returns Rows as an int, for plural forms.
func (c *change) Count() int { return int(c.Rows) }

// Label returns the name by which people know a table.
func (*change) Label(table string) string { return namespace.Label(table) }

// Digest identifies the changed rows, the number of lost values and the recipients of the mail.
func (c *change) Digest() string {
	sum := c.Tally.Digest() + c.recipients
	for _, lost := range c.Lost {
		sum += uint64(lost.Values)
	}
	return strconv.FormatUint(sum, 36)
}

// confirmedBy reports whether the form comes from a preview that had the same effects as c.
func (c *change) confirmedBy(form url.Values) bool { return form.Get(keyEffects) == c.Digest() }

// spreads reports whether the change of one row in a table has updated or deleted other rows. A
// trigger's second update of that table, as for a time stamp, does not count.
func (c *change) spreads(table string) bool {
	for name, rows := range c.Tally.Tables {
		if rows.Deleted > 0 && c.Rows > 1 || rows.Updated > 2 || rows.Updated > 0 && name != table {
			return true
		}
	}
	return false
}

// transact runs work in a transaction, and commits if accept agrees with its effects. Otherwise it
// rolls back and still returns the effects, which is how a preview is made.
func (e *execution) transact(
	ctx context.Context, work func(context.Context, *change) error, accept func(*change) bool,
) (*change, error) {
	if err := forEachRow(ctx, e.session, "BEGIN", ignore); err != nil {
		return nil, err
	}

	done := &change{Tally: sqlhook.NewTally()}
	err := work(sqlhook.WithTally(ctx, done.Tally), done)
	if err == nil {
		rowsErr := done.sumRows(ctx, e.session)
		mailErr := done.readMail(ctx, e.session)
		err = cmp.Or(rowsErr, mailErr)
	}
	if err != nil || !accept(done) {
		rollbackErr := forEachRow(ctx, e.session, "ROLLBACK", ignore)
		return done, cmp.Or(err, rollbackErr)
	}

	err = forEachRow(ctx, e.session, "COMMIT", ignore)
	done.committed = err == nil
	return done, err
}

// sumRows sets Rows to the total of all tables, without those in which virtual tables keep their data.
func (c *change) sumRows(ctx context.Context, session storage.SQLSession) error {
	err := inspectEach(ctx, session, "SELECT name FROM pragma_table_list WHERE type = 'shadow'",
		func(row []storage.SQLValue) { delete(c.Tally.Tables, text(row[0])) })
	var total int64
	for _, rows := range c.Tally.Tables {
		total += rows.Total()
	}

	c.Rows = max(c.Rows, total) // the tally lacks the rows of virtual tables
	return err
}

// readMail finds the written rows of a connected outbox that wait to be sent.
func (c *change) readMail(ctx context.Context, session storage.SQLSession) error {
	written := c.Tally.Tables["mail_outbox"].Written
	if written == nil {
		return nil
	}

	rowids, _ := json.Marshal(written) // numbers cannot fail
	rows, err := session.Inspect(ctx, storage.SQLStatement{Args: []storage.SQLValue{string(rowids)},
		SQL: `SELECT concat_ws(', ', recipient, nullif(cc, ''), nullif(bcc, '')), substr(subject, 1, 200)
		FROM mail_outbox WHERE _rowid_ IN (SELECT value FROM json_each(?)) AND +state = 'pending'`})
	c.Messages = int64(len(rows))

	for _, row := range rows {
		c.recipients += xxhash.Sum64String(text(row[0]))
		if len(c.Mail) < previewedMail {
			c.Mail = append(c.Mail, outgoingMail{text(row[0]), textutil.Abbreviate(text(row[1]), cellText)})
		}
	}
	return err
}
