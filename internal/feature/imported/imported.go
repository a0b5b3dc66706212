// Package imported is the replicated record of what each account has imported or fetched. With it, a repeated import
// on any node adds no message twice, brings back no deleted one, and undoes no edit of an event or a card.
//
// The record holds only digests. It is written after the items are stored, so an interruption can leave an item
// unrecorded, but never a record without its item.
package imported

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// recordLevel brings the record of imported mail, events and cards.
const recordLevel = 21

// Limits of the record. It does not count towards the quota, but any IMAP client of the account can extend it.
const (
	MaxBatch     = 500        // items of one call
	maxItems     = 10_000_000 // of an account
	quotaPerItem = 256        // bytes of its quota allow an account one item
	freeItems    = 100_000    // are allowed with any quota
)

// Digest identifies an item.
type Digest [16]byte

// Sum returns the digest of some bytes.
func Sum(data []byte) Digest {
	sum := sha256.Sum256(data)
	return Digest(sum[:])
}

// Item says that an account has imported so many copies of something.
type Item struct {
	Digest Digest `cbor:"1,keyasint"`
	Copies int    `cbor:"2,keyasint"`
}

// Question asks about an item. Hash is the SHA-256 of a message as it would be stored, and zero for anything else.
type Question struct {
	Digest Digest
	Hash   [sha256.Size]byte
}

// Answer counts the copies of an item.
type Answer struct {
	Recorded int // that were imported, whatever has become of them
	Present  int // in the account's mailboxes now, however they came
}

// Store reads and extends the record.
type Store struct{ engine *engine.Engine }

// New registers this part of the state.
func New(e *engine.Engine) *Store {
	e.Register(engine.Part{Schema: schema, Tables: tables, Commands: commands})
	return &Store{e}
}

var schema = []engine.Step{{Version: 58, Piece: 1480, SQL: []string{
	`CREATE TABLE imported_item (account_id INTEGER NOT NULL, digest BLOB NOT NULL, copies INTEGER NOT NULL,
	PRIMARY KEY (account_id, digest)) STRICT, WITHOUT ROWID`,
	`CREATE TABLE imported_count (account_id INTEGER PRIMARY KEY, items INTEGER NOT NULL) STRICT`,
}}}

var tables = []engine.Table{
	{Rank: 1480, Name: "imported_item", Key: "account_id, digest", OfAccount: true, Bulk: true,
		Export: "SELECT hex(digest) AS digest, copies FROM imported_item WHERE account_id = ?"},
	{Rank: 1481, Name: "imported_count", Key: "account_id", OfAccount: true},
}

var (
	commands   engine.Commands
	kindRecord = engine.Declare(&commands, 1480, applyRecord).Since(recordLevel)
)

type record struct {
	Account int64  `cbor:"1,keyasint"`
	Items   []Item `cbor:"2,keyasint"`
}

// Records reports whether all nodes are new enough for [Store.Record].
func (s *Store) Records() bool { return s.engine.Level() >= recordLevel }

// Record adds items. A number of copies never falls.
func (s *Store) Record(ctx context.Context, account int64, items []Item) error {
	return s.engine.Decide(ctx, kindRecord, record{account, items})
}

func applyRecord(t *engine.Tx, b record) (any, error) {
	const op = "record the import"
	added := 0
	for _, item := range b.Items {
		n, err := t.DB.Exec("INSERT OR IGNORE INTO imported_item VALUES (?, ?, ?)", b.Account, item.Digest[:], item.Copies)
		if err == nil && n == 0 {
			_, err = t.DB.Exec("UPDATE imported_item SET copies = max(copies, ?) WHERE account_id = ? AND digest = ?",
				item.Copies, b.Account, item.Digest[:])
		}
		if err != nil {
			return nil, err
		}
		added += int(n)
	}

	if err := t.ExecOr(engine.Fail(op, engine.KindNotFound, "the account has been removed"),
		`INSERT INTO imported_count SELECT id, ?2 FROM account WHERE id = ?1
		ON CONFLICT DO UPDATE SET items = items + ?2`, b.Account, added); err != nil || added == 0 {
		return nil, err
	}
	return nil, t.RefuseIf(engine.Fail(op, engine.KindTooLarge, "the account's record of imports is full"),
		`SELECT 1 FROM imported_count JOIN account a ON a.id = account_id WHERE account_id = ?1
		AND (items > ?2 OR a.quota_bytes > 0 AND items > max(?3, a.quota_bytes / ?4))`, b.Account, maxItems, freeItems, quotaPerItem)
}

// Ask returns an answer for each question.
func (s *Store) Ask(ctx context.Context, account int64, questions []Question) ([]Answer, error) {
	answers := make([]Answer, len(questions))
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		present, err := countPresent(c, account, questions)
		if err != nil {
			return err
		}

		for i, q := range questions {
			answers[i].Present = present[q.Hash]
			_, err := c.Row("SELECT copies FROM imported_item WHERE account_id = ? AND digest = ?",
				func(st *sqlite.Stmt) { answers[i].Recorded = st.ColumnInt(0) }, account, q.Digest[:])
			if err != nil {
				return err
			}
		}
		return nil
	})
	return answers, engine.ReadError("read the record of imports", err)
}

// countPresent counts an account's messages by hash. No index leads from a message to its mailboxes, so those are
// read once, and only if some account has one of the messages.
func countPresent(c *engine.Conn, account int64, questions []Question) (map[[sha256.Size]byte]int, error) {
	var hashes []string
	for _, q := range questions {
		stored, err := c.Row("SELECT 1 FROM message WHERE hash = ?", nil, q.Hash[:])
		if err != nil {
			return nil, err
		}
		if stored {
			hashes = append(hashes, hex.EncodeToString(q.Hash[:]))
		}
	}
	if hashes == nil {
		return nil, nil
	}

	list, err := json.Marshal(hashes)
	if err != nil {
		return nil, err
	}

	present := map[[sha256.Size]byte]int{}
	err = c.Rows(`SELECT (SELECT hash FROM message WHERE id = i.message_id) FROM mailbox b
		CROSS JOIN mailbox_message i ON i.mailbox_id = b.id WHERE b.account_id = ?
		AND +i.message_id IN (SELECT id FROM message WHERE hash IN (SELECT unhex(value) FROM json_each(?)))`,
		func(st *sqlite.Stmt) bool {
			present[[sha256.Size]byte(engine.ColumnBytes(st, 0))]++
			return true
		}, account, string(list))
	return present, err
}
