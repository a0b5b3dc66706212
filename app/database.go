package app

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"strings"
	"time"
)

// Database is env.DB. Values are nil, int64, float64, string or []byte.
type Database interface {
	// Query runs one statement.
	Query(ctx context.Context, s Statement, into *Result) error
	// Batch runs statements in one transaction and stores the result of all[i] in into[i].
	Batch(ctx context.Context, all []Statement, into []*Result) error
}

// Statement is SQL with its parameters.
type Statement struct {
	SQL    string
	Args   []any
	Latest bool // it must see what was written through any node
}

// Result collects the outcome of a statement.
type Result struct {
	Columns []string `json:"columns"` // filled by Column
	Rows    [][]any  `json:"rows"`    // filled by Row
	Meta    struct {
		Changes   int64   `json:"changes"`
		LastRowID int64   `json:"last_row_id"`
		Duration  float64 `json:"duration"` // milliseconds
	} `json:"meta"`

	documents map[int]bool // the columns whose texts are JSON
	event     *event
	size      *int64 // total bytes of all results of the call
}

// Column adds a column, or returns an error if a limit is exceeded.
func (r *Result) Column(name string) error {
	r.Columns = append(r.Columns, name)
	return r.count(name)
}

// DocumentColumn is like Column for one whose texts are JSON, which the application gets parsed.
func (r *Result) DocumentColumn(name string) error {
	if r.documents == nil {
		r.documents = map[int]bool{}
	}
	r.documents[len(r.Columns)] = true
	return r.Column(name)
}

// Row adds a copy of a row, or returns an error if a limit is exceeded.
func (r *Result) Row(row []any) error {
	if err := cmp.Or(r.count(row...), r.event.spend(Rows, 1)); err != nil {
		return err
	}
	values := make([]any, len(row))
	for i, value := range row {
		values[i] = encodeValue(value)
		if text, ok := value.(string); ok && r.documents[i] {
			values[i] = document{text}
		}
	}
	r.Rows = append(r.Rows, values)
	return nil
}

func (r *Result) count(values ...any) error {
	const slot = 16
	size := int64(slot * len(values))
	for _, value := range values {
		switch value := value.(type) {
		case string:
			size += int64(len(value))
		case []byte:
			size += int64(len(value))
		}
	}
	if *r.size += size; *r.size > r.event.Limits.of(Body) {
		return r.event.Limits.exceeded(Body)
	}
	return r.event.hold(size)
}

// wrapped is a value tagged with its type. A map would use far more memory than is accounted for.
type wrapped struct{ kind, text string }

func (w wrapped) MarshalJSON() ([]byte, error) {
	return []byte(`{"` + w.kind + `":"` + w.text + `"}`), nil
}

// document is a value that database.js parses.
type document struct {
	JSON string `json:"json"`
}

// encodeValue wraps values that JSON cannot represent exactly, in the form that database.js
// expects.
func encodeValue(value any) any {
	const maxSafe = 1<<53 - 1
	switch v := value.(type) {
	case []byte:
		return wrapped{"blob", base64.StdEncoding.EncodeToString(v)}
	case int64:
		if v > maxSafe || v < -maxSafe {
			return wrapped{"integer", strconv.FormatInt(v, 10)}
		}
	case float64:
		if math.IsInf(v, 0) {
			return wrapped{"real", strconv.FormatFloat(v, 'g', -1, 64) + "inity"}
		}
	}
	return value
}

func decodeValue(value any) (any, error) {
	switch v := value.(type) {
	case nil, string:
		return v, nil
	case json.Number:
		if n, err := v.Int64(); err == nil {
			return n, nil
		}
		return v.Float64()
	case map[string]any:
		if text, ok := v["blob"].(string); ok {
			return base64.StdEncoding.DecodeString(text)
		}
		text, _ := v["integer"].(string)
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return n, nil
		}
	}
	return nil, errors.New("a parameter is out of the range of SQL's types")
}

func (e *event) query(s Statement, _ []byte) (reply, error) {
	results, err := e.execute([]Statement{s}, 1, func(into []*Result) error {
		return e.Database.Query(e.ctx, s, into[0])
	})
	if err != nil {
		return reply{span: s.SQL}, err
	}
	return reply{head: results[0], span: s.SQL}, nil
}

func (e *event) batch(all []Statement, _ []byte) (reply, error) {
	results, err := e.execute(all, max(len(all), 1), func(into []*Result) error {
		return e.Database.Batch(e.ctx, all, into)
	})
	return reply{head: results, span: spanOf(all)}, err
}

// d1 serves a D1 binding, for which a whole batch counts as one query.
func (e *event) d1(all []Statement, _ []byte) (reply, error) {
	results, err := e.execute(all, 1, func(into []*Result) error {
		if len(all) == 1 {
			return e.D1.Query(e.ctx, all[0], into[0])
		}
		return e.D1.Batch(e.ctx, all, into)
	})
	return reply{head: results, span: spanOf(all)}, err
}

func spanOf(all []Statement) string {
	var texts []string
	for _, s := range all[:min(len(all), 10)] {
		texts = append(texts, s.SQL)
	}
	return strings.Join(texts, "; ")
}

// exec runs the statements of a script in one transaction, and replies with their number.
func (e *event) exec(script string, _ []byte) (reply, error) {
	if len(script) > maxHead {
		return reply{}, errors.New("the script is larger than 256 KiB; use a migration or batch")
	}
	var all []Statement
	for _, sql := range e.Split(e.ctx, script) {
		if all = append(all, Statement{SQL: sql}); int64(len(all)) > e.Limits.of(Queries) {
			break // batch refuses them
		}
	}
	r, err := e.batch(all, nil)
	r.head = len(all)
	return r, err
}

// execute counts queries, decodes the parameters of statements in place, and times them.
func (e *event) execute(all []Statement, queries int, run func([]*Result) error) (_ []*Result, err error) {
	if err := e.spend(Queries, queries); err != nil {
		return nil, err
	}
	results, size := make([]*Result, len(all)), new(int64)
	for i, s := range all {
		results[i] = &Result{Columns: []string{}, Rows: [][]any{}, event: e, size: size}
		for k := range s.Args {
			if s.Args[k], err = decodeValue(s.Args[k]); err != nil {
				return nil, err
			}
		}
	}
	start := time.Now()
	err = run(results)
	for _, r := range results {
		r.Meta.Duration = float64(time.Since(start).Microseconds()) / 1000
	}
	return results, err
}
