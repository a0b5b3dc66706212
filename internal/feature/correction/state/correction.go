package state

import (
	"context"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/storage/engine"
)

const (
	// MaxCorrections is the number of rows per account. Beyond it the oldest are deleted, and those
	// that the user made expressly last.
	MaxCorrections = 20_000
	addBatch       = 500 // rows per command
)

// Cause says what the user did.
type Cause string

// The causes. Only Junk blocks a sender.
const (
	Junk     Cause = "junk"
	NotJunk  Cause = "not-junk"
	Replied  Cause = "reply"
	Imported Cause = "import"
)

// Kind is a kind of evidence of where a message comes from.
type Kind string

// The kinds, the strongest first.
const (
	Author   Kind = "author"   // the From domain, proven by DMARC or its own signature
	Signer   Kind = "signer"   // the domain of a valid DKIM signature
	Envelope Kind = "envelope" // the domain of the reverse path, if SPF passes
	Network  Kind = "network"  // the client's network
)

// Origin is one piece of evidence of where a message comes from.
type Origin struct {
	Kind Kind   `json:"kind" cbor:"1,keyasint"`
	Name string `json:"name" cbor:"2,keyasint"`
}

// Correction decides an account's mail from one address and origin.
type Correction struct {
	Address string `cbor:"1,keyasint"` // in lower case, without a subaddress
	Origin  Origin `cbor:"2,keyasint"`
	Cause   Cause  `cbor:"3,keyasint"`
	At      int64  `cbor:"4,keyasint"` // Unix milliseconds
}

// Sender holds what an account has done about one address.
type Sender struct {
	Corrections []Correction
	Marks       []Mark // unsettled marks on messages that may be from it, oldest first
	Undone      bool
}

type senderKey struct {
	Account int64  `cbor:"1,keyasint"`
	Address string `cbor:"2,keyasint"`
}

// undone is the cause of a row that only keeps imports from adding the correction again.
const undone Cause = "undone"

// senderMarks bounds the unsettled marks that one delivery reads.
const senderMarks = 32

const selectCorrections = "SELECT address, kind, name, cause, at FROM spam_correction WHERE account_id = ? "

func scanCorrection(st *sqlite.Stmt) Correction {
	return Correction{st.ColumnText(0), Origin{Kind(st.ColumnText(1)), st.ColumnText(2)},
		Cause(st.ColumnText(3)), st.ColumnInt64(4)}
}

// Sender returns an account's corrections and marks for an address. The caller must not modify them.
func (s *Store) Sender(ctx context.Context, account int64, address string) (Sender, error) {
	generation := s.generation.Load()
	if corrected, err := s.hasCorrected(ctx, generation, account); err != nil || !corrected {
		return Sender{}, err
	}
	key := senderKey{account, address}
	return memo.Get(&s.senders, generation, key, func() (found Sender, err error) {
		err = s.engine.Read(ctx, func(c *engine.Conn) error {
			found, err = readSender(c, key)
			return err
		})
		return found, engine.ReadError("read spam corrections", err)
	})
}

// hasCorrected reports whether an account has any correction or mark. For one that has none, a
// delivery from a new sender needs no read.
func (s *Store) hasCorrected(ctx context.Context, generation uint64, account int64) (bool, error) {
	return memo.Get(&s.corrected, generation, account, func() (found bool, err error) {
		err = s.engine.Read(ctx, func(c *engine.Conn) error {
			found, err = c.Row(`SELECT 1 WHERE EXISTS (SELECT 1 FROM spam_mark WHERE account_id = ?1)
				OR EXISTS (SELECT 1 FROM spam_correction WHERE account_id = ?1)`, nil, account)
			return err
		})
		return found, engine.ReadError("read spam corrections", err)
	})
}

// readSender reads the marks first, so that one that is settled meanwhile is not missed.
func readSender(c *engine.Conn, key senderKey) (Sender, error) {
	local, domain, _ := strings.Cut(key.Address, "@")
	marks, err := engine.ScanAll(c, selectMarks+`AND (SELECT instr(e, ?) AND instr(e, ?)
		FROM (SELECT lower(CAST(envelope AS TEXT)) AS e FROM message g WHERE g.id = spam_mark.message))
		ORDER BY entry DESC, message DESC LIMIT ?`, scanMark, key.Account, local, domain, senderMarks)
	if err != nil {
		return Sender{}, err
	}
	slices.Reverse(marks)
	rows, err := engine.ScanAll(c, selectCorrections+"AND address = ?", scanCorrection, key.Account, key.Address)
	valid := slices.DeleteFunc(rows, func(c Correction) bool { return c.Cause == undone })
	return Sender{valid, marks, len(valid) < len(rows)}, err
}

// List returns an account's corrections, newest first.
func (s *Store) List(ctx context.Context, account int64) ([]Correction, error) {
	return engine.List(ctx, s.engine, selectCorrections+"AND cause <> ? ORDER BY at DESC, address, kind, name",
		scanCorrection, account, undone)
}

type addCorrections struct {
	Account     int64        `cbor:"1,keyasint"`
	Corrections []Correction `cbor:"2,keyasint"`
}

// Add stores the corrections that do not replace another.
func (s *Store) Add(ctx context.Context, account int64, all []Correction) error {
	for batch := range slices.Chunk(all, addBatch) {
		if err := s.engine.Decide(ctx, kindAdd, addCorrections{account, batch}); err != nil {
			return err
		}
	}
	return nil
}

func applyAdd(t *engine.Tx, b addCorrections) (any, error) {
	if err := insert(t, "IGNORE", b.Account, b.Corrections); err != nil {
		return nil, err
	}
	return nil, prune(t, b.Account)
}

const intoCorrections = `INTO spam_correction (account_id, address, kind, name, cause, at)
	SELECT id, ?, ?, ?, ?, ? FROM account WHERE id = ?`

// replace stores corrections, and remembers those that they replace. The corrections of one move have
// the same cause and time, and do not replace each other.
func replace(t *engine.Tx, account int64, all []Correction) error {
	if t.Level < RuleLevel {
		return insert(t, "REPLACE", account, all)
	}

	for _, c := range all {
		_, err := t.DB.Exec("INSERT "+intoCorrections+` ON CONFLICT DO UPDATE
			SET former_cause = cause, former_at = at, cause = excluded.cause, at = excluded.at
			WHERE (cause, at) <> (excluded.cause, excluded.at)`,
			c.Address, c.Origin.Kind, c.Origin.Name, c.Cause, c.At, account)
		if err != nil {
			return err
		}
	}
	return nil
}

// Replaced returns the correction that c has replaced: one or none.
func (s *Store) Replaced(ctx context.Context, account int64, c Correction) ([]Correction, error) {
	return engine.List(ctx, s.engine, `SELECT address, kind, name, former_cause, former_at FROM spam_correction
		WHERE account_id = ? AND address = ? AND kind = ? AND name = ? AND former_cause <> ''`,
		scanCorrection, account, c.Address, c.Origin.Kind, c.Origin.Name)
}

func insert(t *engine.Tx, onConflict string, account int64, all []Correction) error {
	for _, c := range all {
		_, err := t.DB.Exec("INSERT OR "+onConflict+" "+intoCorrections,
			c.Address, c.Origin.Kind, c.Origin.Name, c.Cause, c.At, account)
		if err != nil {
			return err
		}
	}
	return nil
}

func prune(t *engine.Tx, account int64) error {
	count, err := t.DB.Integers("SELECT count(*) FROM spam_correction WHERE account_id = ?", account)
	if err != nil || count[0] <= MaxCorrections {
		return err
	}
	_, err = t.DB.Exec(`DELETE FROM spam_correction WHERE account_id = ?1 AND (address, kind, name) IN
		(SELECT address, kind, name FROM spam_correction WHERE account_id = ?1
		ORDER BY cause IN (?2, ?3), at, address, kind, name LIMIT ?4)`,
		account, Junk, NotJunk, count[0]-MaxCorrections)
	return err
}

type undoCorrections struct {
	Sender senderKey `cbor:"1,keyasint"`
	Cause  Cause     `cbor:"2,keyasint,omitempty"`
}

// Undo ends an account's corrections for an address: those with a cause, or all if cause is empty. It
// fails with KindNotFound if there is none.
func (s *Store) Undo(ctx context.Context, account int64, address string, cause Cause) error {
	return s.engine.Decide(ctx, kindUndo, undoCorrections{senderKey{account, address}, cause})
}

func applyUndo(t *engine.Tx, b undoCorrections) (any, error) {
	missing := engine.Fail("remove the correction for "+engine.Quote(b.Sender.Address), engine.KindNotFound,
		"see 'trivet spam correction list'")
	err := t.ExecOr(missing, `DELETE FROM spam_correction WHERE account_id = ? AND address = ?
		AND cause <> ? AND ? IN ('', cause)`, b.Sender.Account, b.Sender.Address, undone, b.Cause)
	if err != nil {
		return nil, err
	}
	return nil, insert(t, "REPLACE", b.Sender.Account, []Correction{{Address: b.Sender.Address, Cause: undone, At: t.At}})
}
