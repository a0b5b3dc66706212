package spam

import (
	"context"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/mailtrace"
	"trivet/storage/engine"
	mime "trivet/storage/message"
)

// Limits on the messages held while their senders are challenged.
const (
	MaxKeptCopies        = 10_000
	MaxKeptCopiesAccount = 100      // per account
	MaxKeptBytesAccount  = 50 << 20 // bytes per account
	maxKeptRecipients    = 100      // accounts of one copy
	maxKeptText          = 1000     // bytes of an address or a name
	keptDropBatch        = 500      // copies that one command drops
)

// KeptCopy is a copy of a message that was refused with a challenge. It is held outside any mailbox
// until the sender answers or it expires.
type KeptCopy struct {
	ID       int64     `json:"id"`
	Sender   string    `json:"sender"` // the author's address, in lower case
	Size     int64     `json:"size"`
	Accounts []string  `json:"accounts"`
	Created  time.Time `json:"created"`
	Expires  time.Time `json:"expires"`
	Released time.Time `json:"released,omitzero"` // zero if not released yet

	// These are empty once the copy is released.
	Name    string `json:"name,omitempty"` // the author's display name
	Subject string `json:"subject,omitempty"`
}

// Keeping is a request to hold a copy of a challenged message.
type Keeping struct {
	Content     *engine.Content
	Transaction [32]byte // identifies the message, so that a retry finds the same copy
	Sender      string   // the author's address
	Name        string   // the author's normalised display name
	Accounts    []int64
	Expires     time.Time
	Envelope    string
}

type (
	keepCopy struct {
		Content     engine.Record `cbor:"1,keyasint"`
		Transaction []byte        `cbor:"2,keyasint"`
		Sender      string        `cbor:"3,keyasint"`
		Name        string        `cbor:"4,keyasint,omitempty"`
		Accounts    []int64       `cbor:"5,keyasint"`
		Expires     int64         `cbor:"6,keyasint"`
		Envelope    string        `cbor:"7,keyasint,omitempty"`
	}
	dropCopies struct {
		Now int64   `cbor:"1,keyasint,omitempty"` // drop the copies that expired by this time
		IDs []int64 `cbor:"2,keyasint,omitempty"` // drop these copies regardless of expiry
	}
	keptAnswer struct {
		ID       int64 `cbor:"1,keyasint"`
		Released bool  `cbor:"2,keyasint,omitempty"`
	}
)

// Layout implements [engine.Layered]. Layout 2 adds the envelope.
func (b keepCopy) Layout() uint8 {
	if b.Envelope != "" {
		return 2
	}
	return 1
}

const opKeep = "keep a copy"

// KeepCopy holds a message until its sender answers the challenge. It returns the copy's ID, and
// whether that copy has already been released to the recipients. It fails with KindOverQuota if an
// account's limit or the total limit is reached.
func (s *Store) KeepCopy(ctx context.Context, k Keeping) (id int64, released bool, err error) {
	var out keptAnswer
	body := keepCopy{s.engine.Record(k.Content), k.Transaction[:],
		engine.Clip(k.Sender, maxKeptText), engine.Clip(k.Name, maxKeptText), k.Accounts,
		k.Expires.UnixMilli(), k.Envelope}
	_, err = s.engine.Propose(ctx, kindKeepCopy, nil, body, &out)
	return out.ID, out.Released, err
}

func applyKeepCopy(t *engine.Tx, b keepCopy) (any, error) {
	var known keptAnswer
	found, err := t.DB.Row(`SELECT id, released <> 0 FROM kept_copy WHERE "transaction" = ?`,
		func(st *sqlite.Stmt) {
			known = keptAnswer{st.ColumnInt64(0), st.ColumnBool(1)}
		}, b.Transaction)
	if err != nil || found {
		return known, err
	}
	if len(b.Accounts) == 0 || len(b.Accounts) > maxKeptRecipients {
		return nil, engine.Fail(opKeep, engine.KindInvalid, "")
	}
	if err := mayKeep(t, b); err != nil {
		return nil, err
	}
	message, err := t.AddContent(b.Content, 1)
	if err != nil {
		return nil, err
	}
	id := t.NewID()
	_, err = t.DB.Exec(`INSERT INTO kept_copy (id, "transaction", message_id, size, sender, name,
		created, expires, released, envelope) VALUES (?, ?, ?, ?, ?, ?, ?, ?, 0, ?)`,
		id, b.Transaction, message, b.Content.Size, b.Sender, b.Name, t.At, b.Expires, b.Envelope)
	if err != nil {
		return nil, err
	}
	for _, account := range b.Accounts {
		if _, err := t.DB.Exec(`INSERT OR IGNORE INTO kept_copy_account (copy_id, account_id)
			SELECT ?, id FROM account WHERE id = ?`, id, account); err != nil {
			return nil, err
		}
	}
	return keptAnswer{ID: id}, nil
}

// mayKeep returns an error if another copy would exceed the limits.
func mayKeep(t *engine.Tx, b keepCopy) error {
	total := int64(0)
	if _, err := t.DB.Row("SELECT count(*) FROM kept_copy",
		func(st *sqlite.Stmt) { total = st.ColumnInt64(0) }); err != nil {
		return err
	}
	if total >= MaxKeptCopies {
		return engine.Fail(opKeep, engine.KindOverQuota, "")
	}
	for _, account := range b.Accounts {
		var n, byteCount int64
		_, err := t.DB.Row(`SELECT count(*), ifnull(sum(k.size), 0) FROM kept_copy_account a
			JOIN kept_copy k ON k.id = a.copy_id WHERE a.account_id = ? AND k.message_id <> 0 AND a.released = 0`,
			func(st *sqlite.Stmt) { n, byteCount = st.ColumnInt64(0), st.ColumnInt64(1) }, account)
		if err != nil {
			return err
		}
		if n >= MaxKeptCopiesAccount || byteCount+b.Content.Size > MaxKeptBytesAccount {
			return engine.Fail(opKeep, engine.KindOverQuota, "")
		}
	}
	return nil
}

// CopyReleased reports whether a held message has been released to its recipients.
func (s *Store) CopyReleased(ctx context.Context, transaction [32]byte) (released bool, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		released, err = c.Row(`SELECT 1 FROM kept_copy WHERE "transaction" = ? AND released <> 0`,
			nil, transaction[:])
		return err
	})
	return released, engine.ReadError("find the challenged message", err)
}

// EndWait records that some accounts have got a copy. With trust, they know its sender from then on. After the
// last account, the copy no longer holds the message.
func EndWait(t *engine.Tx, id int64, accounts []int64, trust bool) error {
	var message int64
	known := KnownSender{How: SenderReleased}
	_, err := t.DB.Row("SELECT message_id, sender, name FROM kept_copy WHERE id = ?", func(st *sqlite.Stmt) {
		message, known.Address, known.Name = st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2)
	}, id)
	if err != nil {
		return err
	}

	for _, known.Account = range accounts {
		if trust {
			err = rememberSender(t, known)
		}
		if err == nil && t.Level >= envelope.ChallengeLevel {
			_, err = t.DB.Exec("UPDATE kept_copy_account SET released = ? WHERE copy_id = ? AND account_id = ?", t.At, id, known.Account)
		}
		if err != nil {
			return err
		}
	}

	if left, err := keptFor(t, id); err != nil || len(left) > 0 && t.Level >= envelope.ChallengeLevel {
		return err
	}
	return t.ExecAll([]string{
		"UPDATE kept_copy SET released = ?1, message_id = 0, envelope = '' WHERE id = ?2",
		"UPDATE message SET refs = refs - 1, unreferenced = ?1 WHERE id = ?3",
	}, t.At, id, message)
}

// keptFor returns the accounts for which an unreleased copy waits.
func keptFor(t *engine.Tx, id int64) ([]int64, error) {
	return t.DB.Integers(
		"SELECT account_id FROM kept_copy_account WHERE copy_id = ? AND released = 0 ORDER BY account_id", id)
}

// DropCopy deletes a copy before it expires.
func (s *Store) DropCopy(ctx context.Context, id int64) error {
	if _, err := s.KeptCopy(ctx, id); err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindDropCopies, dropCopies{IDs: []int64{id}})
}

// dropExpiredCopies deletes the copies that have expired.
func (s *Store) dropExpiredCopies(ctx context.Context) error {
	now := s.engine.Now().UnixMilli()
	for {
		due := false
		err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
			due, err = c.Row("SELECT 1 FROM kept_copy WHERE expires <= ? LIMIT 1", nil, now)
			return err
		})
		if err != nil || !due {
			return engine.ReadError("find expired copies", err)
		}
		if err := s.engine.Decide(ctx, kindDropCopies, dropCopies{Now: now}); err != nil {
			return err
		}
	}
}

func applyDropCopies(t *engine.Tx, b dropCopies) (any, error) {
	ids := b.IDs
	if len(ids) > keptDropBatch {
		return nil, engine.Fail("drop copies", engine.KindTooLarge, "")
	}
	err := t.DB.Rows("SELECT id FROM kept_copy WHERE expires <= ? ORDER BY expires, id LIMIT ?",
		func(st *sqlite.Stmt) bool {
			ids = append(ids, st.ColumnInt64(0))
			return true
		}, b.Now, keptDropBatch)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if err := dropCopy(t, id); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func dropCopy(t *engine.Tx, id int64) error {
	message := int64(0)
	if _, err := t.DB.Row("DELETE FROM kept_copy WHERE id = ? RETURNING message_id",
		func(st *sqlite.Stmt) { message = st.ColumnInt64(0) }, id); err != nil {
		return err
	}
	if _, err := t.DB.Exec("DELETE FROM kept_copy_account WHERE copy_id = ?", id); err != nil ||
		message == 0 {
		return err
	}
	_, err := t.DB.Exec("UPDATE message SET refs = refs - 1, unreferenced = ? WHERE id = ?",
		t.At, message)
	return err
}

// dropCopiesOf removes a deleted account from all copies, and deletes those left without an
// account.
func dropCopiesOf(t *engine.Tx, account int64) error {
	if t.Level < filterLevel {
		return nil
	}
	if _, err := t.DB.Exec("DELETE FROM kept_copy_account WHERE account_id = ?",
		account); err != nil {
		return err
	}
	orphans, err := t.DB.Integers(`SELECT id FROM kept_copy k WHERE NOT EXISTS (SELECT 1 FROM kept_copy_account a
		WHERE a.copy_id = k.id) ORDER BY id`)
	if err != nil {
		return err
	}
	for _, id := range orphans {
		if err := dropCopy(t, id); err != nil {
			return err
		}
	}
	return nil
}

const keptColumns = `SELECT id, sender, size, created, expires, released,
	(SELECT group_concat(b.address, ' ') FROM kept_copy_account a
	JOIN account b ON b.id = a.account_id WHERE a.copy_id = k.id AND (k.released OR NOT a.released)),
	(SELECT envelope FROM message WHERE id = k.message_id) FROM kept_copy k`

// KeptCopy returns the copy with an ID, or a KindNotFound error.
func (s *Store) KeptCopy(ctx context.Context, id int64) (k KeptCopy, err error) {
	found := false
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		found, err = c.Row(keptColumns+" WHERE id = ?", func(st *sqlite.Stmt) {
			k = readKept(st)
		}, id)
		return err
	})
	if err == nil && !found {
		err = engine.Fail("find the challenged message", engine.KindNotFound, "no such message is waiting for its sender's confirmation; it may have expired")
	}
	return k, engine.ReadError("find the challenged message", err)
}

// KeptCopies lists copies, the newest first.
func (s *Store) KeptCopies(ctx context.Context, limit int) ([]KeptCopy, error) {
	return engine.List(ctx, s.engine, keptColumns+" ORDER BY id DESC LIMIT ?", readKept, limit)
}

func readKept(st *sqlite.Stmt) KeptCopy {
	k := KeptCopy{ID: st.ColumnInt64(0), Sender: st.ColumnText(1), Size: st.ColumnInt64(2),
		Created: engine.Millis(st.ColumnInt64(3)),
		Expires: engine.Millis(st.ColumnInt64(4)), Released: engine.TimeOrZero(st.ColumnInt64(5)),
		Accounts: strings.Fields(st.ColumnText(6))}

	if e, err := mime.ParseEnvelope(engine.ColumnBytes(st, 7)); err == nil { // a released copy has none
		k.Subject = mailtrace.ShortLine(mime.DecodeHeader(e.Subject))
		if len(e.From) > 0 {
			k.Name = mailtrace.ShortLine(mime.DecodeHeader(e.From[0].Name))
		}
	}
	return k
}

// Carries implements [engine.Carrier].
func (b keepCopy) Carries() []engine.Record { return []engine.Record{b.Content} }
