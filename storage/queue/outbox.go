package queue

import (
	"context"
	"fmt"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Limits of the outbox.
const (
	MaxOutbox        = 100 // pending messages per account
	MaxOutboxProblem = 500 // bytes in the reason for a failure
)

// Outgoing is a message scheduled for sending. Until it is due, it stays in the drafts mailbox and
// can be recalled.
type Outgoing struct {
	ID      int64
	Account int64
	Mailbox int64 // mailbox that holds the draft
	UID     uint32
	Due     time.Time
	// SourceMailbox and SourceUID identify the message being answered or forwarded; SourceUID is 0
	// if there is none. It receives SourceFlag (\Answered or a keyword) after sending.
	SourceMailbox int64
	SourceUID     uint32
	SourceFlag    string
	Problem       string // why sending was refused, if it was
	Claimed       bool   // a node has begun to send it
}

type (
	putOutbox struct {
		Account       int64  `cbor:"1,keyasint"`
		Mailbox       int64  `cbor:"2,keyasint"`
		UID           uint32 `cbor:"3,keyasint"`
		Due           int64  `cbor:"4,keyasint"` // Unix milliseconds
		SourceMailbox int64  `cbor:"5,keyasint,omitempty"`
		SourceUID     uint32 `cbor:"6,keyasint,omitempty"`
		SourceFlag    string `cbor:"7,keyasint,omitempty"`
	}
	claimOutbox struct {
		ID    int64 `cbor:"1,keyasint"`
		Stale int64 `cbor:"2,keyasint"` // earlier claims are void; Unix milliseconds
	}
	endOutbox struct {
		ID int64 `cbor:"1,keyasint"`
		// Account is the owner who recalls the message, or 0 when the sending node ends it.
		Account   int64  `cbor:"2,keyasint,omitempty"`
		Problem   string `cbor:"3,keyasint,omitempty"`
		Unclaimed bool   `cbor:"4,keyasint,omitempty"` // only if no node has claimed it
	}
)

// PutOutbox schedules a draft for sending and returns its outbox ID. It fails with KindNotFound if
// the draft does not exist and with KindExists if it is already scheduled.
func (s *Store) PutOutbox(ctx context.Context, o Outgoing) (int64, error) {
	var id int64
	_, err := s.engine.Propose(ctx, kindPutOutbox, nil, putOutbox{o.Account, o.Mailbox, o.UID,
		o.Due.UnixMilli(), o.SourceMailbox, o.SourceUID, o.SourceFlag}, &id)
	return id, err
}

// ClaimOutbox marks a message as being sent, after which it cannot be recalled. It fails with
// KindNotFound if the message was recalled, and with KindExists if another node claimed it less
// than timeout ago.
func (s *Store) ClaimOutbox(ctx context.Context, id int64, timeout time.Duration) error {
	return s.engine.Decide(ctx, kindClaimOutbox,
		claimOutbox{id, s.engine.Now().Add(-timeout).UnixMilli()})
}

// EndOutbox removes a sent message from the outbox. If problem is not empty, the message stays in
// the outbox with that reason for its owner to see.
func (s *Store) EndOutbox(ctx context.Context, id int64, problem string) error {
	return s.engine.Decide(ctx, kindEndOutbox,
		endOutbox{ID: id, Problem: clip(problem[:min(len(problem), MaxOutboxProblem)])})
}

// RecallOutbox cancels an account's scheduled message or removes one that was refused. It fails
// with KindNotFound if sending has already begun.
func (s *Store) RecallOutbox(ctx context.Context, account, id int64) error {
	return s.engine.Decide(ctx, kindEndOutbox, endOutbox{ID: id, Account: account, Unclaimed: true})
}

const outgoingColumns = "id, account_id, mailbox_id, uid, due, source_mailbox, source_uid, " +
	"source_flag, problem, claimed <> 0"

func scanOutgoing(st *sqlite.Stmt) Outgoing {
	return Outgoing{ID: st.ColumnInt64(0), Account: st.ColumnInt64(1), Mailbox: st.ColumnInt64(2),
		UID: uint32(st.ColumnInt64(3)), Due: engine.Millis(st.ColumnInt64(4)),
		SourceMailbox: st.ColumnInt64(5), SourceUID: uint32(st.ColumnInt64(6)),
		SourceFlag: st.ColumnText(7), Problem: st.ColumnText(8), Claimed: st.ColumnBool(9)}
}

func (s *Store) outgoing(ctx context.Context, where string, args ...any) ([]Outgoing, error) {
	return engine.List(ctx, s.engine, "SELECT "+outgoingColumns+" FROM outbox WHERE "+where,
		scanOutgoing, args...)
}

// DueOutbox lists the messages that are due at now, earliest first.
func (s *Store) DueOutbox(ctx context.Context, now time.Time, limit int) ([]Outgoing, error) {
	return s.outgoing(ctx, "due <= ? AND problem = '' ORDER BY due, id LIMIT ?",
		now.UnixMilli(), limit)
}

// Outbox lists an account's scheduled and refused messages.
func (s *Store) Outbox(ctx context.Context, account int64) ([]Outgoing, error) {
	return s.outgoing(ctx, "account_id = ? ORDER BY id", account)
}

func applyPutOutbox(t *engine.Tx, b putOutbox) (any, error) {
	const op = "send"
	draftExists := false
	waiting := 0

	if _, err := t.DB.Row(`SELECT 1 FROM mailbox_message i JOIN mailbox m ON m.id = i.mailbox_id
		WHERE m.id = ? AND m.account_id = ? AND i.uid = ?`,
		func(*sqlite.Stmt) { draftExists = true }, b.Mailbox, b.Account, b.UID); err != nil {
		return nil, err
	}
	if !draftExists {
		return nil, engine.Fail(op, engine.KindNotFound, "the draft no longer exists")
	}
	if _, err := t.DB.Row("SELECT count(*) FROM outbox WHERE account_id = ?",
		func(st *sqlite.Stmt) { waiting = st.ColumnInt(0) }, b.Account); err != nil {
		return nil, err
	}

	if waiting >= MaxOutbox {
		return nil, engine.Fail(op, engine.KindTooLarge,
			fmt.Sprintf("at most %d messages can be scheduled", MaxOutbox))
	}

	known, err := t.DB.Row("SELECT 1 FROM outbox WHERE mailbox_id = ? AND uid = ?",
		nil, b.Mailbox, b.UID)
	if err != nil {
		return nil, err
	}
	if known {
		return nil, engine.Fail(op, engine.KindExists, "the message is already scheduled")
	}

	t.Touch(-b.Account, b.Account) // for JMAP push
	id := t.NewID()
	_, err = t.DB.Exec(`INSERT INTO outbox (id, account_id, mailbox_id, uid, due, claimed,
		source_mailbox, source_uid, source_flag, problem)
		VALUES (?, ?, ?, ?, ?, 0, ?, ?, ?, '')`, id, b.Account, b.Mailbox, b.UID, b.Due,
		b.SourceMailbox, b.SourceUID, b.SourceFlag)
	return id, err
}

func applyClaimOutbox(t *engine.Tx, b claimOutbox) (any, error) {
	claimed := int64(0)
	found, err := t.DB.Row("SELECT claimed FROM outbox WHERE id = ? AND problem = ''",
		func(st *sqlite.Stmt) { claimed = st.ColumnInt64(0) }, b.ID)
	switch {
	case err != nil:
		return nil, err
	case !found:
		return nil, engine.Fail("send", engine.KindNotFound, "the message was recalled")
	case claimed > b.Stale:
		return nil, engine.Fail("send", engine.KindExists, "another node is sending the message")
	}

	_, err = t.DB.Exec("UPDATE outbox SET claimed = ? WHERE id = ?", t.At, b.ID)
	return nil, err
}

// applyEndOutbox removes a message from the outbox, or keeps it there with b.Problem. Only a recall by
// its owner fails if no row matches.
func applyEndOutbox(t *engine.Tx, b endOutbox) (any, error) {
	where := "id = ?"
	args := []any{b.ID}
	if b.Account != 0 {
		t.Touch(-b.Account, b.Account)
		where += " AND account_id = ?"
		args = append(args, b.Account)
	}
	if b.Unclaimed {
		where += " AND (claimed = 0 OR problem <> '')"
	}

	var n int
	var err error
	if b.Problem != "" {
		n, err = t.DB.Exec("UPDATE outbox SET claimed = 0, problem = ? WHERE "+where,
			append([]any{b.Problem}, args...)...)
	} else {
		n, err = t.DB.Exec("DELETE FROM outbox WHERE "+where, args...)
	}
	if err == nil && n == 0 && b.Account != 0 {
		err = engine.Fail("recall message", engine.KindNotFound, "it has already been sent")
	}
	return nil, err
}
