package pgwire

import (
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
)

// byTemplate translates a query with its lookup keys replaced by parameters, so that similar
// queries share one translation and one SQLite statement. It also returns the keys. It returns nil
// if the query must be translated as written, which also gives errors their position.
func (e *executor) byTemplate(stmt *statement) (*translation, []storage.SQLValue) {
	if stmt.Verb != "SELECT" || len(stmt.Text) > maxCachedText || e.dialect() == pgsql.SQLite {
		return nil, nil
	}

	text, keys := stmt.Template()
	if keys == nil {
		return nil, nil
	}

	template := &statement{Statement: syntax.Read(stmt.Dialect, text), declaredParams: make([]types.Type, len(keys))}
	for i, key := range keys {
		if _, whole := key.(int64); whole {
			template.declaredParams[i] = types.Of(types.Int8)
		}
	}

	t, err := e.translate(template)
	if err != nil || t.tree == nil || t.System || !acceptKeys(keys, t.Params) {
		return nil, nil
	}

	if !t.valid {
		if _, err := e.session.sql.Describe(e.ctx, t.SQL); err != nil {
			return nil, nil
		}
		t.valid = true
	}
	return t, keys
}

// acceptKeys converts string keys to their parameters' types, and reports whether each is certain
// to mean the same as a parameter as it did as a literal.
func acceptKeys(keys []storage.SQLValue, params []types.Type) bool {
	if len(keys) != len(params) {
		return false
	}

	for i, t := range params {
		if text, ok := keys[i].(string); ok && !t.IsText() {
			var err error
			if keys[i], err = t.Accept(text); err != nil || !t.Is(types.UUID) {
				return false
			}
		}
	}
	return true
}
