package sql

import (
	"cmp"
	"context"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/storage/engine"
)

// Leases returns the session that holds each advisory lock of the database by a lease: for one key,
// or for all if that is empty.
func (h *host) Leases(key string) (map[string]string, error) {
	e := h.store.engine
	leases := map[string]string{}
	err := e.Read(context.Background(), func(c *engine.Conn) error {
		names, err := c.Texts("SELECT name FROM database WHERE id = ?", h.id)
		if len(names) == 0 {
			return err
		}

		prefix := sqlfunc.LeasePrefix(names[0])
		const afterAllKeys = "]"
		return c.Rows("SELECT name, holder FROM certificate_lock WHERE name BETWEEN ? AND ? AND expires > ?",
			func(st *sqlite.Stmt) bool {
				leases[strings.TrimPrefix(st.ColumnText(0), prefix)] = st.ColumnText(1)
				return true
			}, prefix+key, prefix+cmp.Or(key, afterAllKeys), e.Now().UnixMilli())
	})

	return leases, SQLErrorOf(engine.ReadError("read advisory locks", err))
}
