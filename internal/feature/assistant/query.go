package assistant

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"

	"trivet/internal/pgsql/mailview"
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
}

type queryResult struct {
	Columns []column `json:"columns"`
	Rows    [][]any  `json:"rows" jsonschema:"decimals, JSON and integers beyond 2^53 are strings; binary values are in base64"`
	Extent
}

var (
	errNoQuery = errors.New("this tool only reads: send one SELECT that locks no rows and calls no function with an effect")
	errFull    = errors.New("the result is full")
)

func (c *caller) query(ctx context.Context, in queryInput) (queryResult, error) {
	out := queryResult{Rows: [][]any{}, Extent: Extent{URL: c.consoleURL(in.Database, in.SQL)}}
	limit, err := checkLimit(in.Limit, usualRows, maxRows)
	if err != nil {
		return out, err
	}

	session, err := c.open(ctx, in.Database)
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

	sink := &rowSink{out: &out, limit: limit}
	_, _, err = session.Run(ctx, storage.SQLStatement{SQL: in.SQL, Alone: true}, sink)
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
