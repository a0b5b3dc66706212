package pgwire

import (
	"fmt"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/storage"
)

// rowCounter is a sink that only counts.
type rowCounter struct{ count int64 }

func (*rowCounter) begin([]bind.Column) error { return nil }

func (c *rowCounter) row([]storage.SQLValue) error {
	c.count++
	return nil
}

// explainAnalyze runs a query, and returns its plan with the number of its rows and its duration. It
// refuses writes, because sessions and the console take every EXPLAIN for read-only.
func (e *executor) explainAnalyze(stmt *statement, args []storage.SQLValue, out *result) (string, error) {
	query := e.session.newStatement(stmt.Analyzes)
	query.declaredParams = stmt.Params
	if err := e.prepare(query); err != nil {
		return "", err
	} else if !query.reads {
		return "", pgsql.Unsupported("EXPLAIN ANALYZE of a statement that writes", "omit ANALYZE")
	}

	var rows rowCounter
	start := time.Now()
	if _, err := e.retry(query, args, &rows); err != nil {
		return "", err
	}

	elapsed := time.Since(start)
	tag, err := e.runOnDatabase(stmt, args, out)
	if err == nil {
		err = out.Row([]storage.SQLValue{fmt.Sprint("Rows: ", rows.count)})
	}
	if err == nil {
		err = out.Row([]storage.SQLValue{fmt.Sprintf("Execution Time: %.3f ms", elapsed.Seconds()*1000)})
	}
	return tag, err
}
