package database

import (
	"cmp"

	"trivet/internal/pgsql/dialect"
)

// dialect returns the dialect that the database declares.
func (w *workspace) dialect() string {
	name := dialect.Auto // which has no view, so that the query fails
	_, _ = w.rowInternal("SELECT name FROM "+dialect.View, func(st *stmt) { name = st.text(0) })
	return name
}

var errSetsDialect = fail(StateDenied, "use 'trivet database convert'",
	"permission denied: the view trivet_dialect records the database's dialect")

// guardDialect refuses a client's statement that changes the dialect, unless that is still open.
func (w *workspace) guardDialect(st *stmt) error {
	if !st.info.setsDialect || st.info.Explain || st.rebuilds {
		return nil
	}

	open, err := w.rowInternal(dialect.OpenQuery, func(*stmt) {})
	if open {
		return nil
	}
	return cmp.Or[error](err, errSetsDialect)
}
