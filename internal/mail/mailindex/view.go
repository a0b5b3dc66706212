package mailindex

import (
	"context"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/mailindex/thread"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// row holds a message's entry in the date and thread indexes.
type row struct {
	position
	thread thread.Key
}

func newestFirst(a, b row) int { return b.compare(a.position) }

// view reads a [Scope] within one read transaction. It loads all messages that are not indexed yet,
// so that results are the same before and after indexing.
type view struct {
	conn      *engine.Conn
	account   int64
	mailboxes map[int64]bool
	messages  int // the sum of the mailboxes' counters
	threads   int // likewise

	pending   []row // not indexed yet, newest first
	pendingOf map[thread.Key][]row
}

// read calls f with a view of a scope.
func (x *Index) read(ctx context.Context, s Scope, f func(*view) error) error {
	// The level is read first: the snapshot is then of this level or a higher one.
	stored := x.engine.Level() >= thread.Level
	return x.withOldMail(ctx, func(old *oldMail) error {
		v := &view{conn: old.conn, account: s.Account, mailboxes: map[int64]bool{}}
		backlog, err := v.readMailboxes(s.Mailboxes, stored)
		if err == nil {
			err = v.readPending(ctx, old, backlog)
		}
		if err != nil || old.incomplete() {
			return err
		}
		return f(v)
	})
}

// readMailboxes reads the mailboxes' counters, and returns those that may hold unindexed messages.
func (v *view) readMailboxes(ids []int64, stored bool) (backlog []unindexed, err error) {
	for _, id := range ids {
		if v.mailboxes[id] {
			continue
		}
		_, err := v.conn.Row(`SELECT b.messages, b.threads, iif(?3, k.uid, b.uidnext) FROM mailbox b
			LEFT JOIN thread_backlog k ON k.mailbox_id = b.id WHERE b.id = ?1 AND b.account_id = ?2`,
			func(st *sqlite.Stmt) {
				v.mailboxes[id] = true
				v.messages, v.threads = v.messages+st.ColumnInt(0), v.threads+st.ColumnInt(1)
				if !st.ColumnIsNull(2) {
					backlog = append(backlog, unindexed{id, st.ColumnInt64(2)})
				}
			}, id, v.account, stored)
		if err != nil {
			return nil, err
		}
	}
	return backlog, nil
}

func (v *view) readPending(ctx context.Context, old *oldMail, backlog []unindexed) error {
	for _, b := range backlog {
		err := v.conn.Rows(`SELECT internal_date, message_id, uid FROM mailbox_message
			WHERE mailbox_id = ? AND uid <= ? AND thread IS NULL`, func(st *sqlite.Stmt) bool {
			v.pending = append(v.pending, row{position: scanPosition(st, b.Mailbox)})
			return true
		}, b.Mailbox, b.Through)
		if err != nil {
			return err
		}
	}
	slices.SortFunc(v.pending, newestFirst)
	v.pendingOf = make(map[thread.Key][]row, len(v.pending))
	for i := range v.pending {
		r := &v.pending[i]
		name, err := old.name(r.message)
		if err != nil {
			return err
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		r.thread = name.In(v.account)
		v.pendingOf[r.thread] = append(v.pendingOf[r.thread], *r)
	}
	return nil
}

// scanPosition reads a row that starts with internal_date, message_id and uid.
func scanPosition(st *sqlite.Stmt, mailbox int64) position {
	return position{st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2), mailbox}
}

// mailboxesOf returns the mailboxes of the scope that have indexed messages of a thread.
func (v *view) mailboxesOf(key thread.Key) ([]int64, error) {
	if v.threads == 0 {
		return nil, nil
	}
	all, err := thread.Mailboxes(v.conn, key)
	return slices.DeleteFunc(all, func(id int64) bool { return !v.mailboxes[id] }), err
}

func (v *view) countThreads() (int, error) {
	overlap, err := thread.Overlap(v.conn, v.account,
		func(mailbox int64) bool { return v.mailboxes[mailbox] })
	if err != nil {
		return 0, err
	}
	n := v.threads - overlap
	for key := range v.pendingOf {
		indexed, err := v.mailboxesOf(key)
		if err != nil {
			return 0, err
		}
		if len(indexed) == 0 {
			n++
		}
	}
	return n, nil
}

// reaches reports whether a thread has a message at a position or above it.
func (v *view) reaches(key thread.Key, p position) (bool, error) {
	if p == top {
		return false, nil
	}
	if rows := v.pendingOf[key]; len(rows) > 0 && rows[0].compare(p) >= 0 {
		return true, nil
	}
	mailboxes, err := v.mailboxesOf(key)
	for _, id := range mailboxes {
		found, err := v.conn.Row(`SELECT 1 FROM mailbox_message INDEXED BY mailbox_message_thread
			WHERE thread = ? AND mailbox_id = ? AND (internal_date, message_id, uid) >= (?, ?, ?)
			LIMIT 1`, nil, key.Value(), id, p.date, p.message, p.uidBound(id))
		if found || err != nil {
			return found, err
		}
	}
	return false, err
}

func (v *view) conversation(key thread.Key) (Conversation, error) {
	c := Conversation{ID: key.Name().ID()}
	rows := slices.Clone(v.pendingOf[key])
	mailboxes, err := v.mailboxesOf(key)
	if err != nil {
		return c, err
	}
	for _, id := range mailboxes {
		err := v.conn.Rows(`SELECT internal_date, message_id, uid FROM mailbox_message
			INDEXED BY mailbox_message_thread WHERE thread = ? AND mailbox_id = ?`,
			func(st *sqlite.Stmt) bool {
				rows = append(rows, row{scanPosition(st, id), key})
				return true
			}, key.Value(), id)
		if err != nil {
			return c, err
		}
	}
	slices.SortFunc(rows, newestFirst)
	for _, r := range rows {
		e, err := v.entry(r)
		if err != nil {
			return c, err
		}
		c.Entries = append(c.Entries, e)
	}
	return c, nil
}

func (v *view) entry(r row) (Entry, error) {
	e := Entry{Mailbox: r.mailbox, UID: uint32(r.uid), Message: r.message,
		Thread: r.thread.Name().ID(), Date: time.Unix(r.date, 0).UTC()}
	_, err := v.conn.Row("SELECT flags FROM mailbox_message WHERE mailbox_id = ? AND uid = ?",
		func(st *sqlite.Stmt) { e.Flags = mailbox.Flags(st.ColumnInt64(0)) }, r.mailbox, r.uid)
	return e, err
}
