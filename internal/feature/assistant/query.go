package assistant

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/storage/question"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// Limits of the rows of a query.
const (
	usualRows = 100
	maxRows   = 1000
)

type queryInput struct {
	Database string `json:"database" jsonschema:"a name from list_databases"`
	SQL      string `json:"sql" jsonschema:"one SELECT statement"`
	Limit    int    `json:"limit,omitempty" jsonschema:"the most rows to return: 100 by default, 1000 at most"`
	Dialect  string `json:"dialect,omitempty" jsonschema:"sqlite, to use that in mail or an auto database"`
	Zone     string `json:"zone,omitempty" jsonschema:"the time zone, such as Europe/Berlin; UTC by default"`
}

type queryResult struct {
	Columns []column `json:"columns"`
	Rows    [][]any  `json:"rows" jsonschema:"decimals, JSON and integers beyond 2^53 are strings; binary values are in base64"`
	Warning string   `json:"warning,omitempty" jsonschema:"why the rows may be wrong"`
	Extent
}

var (
	errNoQuery = errors.New("this tool only reads: send one SELECT that locks no rows and calls no function with an effect")
	errFull    = errors.New("the result is full")
)

func (c *caller) query(ctx context.Context, in queryInput) (out queryResult, err error) {
	if in.Limit, err = checkLimit(in.Limit, usualRows, maxRows); err != nil {
		return out, err
	}
	name, asked, err := question.Resolve(in.Database, in.Dialect)
	if err != nil {
		return out, err
	}
	d, err := c.chosen(ctx, name)
	if err := cmp.Or(err, question.CheckDialect(d, asked)); err != nil {
		return out, err
	}

	in.Dialect = cmp.Or(asked, question.Dialects(d)[0])
	if in.Dialect == dialect.Auto && syntax.Verb(in.SQL) == "PRAGMA" { // a confined translator takes only queries
		in.Dialect = dialect.SQLite
	}
	return c.queryIn(ctx, d, in)
}

// queryIn runs a query whose limit and dialect are settled.
func (c *caller) queryIn(ctx context.Context, d storage.Database, in queryInput) (queryResult, error) {
	reading := question.Reading{Dialect: in.Dialect, Zone: in.Zone}
	out := queryResult{Rows: [][]any{}, Extent: Extent{URL: c.queryURL(d, in.SQL, reading)}}
	session, err := c.openAs(ctx, d, reading)
	if err != nil {
		return out, err
	}
	defer session.Close()

	// The session refuses writes itself, but would let SQLite's BEGIN and some pragmas pass.
	about, err := session.Describe(ctx, in.SQL)
	if err != nil {
		return out, c.explain(err)
	}
	if !about.Kind.ReadOnly || len(about.Columns) == 0 {
		return out, errNoQuery
	}

	sink := &rowSink{out: &out, limit: in.Limit}
	done, _, err := session.Run(ctx, storage.SQLStatement{SQL: in.SQL, Alone: true}, sink)
	out.Warning = done.Warning
	if sink.full {
		out.cut("There are more than these %d rows; aggregate, filter, select fewer columns, or page with ORDER BY and OFFSET.", len(out.Rows))
		return out, nil
	}
	return out, c.explain(err)
}

// explain adds to the error of a statement how to correct the call.
func (c *caller) explain(err error) error {
	e, ok := errors.AsType[*storage.SQLError](err)
	switch {
	case !ok:
		return err
	case !c.choice.Mail && e.Message == mailview.ErrNoViewer.Message:
		return errNoMail
	case e.State == "25006", e.State == database.StateDenied && strings.Contains(e.Message, "needs the privilege"):
		return fmt.Errorf("%s; %w", e.Message, errNoQuery)
	case e.State != database.StateDenied && strings.HasPrefix(string(e.State), "42"):
		return fmt.Errorf("%w (SQLSTATE %s); describe_tables has the names, and list_databases the dialect", err, e.State)
	}
	return fmt.Errorf("%w (SQLSTATE %s)", err, e.State)
}

// rowSink fills a result, and stops the statement at the first row that does not fit.
type rowSink struct {
	out   *queryResult
	limit int
	full  bool
}

// Columns implements [storage.SQLSink].
func (s *rowSink) Columns(columns []storage.SQLColumn) error {
	s.out.Columns = make([]column, len(columns))
	for i, c := range columns {
		s.out.Columns[i] = column{Name: c.Name, Type: strings.ToLower(c.Declared)}
	}

	if !s.out.fits(s.out.Columns) {
		return &storage.SQLError{State: database.StateTooLong, Message: "the columns alone fill the result", Hint: "select fewer"}
	}
	return nil
}

// Row implements [storage.SQLSink].
func (s *rowSink) Row(values []storage.SQLValue) error {
	s.full = len(s.out.Rows) == s.limit
	row := make([]any, len(values))
	for i := 0; i < len(values) && !s.full; i++ {
		row[i] = s.convert(values[i])
		s.full = !s.out.fits(row[i])
	}

	if s.full {
		return errFull
	}
	s.out.Rows = append(s.out.Rows, row)
	return nil
}

// maxExact is the largest integer that survives a JSON parser with floating-point numbers.
const maxExact = 1<<53 - 1

// convert returns a value for JSON.
func (s *rowSink) convert(value storage.SQLValue) any {
	switch v := value.(type) {
	case string:
		return s.out.shorten(v, maxValue)
	case []byte:
		return s.out.shorten(base64.StdEncoding.EncodeToString(v[:min(len(v), maxValue)]), maxValue)
	case int64:
		if v > maxExact || v < -maxExact {
			return strconv.FormatInt(v, 10)
		}
	case float64:
		if math.IsInf(v, 0) || math.IsNaN(v) {
			return fmt.Sprint(v)
		}
	}
	return value
}
