package database

import (
	"encoding/json"
	"time"

	"trivet/pgsql/schema"
	"trivet/pgsql/types"
)

// tableTypes caches the types of columns, by table, for one version of the schema.
type tableTypes struct {
	schema *schema.Schema
	stamp  int64
}

// columnTypes returns the types of a table's columns, or nil unless the dialect is postgresql.
func (w *workspace) columnTypes(table string) (map[string]types.Type, error) {
	if w.tableTypes.schema == nil || w.tableTypes.stamp != w.SchemaStamp() {
		opened, err := schema.Open(func(sql string, args ...any) (rows [][]any, err error) {
			err = w.Query(sql, func(row []Value) { rows = append(rows, row) }, args...)
			return rows, err
		})
		if err != nil {
			return nil, err
		}
		w.tableTypes = tableTypes{opened, w.SchemaStamp()}
	}

	if !w.tableTypes.schema.IsPostgreSQL() {
		return nil, nil
	}

	t, err := w.tableTypes.schema.Table(table)
	if t == nil {
		return nil, err
	}

	byName := map[string]types.Type{}
	for _, c := range t.Columns {
		byName[c.Name] = c.Type
	}
	return byName, nil
}

// typedJSON is like jsonOf, but gives booleans, JSON and timestamps as the HTTP API's results do.
func typedJSON(v Value, t types.Type) any {
	text, _ := v.(string)
	switch {
	case v == nil:
	case t.Is(types.Bool):
		return types.Int(v) != 0
	case t.IsJSON() && json.Valid([]byte(text)):
		return json.RawMessage(text)
	case t.Is(types.Timestamp):
		return reformatTime(text, "2006-01-02T15:04:05.999999")
	case t.Is(types.Timestamptz):
		return reformatTime(text, "2006-01-02T15:04:05.999999-07:00")
	}
	return jsonOf(v)
}

// reformatTime formats a stored time. It leaves values such as "infinity" unchanged.
func reformatTime(stored, layout string) string {
	at, err := time.Parse(time.DateTime, stored)
	if err != nil {
		return stored
	}
	return at.Format(layout)
}
