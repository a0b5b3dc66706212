package journal

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// FailingLogins finds devices that appear to use an old password. It returns the Address and Remote
// of clients that once logged in successfully, failed at least three times in the last day, and
// have not succeeded since.
func (s *Store) FailingLogins(ctx context.Context, service string) ([]JournalEntry, error) {
	return engine.List(ctx, s.engine,
		`SELECT address, remote FROM journal WHERE kind = ?1 AND account_id <> 0 AND outcome <> 'needs-tls'
		GROUP BY account_id, remote HAVING max(outcome = 'success')
		AND sum(count) FILTER (WHERE service = ?2 AND outcome <> 'success' AND at > ?3) >= 3
		AND max(at) FILTER (WHERE service = ?2 AND outcome <> 'success')
			>= max(iif(service = ?2 AND outcome = 'success', at, 0)) LIMIT 10`,
		func(st *sqlite.Stmt) JournalEntry {
			return JournalEntry{Address: st.ColumnText(0), Remote: st.ColumnText(1)}
		}, int64(JournalLogin), service, s.engine.Now().Add(-24*time.Hour).UnixMilli())
}
