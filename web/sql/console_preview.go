package sql

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"net/url"
	"slices"
	"strconv"

	"trivet/internal/base/textutil"
	"trivet/internal/storage/tally"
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
	Tally      *tally.Tally
	Messages   int64          // that would be sent
	Mail       []outgoingMail // the first of them
	committed  bool

	Differs bool    // not committed, because the effects differ from the preview
	Action  string  // the target of the form that commits it
	Fields  []field // of that form
}

type outgoingMail struct{ Recipient, Subject string }

// Count returns Rows as an int, for plural forms.
func (c *change) Count() int { return int(c.Rows) }

// Digest identifies the changed rows and the number of messages.
func (c *change) Digest() string {
	return strconv.FormatUint(c.Tally.Digest()+uint64(c.Messages), 36)
}

func (c *change) confirmedBy(form url.Values) bool { return form.Get(keyEffects) == c.Digest() }

// deletes reports whether any row is deleted.
func (c *change) deletes() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(c.Tally.Tables)), func(r tally.Rows) bool { return r.Deleted > 0 })
}

// transact runs work in a transaction, and commits if accept agrees with its effects.
func (a *execution) transact(
	ctx context.Context, work func(context.Context, *change) error, accept func(*change) bool,
) (*change, error) {
	if err := each(ctx, a.session, "BEGIN", ignore); err != nil {
		return nil, err
	}
	done := &change{Tally: tally.New()}
	err := work(tally.NewContext(ctx, done.Tally), done)
	if err == nil {
		err = cmp.Or(done.sumRows(ctx, a.session), done.readMail(ctx, a.session))
	}
	if err != nil || !accept(done) {
		return done, cmp.Or(err, each(ctx, a.session, "ROLLBACK", ignore))
	}
	err = each(ctx, a.session, "COMMIT", ignore)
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
	rows, err := session.Inspect(ctx, storage.SQLStatement{SQL: `SELECT count(*) OVER (), recipient, subject
		FROM mail_outbox WHERE _rowid_ IN (SELECT value FROM json_each(?)) AND +state = 'pending' LIMIT ?`,
		Args: []storage.SQLValue{string(rowids), int64(previewedMail)}})
	for _, row := range rows {
		c.Messages = number(row[0])
		c.Mail = append(c.Mail, outgoingMail{text(row[1]), textutil.Abbreviate(text(row[2]), cellText)})
	}
	return err
}
