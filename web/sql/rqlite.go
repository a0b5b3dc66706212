package sql

import (
	"encoding/json"
	"net/http"
	"net/url"
	"strings"
	"time"

	"trivet/storage"
	"trivet/storage/database"
)

// This file implements rqlite's HTTP API (https://rqlite.io/docs/api/).

// rqliteResult is the answer to one statement.
type rqliteResult struct {
	Columns      []string `json:"columns,omitempty"`
	Types        []string `json:"types,omitempty"`
	Values       [][]any  `json:"values,omitempty"`
	LastInsertID int64    `json:"last_insert_id,omitempty"`
	RowsAffected int64    `json:"rows_affected,omitempty"`
	Warning      string   `json:"warning,omitempty"`
	Error        string   `json:"error,omitempty"`
	Time         float64  `json:"time,omitempty"` // seconds
}

func rqliteOf(r result) rqliteResult {
	return rqliteResult{Columns: r.Columns, Types: r.Types, Values: r.Rows, LastInsertID: r.LastInsertID, RowsAffected: r.RowsAffected,
		Warning: r.Warning}
}

// rqliteStatements reads ["SQL", ["SQL", 1, 2], ["SQL", {"name": 1}]].
func rqliteStatements(r *http.Request) ([]storage.SQLStatement, error) {
	body, err := readAll(r)
	if err != nil {
		return nil, err
	}
	if statements, ok := plainStatements(body); ok && len(statements) <= MaxStatements {
		return statements, nil
	}

	var list []json.RawMessage
	if err := decode(body, &list); err != nil {
		return nil, err
	}
	if len(list) > MaxStatements {
		return nil, &storage.SQLError{State: "54000", Message: "there are too many statements"}
	}

	statements := make([]storage.SQLStatement, 0, len(list))
	for _, raw := range list {
		st, err := rqliteStatement(raw)
		if err != nil {
			return nil, err
		}
		statements = append(statements, st)
	}
	return statements, nil
}

func rqliteStatement(raw json.RawMessage) (storage.SQLStatement, error) {
	var text string
	if json.Unmarshal(raw, &text) == nil {
		return storage.SQLStatement{SQL: text}, nil
	}

	var parts []json.RawMessage
	if json.Unmarshal(raw, &parts) != nil || len(parts) == 0 || json.Unmarshal(parts[0], &text) != nil {
		return storage.SQLStatement{}, &storage.SQLError{State: "22023", Message: "a statement is a text, or an array of a text and its parameters"}
	}

	args := json.RawMessage("[]")
	if len(parts) == 2 && strings.HasPrefix(strings.TrimSpace(string(parts[1])), "{") {
		args = parts[1]
	} else if len(parts) > 1 {
		joined, err := json.Marshal(parts[1:])
		if err != nil {
			return storage.SQLStatement{}, err
		}
		args = joined
	}
	return withArgs(text, args)
}

// rqliteShape writes results according to rqlite's options: timings, associative (rows as objects),
// pretty, and queue. A queued write is already committed when the response is sent.
func rqliteShape(w http.ResponseWriter, options url.Values, results []rqliteResult, began time.Time) {
	if !options.Has("timings") && !options.Has("associative") && !options.Has("pretty") && !options.Has("queue") {
		rqliteAnswer(w, results)
		return
	}

	took := time.Since(began).Seconds()
	shaped := make([]any, 0, len(results))
	for _, r := range results {
		if options.Has("timings") { // the whole request's time, since it may be one transaction
			r.Time = took
		}
		if options.Has("associative") {
			shaped = append(shaped, r.associative())
		} else {
			shaped = append(shaped, r)
		}
	}

	out := map[string]any{"results": shaped}
	if options.Has("timings") {
		out["time"] = took
	}
	if options.Has("queue") {
		out["sequence_number"] = began.UnixNano()
	}

	h := w.Header()
	h["Content-Type"], h["Cache-Control"] = jsonType, noStore

	encoder := json.NewEncoder(w)
	if options.Has("pretty") {
		encoder.SetIndent("", "    ")
	}
	_ = encoder.Encode(out) // fails only when the client has gone
}

// rqliteObjects is a result with its rows as objects.
type rqliteObjects struct {
	rqliteResult
	Types map[string]string `json:"types,omitempty"`
	Rows  []map[string]any  `json:"rows,omitempty"`
}

func (r rqliteResult) associative() rqliteObjects {
	out := rqliteObjects{rqliteResult: r, Types: map[string]string{}}
	for i, name := range r.Columns {
		out.Types[name] = r.Types[i]
	}

	for _, values := range r.Values {
		row := make(map[string]any, len(values))
		for i, v := range values {
			row[r.Columns[i]] = v
		}
		out.Rows = append(out.Rows, row)
	}

	out.Columns = nil
	out.Values = nil
	return out
}

// rqliteExecute answers /db/execute. Each statement is a transaction of its own, unless the request
// asks for a single one or turns foreign keys off.
func (s *Server) rqliteExecute(w http.ResponseWriter, r *http.Request, user caller) error {
	began := time.Now()
	statements, err := rqliteStatements(r)
	if err != nil {
		return err
	}

	options := r.URL.Query()
	if database.PrepareRebuild(statements) || options.Has("transaction") {
		return s.rqlite(w, r, user, options, statements, "")
	}

	session, err := s.open(r, user, options.Get("db"), "")
	if err != nil {
		return err
	}
	defer session.Close()

	done, errs := session.Each(r.Context(), statements)
	memory := answerMemory{objects: options.Has("associative")}
	defer memory.Release()

	results := make([]rqliteResult, len(statements))
	for i := range statements {
		if errs[i] == nil {
			errs[i] = memory.keepCommitted(done[i].Rows)
		}

		switch {
		case errs[i] != nil:
			results[i].Error = errs[i].Error()
		case len(done[i].Outcomes) > 0:
			results[i] = rqliteOf(resultOf(done[i].Outcomes[0], &done[i].Rows[0]))
		}
	}

	rqliteShape(w, options, results, began)
	return nil
}

// rqliteLevels has those of rqlite's consistency levels that do not get the default.
var rqliteLevels = map[string]storage.Consistency{"none": storage.ConsistencySession}

func (s *Server) rqliteQuery(w http.ResponseWriter, r *http.Request, user caller) error {
	var statements []storage.SQLStatement
	options := r.URL.Query()
	if q := options.Get("q"); q != "" {
		statements = []storage.SQLStatement{{SQL: shellQuery.ReplaceAllString(q, "$1'$2'")}}
	} else {
		var err error
		if statements, err = rqliteStatements(r); err != nil {
			return err
		}
	}

	return s.rqlite(w, r, user, options, statements, rqliteLevels[options.Get("level")])
}

// rqlite runs statements in order, and answers in rqlite's format, where their errors are among the
// results. They form one transaction if options ask for that or they turn foreign keys off.
func (s *Server) rqlite(w http.ResponseWriter, r *http.Request, user caller, options url.Values, statements []storage.SQLStatement, consistency storage.Consistency) error {
	began := time.Now()
	user.AtOnce = hasQuery(statements)
	session, err := s.open(r, user, options.Get("db"), consistency)
	if err != nil {
		return err
	}
	defer session.Close()

	memory := answerMemory{objects: options.Has("associative")}
	defer memory.Release()

	results := make([]rqliteResult, 0, len(statements))
	if database.PrepareRebuild(statements) || options.Has("transaction") {
		done, err := runAll(r.Context(), session, statements, &memory)
		if err != nil {
			results = append(results, rqliteResult{Error: err.Error()})
		}

		for _, one := range done {
			results = append(results, rqliteOf(one))
		}
	} else {
		done, errs := runEach(r.Context(), session, statements, &memory)
		for i, one := range done {
			rq := rqliteOf(one)
			if errs[i] != nil {
				rq.Error = errs[i].Error()
			}
			results = append(results, rq)
		}
	}

	rqliteShape(w, options, results, began)
	return nil
}

// rqliteRequest runs a mix of reads and writes in order.
func (s *Server) rqliteRequest(w http.ResponseWriter, r *http.Request, user caller) error {
	statements, err := rqliteStatements(r)
	if err != nil {
		return err
	}
	options := r.URL.Query()
	return s.rqlite(w, r, user, options, statements, rqliteLevels[options.Get("level")])
}

// rqliteStatus and rqliteNodes tell clients that this node is the leader, because any node accepts
// all statements.
func rqliteStatus(w http.ResponseWriter, r *http.Request, _ caller) error {
	writeJSON(w, http.StatusOK, map[string]any{"store": map[string]any{"leader": map[string]string{"node_id": "1", "addr": r.Host}}})
	return nil
}

func rqliteNodes(w http.ResponseWriter, r *http.Request, _ caller) error {
	scheme := "http://"
	if r.TLS != nil {
		scheme = "https://"
	}
	writeJSON(w, http.StatusOK, map[string]any{"1": map[string]any{"api_addr": scheme + r.Host, "addr": r.Host, "reachable": true, "leader": true}})
	return nil
}
