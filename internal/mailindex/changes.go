package mailindex

import (
	"context"
	"errors"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mailindex/changelog"
	"trivet/internal/mailindex/thread"
	"trivet/storage/engine"
)

// Kind says what a [Change] is.
type Kind = changelog.Kind

// The kinds of change. A move is MessageAdded and then MessageRemoved.
const (
	MessageAdded   = changelog.MessageAdded
	MessageRemoved = changelog.MessageRemoved
	FlagsChanged   = changelog.FlagsChanged // flags or keywords changed
	MailboxCreated = changelog.MailboxCreated
	MailboxChanged = changelog.MailboxChanged // the mailbox's name, rights or subscription changed
	MailboxDeleted = changelog.MailboxDeleted // follows a MessageRemoved for each of its messages
)

// Change is one change of a message or a mailbox. A change of flags is left out if a later change
// of the same message follows.
type Change struct {
	Kind    Kind
	Mailbox int64

	// Set for changes of a message. Thread is empty if the message was removed before it was
	// indexed and its content is deleted.
	UID     uint32
	Message int64
	Thread  string
}

// Changes lists the changes of an account since a given state, oldest first.
type Changes struct {
	Changes []Change
	State   State // the state that they lead to
	More    bool  // State is not the newest
}

// ErrCannotCalculate means that the changes since a state are not known: it has expired, the server
// was restored from a backup, or it is no state of this account. The caller reads everything again.
var ErrCannotCalculate = errors.New("the changes since this state are not known; read all again")

// State is a point in the history of an account's mail. It means the same on every node.
type State string

// point is a decoded [State]: the client has seen all log entries through entry and, if the next
// entry changes flags, its messages through uid.
type point struct{ account, entry, uid int64 }

const stateFormat = "%x-%x-%x"

func (p point) state() State { return State(fmt.Sprintf(stateFormat, p.account, p.entry, p.uid)) }

func (s State) point() (p point, ok bool) {
	_, err := fmt.Sscanf(string(s), stateFormat, &p.account, &p.entry, &p.uid)
	return p, err == nil && p.state() == s && p.uid >= 0
}

func readState(c *engine.Conn, account int64) (State, error) {
	span, err := changelog.ReadSpan(c, account)
	if err != nil || span.Newest == 0 {
		return "", err
	}
	return point{account, span.Newest, 0}.state(), nil
}

// State returns the present state of an account. The first call starts the account's change log, so
// that accounts which never ask do not pay for one. The state is empty while the cluster's feature
// level is too low.
func (x *Index) State(ctx context.Context, account int64) (state State, err error) {
	err = x.engine.Read(ctx, func(c *engine.Conn) (err error) {
		state, err = readState(c, account)
		return err
	})
	if err != nil || state != "" || !x.engine.Allows(kindStartLog, 1) {
		return state, engine.ReadError("read the state of the mail", err)
	}
	_, err = x.engine.Propose(ctx, kindStartLog, nil, startLog{account}, &state)
	return state, err
}

type startLog struct {
	Account int64 `cbor:"1,keyasint"`
}

// applyStartLog numbers the entries from the command's first id, which is above those of any log
// that the account had before a restore.
func applyStartLog(t *engine.Tx, b startLog) (any, error) {
	_, err := t.DB.Exec("INSERT OR IGNORE INTO mail_log SELECT id, ? FROM account WHERE id = ?",
		engine.FirstID(t.Index), b.Account)
	if err != nil {
		return nil, err
	}
	state, err := readState(t.DB, b.Account)
	if err == nil && state == "" {
		err = engine.Fail("start the change log", engine.KindNotFound, "there is no such account")
	}
	return state, err
}

// Limits of one call of [Index.Changes].
const (
	maxChanges = 10_000
	maxScanned = 200_000 // UIDs in changes of flags, and one entry more
)

// Changes returns at most limit changes of an account after a state; with limit 0, as many as one
// call reads. With More the new state is always later than since, even without changes. The error
// is [ErrCannotCalculate], or KindUnavailable while this node is behind the state.
func (x *Index) Changes(
	ctx context.Context, account int64, since State, limit int,
) (Changes, error) {
	from, ok := since.point()
	if !ok || from.account != account {
		return Changes{}, ErrCannotCalculate
	}
	if limit <= 0 || limit > maxChanges {
		limit = maxChanges
	}
	var r *changeReader
	err := x.withOldMail(ctx, func(old *oldMail) error {
		r = &changeReader{old: old, at: from, limit: limit}
		return r.read()
	})
	if errors.Is(err, ErrCannotCalculate) {
		return Changes{}, err
	}
	if err != nil {
		return Changes{}, engine.ReadError("read changes", err)
	}
	return Changes{r.changes, r.at.state(), r.at.entry < r.span.Newest}, nil
}

// changeReader turns the entries of a log into changes.
type changeReader struct {
	old     *oldMail
	span    changelog.Span
	at      point
	limit   int
	scanned int64
	changes []Change
}

func (r *changeReader) read() (err error) {
	r.span, err = changelog.ReadSpan(r.old.conn, r.at.account)
	switch {
	case err != nil:
		return err
	case r.span.Newest == 0 || r.at.entry < r.span.Floor:
		return ErrCannotCalculate
	case r.at.entry > r.span.Newest || r.at.entry == r.span.Newest && r.at.uid > 0:
		return engine.Fail("read changes", engine.KindUnavailable,
			"this node has not reached that state yet; try again in a moment")
	}
	var failed error
	err = r.old.conn.Rows(`SELECT kind, mailbox_id, uid, message_id, thread, last_uid, modseq
		FROM mail_change WHERE account_id = ? AND id > ? ORDER BY id`, func(st *sqlite.Stmt) bool {
		failed = r.readEntry(changelog.Entry{Kind: Kind(st.ColumnInt(0)),
			Mailbox: st.ColumnInt64(1), UID: st.ColumnInt64(2), Message: st.ColumnInt64(3),
			Thread: thread.Column(st, 4), LastUID: st.ColumnInt64(5), ModSeq: st.ColumnInt64(6)})
		return failed == nil && len(r.changes) < r.limit && r.scanned < maxScanned
	}, r.at.account, r.at.entry)
	return errors.Join(err, failed)
}

// readEntry converts one log entry to changes, up to the limit, and advances the position.
func (r *changeReader) readEntry(e changelog.Entry) (err error) {
	whole := true
	if e.Kind == FlagsChanged {
		whole, err = r.readFlags(e)
	} else {
		err = r.add(e)
	}
	if whole {
		r.at.entry, r.at.uid = r.at.entry+1, 0
	}
	return err
}

func (r *changeReader) readFlags(e changelog.Entry) (whole bool, err error) {
	var failed error
	whole, r.scanned = true, r.scanned+e.LastUID-e.UID+1
	err = r.old.conn.Rows(`SELECT uid, message_id, thread FROM mailbox_message
		WHERE mailbox_id = ? AND uid BETWEEN ? AND ? AND modseq = ? ORDER BY uid`,
		func(st *sqlite.Stmt) bool {
			if whole = len(r.changes) < r.limit; !whole {
				return false
			}
			r.at.uid = st.ColumnInt64(0)
			failed = r.add(changelog.Entry{Kind: FlagsChanged, Mailbox: e.Mailbox, UID: r.at.uid,
				Message: st.ColumnInt64(1), Thread: thread.Column(st, 2)})
			return failed == nil
		}, e.Mailbox, max(e.UID, r.at.uid+1), e.LastUID, e.ModSeq)
	return whole, errors.Join(err, failed)
}

func (r *changeReader) add(e changelog.Entry) (err error) {
	c := Change{Kind: e.Kind, Mailbox: e.Mailbox, UID: uint32(e.UID), Message: e.Message}
	name := e.Thread.Name()
	if name == "" && e.Message != 0 {
		name, err = r.old.name(e.Message)
	}
	if name != "" {
		c.Thread = name.ID()
	}
	r.changes = append(r.changes, c)
	return err
}
