package spam

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// A model is stored as pages of 4-byte slots, each a weight (int16, little endian) and two
// counters. Package trivet/spam interprets the numbers.
const (
	SpamSlots     = 1 << 18
	SpamSlotSize  = 4
	spamPageSlots = 1024
	spamPageSize  = spamPageSlots * SpamSlotSize
	// MaxSpamDelta is the size in bytes of the largest delta that one command applies to a model.
	MaxSpamDelta = 1 << 20
	// spamFold is the number of bytes of deltas that accumulate before they are merged into the
	// pages. A message touches every page, so merging each delta would rewrite the whole model.
	spamFold    = 256 << 10
	MaxSpamHead = 4096 // bytes
)

// SpamModel is the stored form of a model.
type SpamModel struct {
	Account int64
	Version int64 // grows with every change; 0 if untrained
	Ham     int64 // messages learned
	Spam    int64
	Head    []byte
	Slots   []byte // SpamSlots slots of SpamSlotSize bytes; nil if untrained
}

// SpamModelVersion returns the version of an account's model, or 0 if there is none.
func (s *Store) SpamModelVersion(ctx context.Context, account int64) (version int64, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row("SELECT version FROM spam_model WHERE account_id = ?",
			func(st *sqlite.Stmt) { version = st.ColumnInt64(0) }, account)
		return err
	})
	return version, engine.ReadError("read spam model", err)
}

// SpamGeneration returns a number that grows whenever a model may have changed.
func (s *Store) SpamGeneration() uint64 { return s.filter.Load() }

// SpamModel returns an account's model. Account 0 selects the server-wide model.
func (s *Store) SpamModel(ctx context.Context, account int64) (SpamModel, error) {
	m := SpamModel{Account: account}
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error { return m.read(c) })
	return m, engine.ReadError("read spam model", err)
}

func (m *SpamModel) read(c *engine.Conn) error {
	found, err := c.Row("SELECT version, ham, spam, head FROM spam_model WHERE account_id = ?",
		func(st *sqlite.Stmt) {
			m.Version, m.Ham, m.Spam, m.Head = st.ColumnInt64(0), st.ColumnInt64(1),
				st.ColumnInt64(2),
				engine.ColumnBytes(st, 3)
		}, m.Account)
	if err != nil || !found {
		return err
	}
	m.Slots = make([]byte, SpamSlots*SpamSlotSize)
	if err := readSpamPages(c, m.Account, m.Slots); err != nil {
		return err
	}
	return eachSpamDelta(c, m.Account, func(delta []byte) error {
		return addSpamDelta(m.Slots, delta, nil)
	})
}

func readSpamPages(c *engine.Conn, account int64, slots []byte) error {
	return c.Rows("SELECT page, data FROM spam_page WHERE account_id = ?",
		func(st *sqlite.Stmt) bool {
			if page := st.ColumnInt(0); page >= 0 && page < len(slots)/spamPageSize {
				copy(slots[page*spamPageSize:(page+1)*spamPageSize], engine.ColumnBytes(st, 1))
			}
			return true
		}, account)
}

// eachSpamDelta calls use, in order, for each delta not yet merged into the pages.
func eachSpamDelta(c *engine.Conn, account int64, use func([]byte) error) error {
	var failed error
	err := c.Rows("SELECT data FROM spam_delta WHERE account_id = ? ORDER BY n",
		func(st *sqlite.Stmt) bool {
			failed = use(engine.ColumnBytes(st, 0))
			return failed == nil
		}, account)
	return errors.Join(err, failed)
}

// SpamDelta encodes the difference between two versions of [SpamModel.Slots]. Each changed slot is
// written as its distance from the previous changed slot, followed by the differences of its three
// numbers. Missing slots count as zero.
func SpamDelta(before, after []byte) []byte {
	var delta []byte
	last := -1
	var zero [SpamSlotSize]byte
	for i := 0; i+SpamSlotSize <= len(after); i += SpamSlotSize {
		b, a := zero[:], after[i:i+SpamSlotSize]
		if len(before) > i {
			b = before[i : i+SpamSlotSize]
		}
		if string(a) == string(b) {
			continue
		}
		n := i / SpamSlotSize
		delta = binary.AppendUvarint(delta, uint64(n-last))
		last = n
		delta = binary.AppendVarint(delta,
			int64(int16(binary.LittleEndian.Uint16(a)))-int64(int16(binary.LittleEndian.Uint16(b))))
		delta = binary.AppendVarint(delta, int64(a[2])-int64(b[2]))
		delta = binary.AppendVarint(delta, int64(a[3])-int64(b[3]))
	}
	return delta
}

var errSpamDelta = errors.New("malformed change of a spam model")

// addSpamDelta applies a delta to slots, saturating at the limits of each number. If changed is not
// nil, it marks the modified pages there.
func addSpamDelta(slots, delta []byte, changed []bool) error {
	at := -1
	for len(delta) > 0 {
		gap, n := binary.Uvarint(delta)
		if n <= 0 || gap == 0 || gap > SpamSlots || at+int(gap) >= len(slots)/SpamSlotSize {
			return errSpamDelta
		}
		delta, at = delta[n:], at+int(gap)
		var add [3]int64
		for i := range add {
			v, n := binary.Varint(delta)
			if n <= 0 || v > 1<<17 || v < -1<<17 {
				return errSpamDelta
			}
			add[i], delta = v, delta[n:]
		}
		s := slots[at*SpamSlotSize : (at+1)*SpamSlotSize]
		weight := int64(int16(binary.LittleEndian.Uint16(s))) + add[0]
		binary.LittleEndian.PutUint16(s, uint16(int16(max(-1<<15, min(1<<15-1, weight)))))
		s[2] = uint8(max(0, min(255, int64(s[2])+add[1])))
		s[3] = uint8(max(0, min(255, int64(s[3])+add[2])))
		if changed != nil {
			changed[at/spamPageSlots] = true
		}
	}
	return nil
}

// modelChange is the update of one model in a training command.
type modelChange struct {
	Account int64  `cbor:"1,keyasint"`
	Ham     int64  `cbor:"2,keyasint"` // total after the change
	Spam    int64  `cbor:"3,keyasint"`
	Head    []byte `cbor:"4,keyasint"`
	Delta   []byte `cbor:"5,keyasint"`
}

// changeModel stores a model's delta, and merges the deltas into the pages once they exceed
// spamFold.
func changeModel(t *engine.Tx, c modelChange) error {
	if len(c.Delta) > MaxSpamDelta || len(c.Head) > MaxSpamHead {
		return engine.Fail(opTrain, engine.KindTooLarge, "")
	}
	if addSpamDelta(make([]byte, SpamSlots*SpamSlotSize), c.Delta, nil) != nil {
		return engine.Fail(opTrain, engine.KindInvalid, errSpamDelta.Error())
	}
	pending := int64(0)
	_, err := t.DB.Row(`INSERT INTO spam_model (account_id, version, ham, spam, head, pending)
		VALUES (?1, ?2, ?3, ?4, ?5, ?6)
		ON CONFLICT (account_id) DO UPDATE SET version = excluded.version, ham = excluded.ham,
		spam = excluded.spam, head = excluded.head,
		pending = pending + excluded.pending RETURNING pending`, func(st *sqlite.Stmt) {
		pending = st.ColumnInt64(0)
	},
		c.Account, int64(t.Index), c.Ham, c.Spam, c.Head, len(c.Delta))
	if err != nil {
		return err
	}
	if len(c.Delta) > 0 {
		_, err := t.DB.Exec("INSERT INTO spam_delta (account_id, n, data) VALUES (?, ?, ?)",
			c.Account, t.NewID(), c.Delta)
		if err != nil {
			return err
		}
	}
	if pending > spamFold {
		return foldModel(t, c.Account)
	}
	return nil
}

// foldModel merges a model's pending deltas into its pages.
func foldModel(t *engine.Tx, account int64) error {
	slots := make([]byte, SpamSlots*SpamSlotSize)
	changed := make([]bool, len(slots)/spamPageSize)
	if err := readSpamPages(t.DB, account, slots); err != nil {
		return err
	}
	if err := eachSpamDelta(t.DB, account,
		func(delta []byte) error { return addSpamDelta(slots, delta, changed) }); err != nil {
		return err
	}
	for page, is := range changed {
		if !is {
			continue
		}
		_, err := t.DB.Exec(
			"INSERT OR REPLACE INTO spam_page (account_id, page, data) VALUES (?, ?, ?)",
			account, page, slots[page*spamPageSize:(page+1)*spamPageSize])
		if err != nil {
			return err
		}
	}
	if _, err := t.DB.Exec("DELETE FROM spam_delta WHERE account_id = ?", account); err != nil {
		return err
	}
	_, err := t.DB.Exec("UPDATE spam_model SET pending = 0 WHERE account_id = ?", account)
	return err
}

// dropModel deletes an account's model, training history and queued lessons. Account 0 selects the
// server-wide model.
func dropModel(t *engine.Tx, account int64) error {
	if t.Level < filterLevel {
		return nil
	}
	return t.DeleteRows("account_id", account,
		"spam_lesson", "spam_learned", "spam_model", "spam_page", "spam_delta")
}

// ForgetSpamModel deletes an account's model and training. An empty address selects the server-wide
// model.
func (s *Store) ForgetSpamModel(ctx context.Context, address string) error {
	if address != "" {
		var err error
		if address, err = directory.Canonical(address); err != nil {
			return err
		}
	}
	return s.engine.Decide(ctx, kindForgetSpamModel, directory.Named{Name: address})
}

func applyForgetSpamModel(t *engine.Tx, b directory.Named) (any, error) {
	id := int64(0)
	if b.Name != "" {
		var err error
		if id, err = directory.AccountID(t, "reset the spam training", b.Name); err != nil {
			return nil, err
		}
	}
	return nil, dropModel(t, id)
}

// SpamStats holds the training statistics of an account or, if Address is empty, of the server-wide
// model.
type SpamStats struct {
	Address string `json:"address,omitempty"`
	Ham     int64  `json:"ham"`  // ham messages learned
	Spam    int64  `json:"spam"` // spam messages learned
	Waiting int64  `json:"waiting"`
	Octets  int64  `json:"octets"` // size of the model on disk, in bytes
	Head    []byte `json:"-"`
}

// SpamStats returns the statistics of the server-wide model, followed by those of all trained
// accounts, or only of address if it is not empty.
func (s *Store) SpamStats(ctx context.Context, address string) ([]SpamStats, error) {
	var out []SpamStats
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		if address != "" {
			known, err := c.Row("SELECT 1 FROM account WHERE address = ?", nil, address)
			if err == nil && !known {
				err = engine.Fail("read spam training statistics", engine.KindNotFound,
					fmt.Sprintf("there is no account %s", engine.Quote(address)))
			}
			if err != nil {
				return err
			}
		}
		return c.Rows(`SELECT coalesce(a.address, ''), coalesce(m.ham, 0), coalesce(m.spam, 0),
			(SELECT count(*) FROM spam_lesson l WHERE l.account_id = i.id),
			coalesce(m.pending, 0) + (SELECT coalesce(sum(length(data)), 0) FROM spam_page p
			WHERE p.account_id = i.id), coalesce(m.head, x'')
			FROM (SELECT 0 AS id UNION SELECT account_id FROM spam_model UNION SELECT account_id
			FROM spam_lesson UNION SELECT id FROM account WHERE address = ?1) i
			LEFT JOIN account a ON a.id = i.id LEFT JOIN spam_model m ON m.account_id = i.id
			WHERE i.id = 0 OR ?1 = '' OR a.address = ?1 ORDER BY i.id <> 0, a.address`,
			func(st *sqlite.Stmt) bool {
				out = append(out, SpamStats{st.ColumnText(0), st.ColumnInt64(1), st.ColumnInt64(2),
					st.ColumnInt64(3), st.ColumnInt64(4), engine.ColumnBytes(st, 5)})
				return true
			}, address)
	})
	return out, engine.ReadError("read spam training statistics", err)
}
