package webmail

import (
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Snooze says when messages that wait in a mailbox return to the inbox.
type Snooze struct {
	Mailbox  int64
	Messages []int64
	Due      time.Time
}

type snooze struct {
	Mailbox  int64   `cbor:"1,keyasint"`
	Messages []int64 `cbor:"2,keyasint"`
	Due      int64   `cbor:"3,keyasint"`
}

// SetSnooze records a snooze, replacing earlier snoozes of its messages. It does not move them.
func (s *Store) SetSnooze(ctx context.Context, z Snooze) error {
	return s.engine.Decide(ctx, kindSnooze, snooze{z.Mailbox, z.Messages, z.Due.UnixMilli()})
}

// EndSnooze deletes a snooze, except for messages that were snoozed again meanwhile.
func (s *Store) EndSnooze(ctx context.Context, z Snooze) error {
	return s.engine.Decide(ctx, kindEndSnooze, snooze{z.Mailbox, z.Messages, z.Due.UnixMilli()})
}

func applySnooze(t *engine.Tx, b snooze) (any, error) {
	_, err := t.DB.Exec(`INSERT OR REPLACE INTO snooze (mailbox_id, message_id, account_id, due)
		SELECT b.id, m.value, b.account_id, ? FROM mailbox b, json_each(?) m WHERE b.id = ?`,
		b.Due, idList(b.Messages), b.Mailbox)
	return nil, err
}

func applyEndSnooze(t *engine.Tx, b snooze) (any, error) {
	_, err := t.DB.Exec("DELETE FROM snooze WHERE mailbox_id = ? AND due = ? AND message_id"+among,
		b.Mailbox, b.Due, idList(b.Messages))
	return nil, err
}

// DueSnoozes lists the snoozes of at most limit messages whose time has come.
func (s *Store) DueSnoozes(ctx context.Context, now time.Time, limit int) ([]Snooze, error) {
	return s.snoozes(ctx, "due <= ? ORDER BY due, mailbox_id LIMIT ?", now.UnixMilli(), limit)
}

// Snoozes lists the snoozes of the given messages in a mailbox.
func (s *Store) Snoozes(ctx context.Context, mailbox int64, ids []int64) ([]Snooze, error) {
	return s.snoozes(ctx, "mailbox_id = ? AND message_id"+among, mailbox, idList(ids))
}

func (s *Store) snoozes(ctx context.Context, where string, args ...any) (all []Snooze, err error) {
	rows, err := list(ctx, s, "read snoozes", func(st *sqlite.Stmt) Snooze {
		return Snooze{
			st.ColumnInt64(0), []int64{st.ColumnInt64(1)}, engine.Millis(st.ColumnInt64(2)),
		}
	}, "SELECT mailbox_id, message_id, due FROM snooze WHERE "+where, args...)
	for _, z := range rows {
		if n := len(all) - 1; n >= 0 && all[n].Mailbox == z.Mailbox && all[n].Due.Equal(z.Due) {
			all[n].Messages = append(all[n].Messages, z.Messages...)
		} else {
			all = append(all, z)
		}
	}
	return all, err
}
