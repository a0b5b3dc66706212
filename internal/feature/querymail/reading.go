package querymail

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/question"
	"trivet/storage"
)

// QueryChange changes the saved query of a schedule. An empty field changes nothing.
type QueryChange struct{ SQL, Dialect, Zone string }

func (s *Service) database(ctx context.Context, name string) (storage.Database, error) {
	if name == storage.MailDatabase {
		return storage.Database{Name: name}, nil
	}
	return s.Store.DatabaseByName(ctx, name)
}

// hasDialects reports whether a database exists, and can be asked in several dialects.
func (s *Service) hasDialects(ctx context.Context, name string) bool {
	d, err := s.database(ctx, name)
	return err == nil && len(question.Dialects(d)) > 1
}

// changed returns a saved query after a change. A new query is read as the shell reads it, in the schedule's time
// zone. A stored one keeps its dialect, and its zone unless the change names one or it was the schedule's.
func (s *Service) changed(ctx context.Context, in Schedule, q storage.TeamQuery, to QueryChange) (storage.TeamQuery, error) {
	if to.Dialect != "" {
		d, err := s.database(ctx, in.Database)
		if err := cmp.Or(err, question.CheckDialect(d, to.Dialect)); err != nil {
			return q, err
		}
	}

	wasStored := q.SQL != ""
	isNew := to.SQL != "" && to.SQL != q.SQL
	if q.SQL = cmp.Or(to.SQL, q.SQL); q.SQL == "" {
		return q, nil // there is nothing to save
	}

	r := question.OfSaved(q)
	before, err := s.Get(ctx, in.Key)
	follows := err == nil && before.Zone == r.Zone || err != nil && to.SQL != ""
	if follows || r.Zone == "" && isNew || r.Zone != "" && to.Zone != "" {
		r.Zone = in.Zone
	}

	r.Dialect = cmp.Or(to.Dialect, r.Dialect)
	if r.Dialect == "" && (isNew || r != question.OfSaved(q)) && s.hasDialects(ctx, in.Database) {
		r.Dialect = s.chooseDialect(ctx, in, q, wasStored, isNew)
	}
	return question.Saved(q, r), nil
}

// chooseDialect returns the dialect to save with a query that has none. One that was stored has been read as SQLite's.
// A new text gets the other dialect if only that understands it, except in a new query on mail.
func (s *Service) chooseDialect(ctx context.Context, in Schedule, q storage.TeamQuery, wasStored, isNew bool) string {
	preferred, other := shellDialect(in.Database), dialect.SQLite
	switch {
	case wasStored:
		preferred, other = other, preferred
	case in.Database == storage.MailDatabase:
		return preferred
	}

	if isNew && !s.understands(ctx, in, q, preferred) && s.understands(ctx, in, q, other) {
		return other
	}
	return preferred
}

// shellDialect returns the dialect in which the shell asks a database that has several.
func shellDialect(database string) string {
	return question.Dialects(storage.Database{Name: database})[0]
}

// understands reports whether a dialect answers a query without an error or a warning.
func (s *Service) understands(ctx context.Context, in Schedule, q storage.TeamQuery, name string) bool {
	a := s.answer(ctx, in, q, name)
	return a.err == nil && a.warning == ""
}

// nameDialect says which dialect a new schedule or a new text of its query gets, if there is a choice.
func (s *Service) nameDialect(ctx context.Context, in Schedule, stored, q storage.TeamQuery) string {
	if _, err := s.Get(ctx, in.Key); err == nil && q.SQL == stored.SQL || !s.hasDialects(ctx, in.Database) {
		return ""
	}
	if question.OfSaved(q).Dialect == dialect.Mail { // as at every entrance
		return ""
	}
	return "the query runs in the dialect " + cmp.Or(question.OfSaved(q).Dialect, dialect.SQLite) +
		"; LIKE, dates, formats and headings differ between dialects, so choose one with --dialect"
}

// review tells the owner of a query without a dialect if the shell would give it another answer. It then records
// that the query is in SQLite's dialect, so the owner is told only once.
func (s *Service) review(ctx context.Context, in Schedule, q storage.TeamQuery) error {
	r := question.OfSaved(q)
	if r.Dialect != "" || !s.hasDialects(ctx, in.Database) || !s.readingsDiffer(ctx, in, q) {
		return nil
	}
	if err := s.NotifyOfReadings(ctx, in); err != nil {
		return err
	}

	if now, err := s.saved(ctx, in.Key); err != nil || now != q { // the comparison took a while
		return err
	}
	r.Dialect = dialect.SQLite
	return s.Store.SaveTeamQuery(ctx, in.Database, question.Saved(q, r))
}

// readingsDiffer reports whether SQLite's dialect and the shell's both take a query, and give different rows. Rows that
// change from one run to the next prove nothing.
func (s *Service) readingsDiffer(ctx context.Context, in Schedule, q storage.TeamQuery) bool {
	first := s.answer(ctx, in, q, dialect.SQLite)
	other := s.answer(ctx, in, q, shellDialect(in.Database))
	return first.err == nil && other.err == nil && first.sum != other.sum && s.answer(ctx, in, q, dialect.SQLite).sum == first.sum
}

// answer is a sink that sums up rows, whatever their order and the formats of their values.
type answer struct {
	sum     uint64
	warning string
	err     error
}

// answer runs a query in a dialect, and in UTC.
func (s *Service) answer(ctx context.Context, in Schedule, q storage.TeamQuery, name string) *answer {
	a := &answer{}
	a.warning, a.err = s.ask(ctx, in, question.Saved(q, question.Reading{Dialect: name, Zone: "UTC"}), a)
	return a
}

// Columns implements [storage.SQLSink].
func (*answer) Columns([]storage.SQLColumn) error { return nil }

// Row implements [storage.SQLSink].
func (a *answer) Row(values []storage.SQLValue) error {
	hash := xxhash.New()
	for _, v := range values {
		fmt.Fprintln(hash, withoutFormat(fmt.Sprint(v)))
	}
	a.sum += hash.Sum64()
	return nil
}

// withoutFormat gives one spelling to a number, a boolean, a time or JSON.
func withoutFormat(text string) string {
	if number, err := strconv.ParseFloat(text, 64); err == nil {
		return strconv.FormatFloat(number, 'g', 12, 64)
	}
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02T15:04:05", time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC().String()
		}
	}
	return cmp.Or(map[string]string{"true": "1", "false": "0"}[text], strings.ReplaceAll(text, " ", ""))
}
