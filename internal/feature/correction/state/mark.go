package state

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/held"
	"trivet/storage/engine"
)

const (
	// MaxMarks is the number of messages that one command can mark.
	MaxMarks    = 5000
	settleBatch = 100 // marks per command
)

// Mark records that a user has marked or answered a message. Apply parses no header, so the mark stays
// until [Store.Settle] replaces it with corrections.
type Mark struct {
	Entry   int64 // the index of the log entry
	Message int64
	Cause   Cause
	At      int64 // Unix milliseconds
	// Reply is the submitted message that refers to Message, if any. Recipients are those of its
	// envelope, in lower case and separated by spaces.
	Reply      int64
	Recipients string
}

const selectMarks = "SELECT entry, message, cause, at, reply, recipients FROM spam_mark WHERE account_id = ? "

func scanMark(st *sqlite.Stmt) Mark {
	return Mark{st.ColumnInt64(0), st.ColumnInt64(1), Cause(st.ColumnText(2)), st.ColumnInt64(3),
		st.ColumnInt64(4), st.ColumnText(5)}
}

// addMarks records a mark like m on each of the last [MaxMarks] messages.
func addMarks(t *engine.Tx, account int64, messages []int64, m Mark) error {
	if t.Level < level || len(messages) == 0 {
		return nil
	}
	if m.Cause == NotJunk {
		if err := engine.Emit(t, held.Rescued{Account: account, Messages: messages}); err != nil {
			return err
		}
	}

	t.Changes(changed)
	for _, id := range messages[max(0, len(messages)-MaxMarks):] {
		_, err := t.DB.Exec("INSERT OR REPLACE INTO spam_mark VALUES (?, ?, ?, ?, ?, ?, ?)",
			account, int64(t.Index), id, m.Cause, t.At, m.Reply, m.Recipients)
		if err != nil {
			return err
		}
	}
	// A client may mark faster than the leader settles.
	_, err := t.DB.Exec(`DELETE FROM spam_mark WHERE account_id = ?1 AND entry <
		(SELECT entry FROM spam_mark WHERE account_id = ?1 ORDER BY entry DESC LIMIT 1 OFFSET ?2)`, account, MaxMarks)
	return err
}

// Marking returns the accounts that have unsettled marks.
func (s *Store) Marking(ctx context.Context) ([]int64, error) {
	return engine.List(ctx, s.engine, "SELECT DISTINCT account_id FROM spam_mark", engine.FirstInteger)
}

// Marks returns as many of an account's oldest marks as [Store.Settle] takes.
func (s *Store) Marks(ctx context.Context, account int64) ([]Mark, error) {
	return engine.List(ctx, s.engine, selectMarks+"ORDER BY entry, message LIMIT ?", scanMark, account, settleBatch)
}

// Settled holds the corrections that follow from a mark.
type Settled struct {
	Entry       int64        `cbor:"1,keyasint"`
	Message     int64        `cbor:"2,keyasint"`
	Corrections []Correction `cbor:"3,keyasint,omitempty"`
}

type settleMarks struct {
	Account int64     `cbor:"1,keyasint"`
	Marks   []Settled `cbor:"2,keyasint"`
}

// Settle replaces marks with their corrections. It skips marks that are settled already, so any node
// may call it.
func (s *Store) Settle(ctx context.Context, account int64, marks []Settled) error {
	return s.engine.Decide(ctx, kindSettle, settleMarks{account, marks})
}

func applySettle(t *engine.Tx, b settleMarks) (any, error) {
	for _, m := range b.Marks {
		found, err := t.DB.Exec("DELETE FROM spam_mark WHERE account_id = ? AND entry = ? AND message = ?",
			b.Account, m.Entry, m.Message)
		if err == nil && found > 0 {
			err = replace(t, b.Account, m.Corrections)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, prune(t, b.Account)
}
