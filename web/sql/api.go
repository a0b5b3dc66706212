package sql

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"strings"

	"trivet/internal/base/csvfile"
	"trivet/internal/pgsql/mailview"
	"trivet/storage"
	"trivet/storage/database"
)

// request is the body of POST /api/v1/sql.
type request struct {
	Database    string              `json:"database"`
	Dialect     string              `json:"dialect"` // of the database mail
	SQL         string              `json:"sql"`     // one statement
	Args        json.RawMessage     `json:"args"`    // parameters of SQL: an array, or an object keyed by name
	Statements  []statement         `json:"statements"`
	Consistency storage.Consistency `json:"consistency"`
	Transaction *bool               `json:"transaction"` // all statements or none; nil: unless one is BEGIN
}

type statement struct {
	SQL  string          `json:"sql"`
	Args json.RawMessage `json:"args"`
}

// result is the answer to one statement.
type result struct {
	Columns      []string `json:"columns,omitempty"`
	Types        []string `json:"types,omitempty"` // as declared
	Rows         [][]any  `json:"rows,omitzero"`   // empty if a query finds nothing; nil for a statement without a result set
	RowsAffected int64    `json:"rows_affected"`
	LastInsertID int64    `json:"last_insert_id,omitempty"`
	Warning      string   `json:"warning,omitempty"`
	Error        *problem `json:"error,omitempty"`
}

// api answers POST /api/v1/sql. A single statement is streamed if the client accepts CSV or NDJSON.
// Several are one transaction, unless the request has its own BEGIN or declines.
func (s *Server) api(w http.ResponseWriter, r *http.Request, user caller) error {
	var in request
	if err := read(r, &in); err != nil {
		return err
	}

	if in.SQL != "" {
		in.Statements = append([]statement{{in.SQL, in.Args}}, in.Statements...)
	}

	if len(in.Statements) == 0 || len(in.Statements) > MaxStatements {
		return &storage.SQLError{State: "22023", Message: fmt.Sprintf("give 1 to %d statements", MaxStatements)}
	}

	statements := make([]storage.SQLStatement, len(in.Statements))
	for i, st := range in.Statements {
		var err error
		if statements[i], err = withArgs(st.SQL, st.Args); err != nil {
			return err
		}
	}

	if in.Dialect != "" && in.Database != storage.MailDatabase && in.Database != mailview.PostgreSQLDatabase {
		return &storage.SQLError{State: "22023", Message: "only the database mail has a choice of dialect", Hint: `leave out "dialect"`}
	}

	user.MailDialect = in.Dialect
	user.AtOnce = hasQuery(statements)
	session, err := s.open(r, user, in.Database, in.Consistency)
	if err != nil {
		return err
	}
	defer session.Close()

	var memory answerMemory
	defer memory.Release()

	accept := r.Header.Get("Accept")
	switch {
	case len(statements) == 1 && strings.Contains(accept, "text/csv"):
		return streamCSV(r.Context(), w, session, statements[0], csvfile.Plain)
	case len(statements) == 1 && strings.Contains(accept, "ndjson"):
		return stream(r.Context(), w, session, statements[0], "application/x-ndjson", &ndjsonSink{out: json.NewEncoder(w)})
	case in.isTransaction(statements):
		results, err := runAll(r.Context(), session, statements, &memory)
		if err == nil {
			writeJSON(w, http.StatusOK, map[string]any{"results": results})
		}
		return withWayOut(err)
	}

	results, errs := runEach(r.Context(), session, statements, &memory)
	for i, err := range errs {
		if err != nil && len(statements) == 1 {
			return err
		}
		if err != nil {
			p, _ := problemOf(err)
			results[i].Error = &p
		}
	}

	writeJSON(w, http.StatusOK, map[string]any{"results": results})
	return nil
}

var errLeftOpen = &storage.SQLError{State: database.StateAborted,
	Message: "the request ended within a transaction, which is rolled back",
	Hint:    `end it with COMMIT, or send "transaction": true instead of BEGIN`}

// runEach runs statements one after the other. Those of a transaction that is left open fail.
func runEach(
	ctx context.Context, session storage.SQLSession, statements []storage.SQLStatement,
	memory *answerMemory,
) ([]result, []error) {
	results := make([]result, len(statements))
	errs := make([]error, len(statements))
	ended := 0
	for i, st := range statements {
		st.FinalInsertID = &results[i].LastInsertID
		results[i], errs[i] = run(ctx, session, st, memory)
		if session.Status() == database.TxIdle {
			ended = i + 1
		}
	}

	for i := ended; i < len(statements); i++ {
		results[i] = result{}
		errs[i] = cmp.Or(errs[i], error(errLeftOpen))
	}
	return results, errs
}

// maxAnswer limits a result that is not streamed, in bytes.
const maxAnswer = 64 << 20

// run runs one statement and keeps its rows.
func run(ctx context.Context, session storage.SQLSession, st storage.SQLStatement, memory *answerMemory) (result, error) {
	rows := &limitedSink{memory: memory}
	st.Alone = true

	out, _, err := session.Run(ctx, st, rows)
	if err != nil {
		return result{}, err
	}
	return resultOf(out, &rows.SQLRows), nil
}

// limitedSink is a sink that buffers rows up to maxAnswer.
type limitedSink struct {
	storage.SQLRows
	size   int
	memory *answerMemory
}

// Row implements [storage.SQLSink].
func (l *limitedSink) Row(row []storage.SQLValue) error {
	for _, v := range row {
		l.size += 16
		switch v := v.(type) {
		case string:
			l.size += len(v)
		case []byte:
			l.size += len(v)
		}
	}

	if l.size > maxAnswer {
		return &storage.SQLError{State: "54000", Message: "the result is more than 64 MiB", Hint: "ask for it with Accept: application/x-ndjson or text/csv, or add a LIMIT"}
	}
	if err := l.memory.keep(l.Names, row); err != nil {
		return err
	}
	return l.SQLRows.Row(row)
}

// resultOf returns the answer to a statement. It converts the values of rows for JSON in place.
func resultOf(out storage.SQLOutcome, rows *storage.SQLRows) result {
	r := result{RowsAffected: out.Changed, LastInsertID: out.LastInsertID, Warning: out.Warning}
	if out.Kind.ReadOnly {
		r.LastInsertID = 0
	}

	for _, c := range rows.Names {
		r.Columns = append(r.Columns, c.Name)
		r.Types = append(r.Types, strings.ToLower(c.Declared))
	}

	if len(rows.Names) > 0 {
		r.Rows = make([][]any, 0, len(rows.Data))
	}

	for _, row := range rows.Data {
		for i, v := range row {
			row[i] = typedValue(v, rows.Names[i])
		}
		r.Rows = append(r.Rows, row)
	}
	return r
}

// typedValue is like jsonValue, but does not quote PostgreSQL's numeric and JSON.
func typedValue(v storage.SQLValue, c storage.SQLColumn) any {
	if text, ok := v.(string); ok && c.IsJSON() {
		return json.RawMessage(text)
	}
	return jsonValue(exactNumber(v, c))
}

// exactNumber returns a finite value of PostgreSQL's type numeric as a [json.Number], and any other
// value unchanged.
func exactNumber(v storage.SQLValue, c storage.SQLColumn) any {
	text, ok := v.(string)
	if ok && c.PostgreSQL && strings.HasPrefix(c.Declared, "numeric") && json.Valid([]byte(text)) {
		return json.Number(text)
	}
	return v
}

// jsonValue converts a value for JSON. A BLOB becomes base64, and a non-finite number a string.
func jsonValue(v storage.SQLValue) any {
	switch v := v.(type) {
	case []byte:
		return base64.StdEncoding.EncodeToString(v)
	case float64:
		if math.IsInf(v, 0) || math.IsNaN(v) {
			return strconv.FormatFloat(v, 'g', -1, 64)
		}
	case string:
		return strings.ToValidUTF8(v, "\ufffd")
	}
	return v
}

// withArgs returns a statement with the parameters decoded from raw.
func withArgs(sql string, raw json.RawMessage) (storage.SQLStatement, error) {
	st := storage.SQLStatement{SQL: sql}
	if len(raw) == 0 || string(raw) == "null" {
		return st, nil
	}

	d := json.NewDecoder(strings.NewReader(string(raw)))
	d.UseNumber()

	var v any
	if err := d.Decode(&v); err != nil {
		return st, &storage.SQLError{State: "22023", Message: "the parameters are not valid JSON"}
	}

	switch v := v.(type) {
	case []any:
		for _, a := range v {
			value, err := argument(a)
			if err != nil {
				return st, err
			}
			st.Args = append(st.Args, value)
		}
	case map[string]any:
		st.Named = map[string]storage.SQLValue{}
		for name, a := range v {
			value, err := argument(a)
			if err != nil {
				return st, err
			}
			st.Named[strings.TrimLeft(name, ":@$")] = value
		}
	default:
		return st, &storage.SQLError{State: "22023", Message: "parameters must be an array or an object"}
	}
	return st, nil
}

// argument converts a JSON parameter to an SQL value. {"base64": "…"} is a BLOB.
func argument(a any) (storage.SQLValue, error) {
	switch v := a.(type) {
	case json.Number:
		if i, err := v.Int64(); err == nil {
			return i, nil
		}
		f, err := v.Float64()
		if err != nil {
			return nil, &storage.SQLError{State: "22003", Message: "the number " + v.String() + " is out of range"}
		}
		return f, nil
	case map[string]any:
		if text, ok := v["base64"].(string); ok && len(v) == 1 {
			data, err := base64.StdEncoding.DecodeString(text)
			if err != nil {
				return nil, &storage.SQLError{State: "22P02", Message: "a parameter is not valid base64"}
			}
			return data, nil
		}
	case nil, string, bool:
		return v, nil
	}

	return nil, &storage.SQLError{State: "22023", Message: `a parameter must be null, a boolean, a number, a text or {"base64": "…"}`}
}
