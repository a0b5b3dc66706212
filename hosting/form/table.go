package form

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/hosting/rules"
	"trivet/internal/pgsql/dialect"
	"trivet/storage"
)

// Table is a form's SQL table. Its name and column names must come from [rules.SQLName].
type Table struct {
	Session storage.SQLSession
	Name    string
	Columns []string
	// Outbox says that mail goes through mail_outbox. The table then needs no column _unsent.
	Outbox bool
}

const (
	createTable = `CREATE TABLE IF NOT EXISTS "%s" (_id INTEGER PRIMARY KEY)`
	createFiles = `CREATE TABLE IF NOT EXISTS "%[1]s_file" (
		_id INTEGER NOT NULL REFERENCES "%[1]s" ON DELETE CASCADE,
		field TEXT NOT NULL, name TEXT NOT NULL, type TEXT NOT NULL, content BLOB)`
	createUnsent = `CREATE INDEX IF NOT EXISTS "_unsent_%[1]s" ON "%[1]s" (_unsent)
		WHERE _unsent IS NOT NULL`
	insertFile = `INSERT INTO "%[1]s_file" SELECT max(_rowid_), ?, ?, ?, ? FROM "%[1]s"`
)

// inPostgreSQL replaces what a database of the dialect postgresql does not take.
var inPostgreSQL = map[string]string{
	createTable: `CREATE TABLE IF NOT EXISTS "%s" (_id bigserial PRIMARY KEY)`,
	createFiles: strings.NewReplacer("INTEGER", "bigint", "BLOB", "bytea").Replace(createFiles),
	insertFile: `INSERT INTO "%[1]s_file"
		VALUES (currval(pg_get_serial_sequence('"%[1]s"', '_id')), ?, ?, ?, ?)`,
}

func (t Table) statement(format string, args ...storage.SQLValue) storage.SQLStatement {
	if dialect.Translates(t.Session) {
		format = cmp.Or(inPostgreSQL[format], format)
	}
	return storage.SQLStatement{SQL: fmt.Sprintf(format, t.Name), Args: args}
}

// Ensure creates the table or adds missing columns. It never drops a column.
func (t Table) Ensure(ctx context.Context) error {
	existing, err := t.Session.Inspect(ctx,
		t.statement("SELECT lower(name) FROM pragma_table_info('%s')"))
	if err != nil {
		return err
	}
	steps, present := []storage.SQLStatement{t.statement(createTable)}, slices.Concat(existing...)
	names := slices.Concat([]string{"_received"}, t.Columns, []string{"_spam", "_user", "_other"})
	var indexes []storage.SQLStatement
	if !t.Outbox {
		names = append(names, "_unsent")
		indexes = append(indexes, t.statement(createUnsent))
	}
	for _, name := range names {
		kind := "TEXT"
		if name == "_spam" {
			kind = "INTEGER"
		}
		if !slices.Contains(present, storage.SQLValue(name)) {
			steps = append(steps, t.statement(`ALTER TABLE "%s" ADD COLUMN "`+name+`" `+kind))
		}
	}
	if len(steps) > 1 {
		_, err = t.Session.Transaction(ctx, append(steps, indexes...))
	}
	return err
}

// InsertUnsent is like [Table.Insert] for a submission that will be mailed. The row is marked as
// unsent until [Table.Sent]; until then, repeating the submission adds no row and returns the same
// mark.
func (t Table) InsertUnsent(
	ctx context.Context, s *Submission, at time.Time, spam bool,
) (mark string, err error) {
	digest := s.digest()
	rows, err := t.Session.Inspect(ctx, t.statement(
		`SELECT _unsent FROM "%s" WHERE _unsent > ? AND _unsent < ? LIMIT 1`, digest, digest+"~"))
	if err != nil {
		return "", err
	}
	if len(rows) > 0 {
		return fmt.Sprint(rows[0][0]), nil
	}
	mark = digest + rand.Text()
	return mark, t.insert(ctx, s, at, spam, mark)
}

// Sent clears a row's unsent mark.
func (t Table) Sent(ctx context.Context, mark string) error {
	_, err := t.Session.Transaction(ctx, []storage.SQLStatement{
		t.statement(`UPDATE "%s" SET _unsent = NULL WHERE _unsent = ?`, mark)})
	return err
}

// Insert stores a submission with its files, in one transaction.
func (t Table) Insert(ctx context.Context, s *Submission, at time.Time, spam bool) error {
	return t.insert(ctx, s, at, spam, "")
}

// InsertWith is like [Table.Insert], and runs another statement in the same transaction.
func (t Table) InsertWith(
	ctx context.Context, s *Submission, at time.Time, spam bool, also storage.SQLStatement,
) error {
	return t.insert(ctx, s, at, spam, "", also)
}

func (t Table) insert(
	ctx context.Context, s *Submission, at time.Time, spam bool, mark string, also ...storage.SQLStatement,
) error {
	names := []string{"_received", "_spam"}
	values := []storage.SQLValue{at.UTC().Format(time.RFC3339), int64(0)}
	if spam {
		values[1] = int64(1)
	}
	set := func(name, value string) { names, values = append(names, name), append(values, value) }
	if mark != "" {
		set("_unsent", mark)
	}
	other := map[string]string{}
	for _, f := range s.Fields {
		if c := rules.SQLName(f.Name); slices.Contains(t.Columns, c) && !slices.Contains(names, c) {
			set(c, f.Value)
		} else {
			other[f.Name] = f.Value
		}
	}
	if text, err := json.Marshal(other); err == nil && len(other) > 0 {
		set("_other", string(text))
	}
	if s.User != "" {
		set("_user", s.User)
	}
	steps := []storage.SQLStatement{t.statement(`INSERT INTO "%s" ("`+strings.Join(names, `", "`)+
		`") VALUES (?`+strings.Repeat(", ?", len(names)-1)+")", values...)}
	if len(s.Files) > 0 {
		steps = append(steps, t.statement(createFiles))
	}
	for _, f := range s.Files {
		steps = append(steps, t.statement(insertFile, f.Field, f.Name, f.Type, f.Content))
	}
	_, err := t.Session.Transaction(ctx, append(steps, also...))
	return err
}
