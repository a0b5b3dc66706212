package state

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// MaxCalls is the number of calls that are kept for each assistant.
const MaxCalls = 100

// Call records one call of a tool. It holds nothing of the result.
type Call struct {
	Account   int64     `json:"-" cbor:"1,keyasint"`
	Assistant int64     `json:"-" cbor:"2,keyasint"`
	At        time.Time `json:"at" cbor:"-"`
	Tool      string    `json:"tool" cbor:"3,keyasint"`
	Arguments string    `json:"arguments" cbor:"4,keyasint"`
	Failed    bool      `json:"failed" cbor:"5,keyasint"`
	Remote    string    `json:"-" cbor:"6,keyasint"` // only the last is kept, with the device
}

// Record stores a call. It fails with KindDenied if the assistant has been revoked.
func (s *Store) Record(ctx context.Context, c Call) error { return s.engine.Decide(ctx, kindRecord, c) }

func applyRecord(t *engine.Tx, c Call) (any, error) {
	err := t.ExecOr(engine.Fail("record the call", engine.KindDenied, "the assistant was revoked; connect it again"),
		"UPDATE oauth_device SET used = max(used, ?), remote = ? WHERE account_id = ? AND id = ?",
		t.At, c.Remote, c.Account, c.Assistant)
	if err != nil {
		return nil, err
	}

	_, err = t.DB.Exec("INSERT INTO assistant_call VALUES (?, ?, ?, ?, ?, ?, ?)",
		t.NewID(), c.Account, c.Assistant, t.At, c.Tool, c.Arguments, c.Failed)
	if err != nil {
		return nil, err
	}

	return t.DB.Exec(`DELETE FROM assistant_call WHERE id IN (SELECT id FROM assistant_call
		WHERE account_id = ? AND assistant = ? ORDER BY id DESC LIMIT -1 OFFSET ?)`, c.Account, c.Assistant, MaxCalls)
}

// Calls lists the calls of an assistant, the newest first.
func (s *Store) Calls(ctx context.Context, account, assistant int64) ([]Call, error) {
	scan := func(st *sqlite.Stmt) Call {
		return Call{At: engine.Millis(st.ColumnInt64(0)), Tool: st.ColumnText(1), Arguments: st.ColumnText(2), Failed: st.ColumnBool(3)}
	}
	return engine.List(ctx, s.engine, `SELECT at, tool, arguments, failed FROM assistant_call
		WHERE account_id = ? AND assistant = ? ORDER BY id DESC`, scan, account, assistant)
}

const callsOfRevoked = "SELECT id FROM assistant_call WHERE assistant NOT IN (SELECT id FROM oauth_device)"

type forgetCalls struct{}

// forgetRevoked deletes the calls of revoked assistants.
func (s *Store) forgetRevoked(ctx context.Context, _ bool) error {
	found, err := engine.List(ctx, s.engine, callsOfRevoked+" LIMIT 1", func(*sqlite.Stmt) bool { return true })
	if err != nil || len(found) == 0 {
		return err
	}
	return s.engine.Decide(ctx, kindForgetCalls, forgetCalls{})
}

func applyForgetCalls(t *engine.Tx, _ forgetCalls) (any, error) {
	return t.DB.Exec("DELETE FROM assistant_call WHERE id IN ("+callsOfRevoked+" ORDER BY id LIMIT ?)", engine.ForgetBatch)
}

// eraseAddress clears the arguments that name an erased person.
func eraseAddress(t *engine.Tx, e directory.Erased) error {
	_, err := t.DB.Exec("UPDATE assistant_call SET arguments = 'erased' WHERE instr(lower(arguments), ?)", e.Address)
	return err
}
