package state

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Scheduled is a request of the HTTP API that waits for its time. [Store.Send] removes it.
type Scheduled struct {
	Token   string `cbor:"1,keyasint"`
	Trace   string `cbor:"2,keyasint"`
	Account int64  `cbor:"3,keyasint"`
	Due     int64  `cbor:"4,keyasint"` // 0: held after a restore
	Request string `cbor:"5,keyasint"`
}

// Schedule stores a request. It fails with KindExists if its token is known.
func (s *Store) Schedule(ctx context.Context, r Scheduled) error {
	if len(r.Request) > 256<<10 {
		return engine.Fail("schedule", engine.KindTooLarge, "a request with send_at can have 256 KiB")
	}
	return s.engine.Decide(ctx, kindSchedule, r)
}

func applySchedule(t *engine.Tx, b Scheduled) (any, error) {
	if err := t.RefuseIf(engine.Fail("schedule", engine.KindLimited, "an account can schedule 1,000 requests"),
		"SELECT 1 FROM sqlmail_scheduled WHERE account_id = ? LIMIT 1 OFFSET 999", b.Account); err != nil {
		return nil, err
	}
	return nil, t.ExecOr(errSent, `INSERT OR IGNORE INTO sqlmail_scheduled SELECT ?1, id, ?3, ?4, ?5 FROM account
		WHERE id = ?2 AND NOT EXISTS (SELECT 1 FROM sqlmail_sent WHERE database_id = 0 AND token = ?1)`,
		b.Token, b.Account, b.Trace, b.Due, b.Request)
}

func (s *Store) scheduled(ctx context.Context, condition string, args ...any) (*Scheduled, error) {
	return first(engine.List(ctx, s.engine,
		"SELECT token, trace, account_id, due, request FROM sqlmail_scheduled WHERE "+condition,
		func(st *sqlite.Stmt) Scheduled {
			return Scheduled{st.ColumnText(0), st.ColumnText(1), st.ColumnInt64(2), st.ColumnInt64(3), st.ColumnText(4)}
		}, args...))
}

// ScheduledByToken returns a request, or nil.
func (s *Store) ScheduledByToken(ctx context.Context, token string) (*Scheduled, error) {
	return s.scheduled(ctx, "token = ?", token)
}

// ScheduledByTrace returns a request of an account, or nil.
func (s *Store) ScheduledByTrace(ctx context.Context, account int64, trace string) (*Scheduled, error) {
	return s.scheduled(ctx, "account_id = ? AND trace = ?", account, trace)
}

// Due lists the requests that are due, with only Token and Account.
func (s *Store) Due(ctx context.Context) ([]Scheduled, error) {
	return engine.List(ctx, s.engine, "SELECT token, account_id FROM sqlmail_scheduled WHERE due <= ? ORDER BY due",
		func(st *sqlite.Stmt) Scheduled { return Scheduled{Token: st.ColumnText(0), Account: st.ColumnInt64(1)} },
		s.engine.Now().UnixMilli())
}
