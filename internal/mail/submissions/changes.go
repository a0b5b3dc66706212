package submissions

import (
	"context"
	"errors"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Errors about states.
var (
	ErrStateMismatch   = errors.New("the submissions have changed")
	ErrCannotCalculate = errors.New("the changes since this state are not known")
)

// changeLog numbers the changes of an account's records. Those through floor are forgotten, and a
// restore begins another epoch. stamp is the [engine.Tx.Stamp] of the last change. It is zero before the first submission.
type changeLog struct{ epoch, floor, head, stamp int64 }

func readLog(c *engine.Conn, account int64) (l changeLog, err error) {
	_, err = c.Row("SELECT epoch, floor, head, stamp FROM sent_log WHERE account_id = ?", func(st *sqlite.Stmt) {
		l = changeLog{st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2), st.ColumnInt64(3)}
	}, account)
	return l, err
}

func (l changeLog) stateAt(position int64) string {
	switch {
	case position == 0:
		return "0"
	case l.stamp == 0:
		return fmt.Sprintf("%d-%x", position, l.epoch)
	}
	return fmt.Sprintf("%d-%x-%x", position, l.epoch, l.stamp)
}

// knows reports whether the log has given out a state, and has all changes since.
func (l changeLog) knows(c *engine.Conn, state string) (bool, error) {
	var position, epoch int64
	l.stamp = 0
	_, _ = fmt.Sscanf(state, "%d-%x-%x", &position, &epoch, &l.stamp) // stateAt checks the form
	if l.stateAt(position) != state || position < l.floor || position > l.head {
		return false, nil
	}

	lost, err := engine.IsLost(c, l.stamp)
	return !lost, err
}

// Position returns the number of changes that have led to a state.
func Position(state string) (n int64) {
	_, _ = fmt.Sscanf(state, "%d", &n) // 0 for what is no state
	return n
}

// logChange gives a record, if it exists, the next position in its account's log.
func logChange(t *engine.Tx, trace string) error {
	found, err := t.DB.Integers("SELECT account_id FROM sent_record WHERE trace = ? AND status <> ''", trace)
	if len(found) == 0 {
		return err
	}
	account := found[0]
	t.Touch(-account, account)
	return t.ExecAll([]string{
		"INSERT INTO sent_log VALUES (?1, ?2, 0, 1, ?4) ON CONFLICT DO UPDATE SET head = head + 1, stamp = ?4",
		"UPDATE sent_record SET changed = (SELECT head FROM sent_log WHERE account_id = ?1) WHERE trace = ?3",
	}, account, t.At, trace, t.Stamp())
}

// State returns the current state of an account's records.
func (s *Store) State(ctx context.Context, account int64) (state string, _ error) {
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		l, err := readLog(c, account)
		state = l.stateAt(l.head)
		return err
	})
	return state, engine.ReadError("read the state of submissions", err)
}

// Change says whether a changed record exists in the old state and in the new one.
type Change struct{ Existed, Exists bool }

// Changes holds the changes that lead to State.
type Changes struct {
	Records map[string]Change
	State   string
	More    bool // State is not the current one
}

// Changes returns the changes of at most limit records since a state, or [ErrCannotCalculate].
func (s *Store) Changes(ctx context.Context, account int64, state string, limit int) (Changes, error) {
	since, out := Position(state), Changes{Records: map[string]Change{}}
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		l, err := readLog(c, account)
		if err != nil {
			return err
		}
		if known, err := l.knows(c, state); !known {
			return err
		}
		out.State = l.stateAt(l.head)
		// A creation is listed at its own position, so that no page reports an update before it.
		const changed = " FROM sent_record WHERE account_id = ?1 AND changed > ?2"
		return c.Rows("SELECT changed, trace, created <= ?2, status <> ''"+changed+
			" UNION SELECT created, trace, 0, 1"+changed+" AND created > ?2 ORDER BY 1", func(st *sqlite.Stmt) bool {
			if _, listed := out.Records[st.ColumnText(1)]; !listed && len(out.Records) == limit {
				out.State, out.More = l.stateAt(st.ColumnInt64(0)-1), true
				return false
			}
			out.Records[st.ColumnText(1)] = Change{st.ColumnBool(2), st.ColumnBool(3)}
			return true
		}, account, since)
	})
	if err == nil && out.State == "" {
		return out, ErrCannotCalculate
	}
	return out, engine.ReadError("read the changes of submissions", err)
}

// beginEpoch invalidates all states.
func beginEpoch(t *engine.Tx, _ engine.Leaping) error {
	_, err := t.DB.Exec("UPDATE sent_log SET epoch = max(epoch + 1, ?), floor = head", t.At)
	return err
}
