package directory

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/internal/mail/route"
	"trivet/storage/engine"
)

// A masked address is an alias with a random name that an account owns. While it is off, it has no target.
// A hash of its local part stays for ever, and keeps that name closed in all hosted domains.

const (
	// maskLevel is the feature level from which accounts can have masked addresses.
	maskLevel   = 18
	maskLength  = 12 // of the local part, which has 60 random bits
	maxMaskNote = 400
)

var (
	kindAddMask = engine.Declare(&commands, 1121, applyAddMask).Since(maskLevel).Changing(Changed)
	kindSetMask = engine.Declare(&commands, 1122, applySetMask).Since(maskLevel).Changing(Changed)
)

// Masks stores masked addresses.
type Masks struct{ engine *engine.Engine }

// NewMasks returns the Masks of a directory.
func NewMasks(s *Store) Masks { return Masks{s.engine} }

// Mask is a masked address.
type Mask struct {
	Address string    `json:"address"`
	Owner   string    `json:"owner"`
	Note    string    `json:"note"`
	Off     bool      `json:"off"`
	Created time.Time `json:"created"`
	Used    time.Time `json:"used,omitzero"` // when it last took a message
}

// List returns the masked addresses of an account, or of all if that is 0, the newest first.
func (s Masks) List(ctx context.Context, account int64) ([]Mask, error) {
	if account == 0 {
		return s.where(ctx, "true")
	}
	return s.where(ctx, "m.account_id = ?", account)
}

// Get returns one masked address.
func (s Masks) Get(ctx context.Context, address string) (Mask, error) {
	found, err := s.where(ctx, "l.address = ?", address)
	if len(found) == 0 {
		return Mask{}, cmp.Or(err, errNoMask(address))
	}
	return found[0], err
}

func errNoMask(address string) error {
	return engine.Fail("find the masked address "+engine.Quote(address), engine.KindNotFound, "see 'trivet mask list'")
}

func (s Masks) where(ctx context.Context, condition string, args ...any) ([]Mask, error) {
	return engine.List(ctx, s.engine, `SELECT l.address, a.address, m.note,
		NOT EXISTS (SELECT 1 FROM alias_target WHERE alias_id = l.id), l.created, m.used
		FROM mask m JOIN alias l ON l.id = m.alias_id JOIN account a ON a.id = m.account_id
		WHERE `+condition+" ORDER BY l.id DESC", func(st *sqlite.Stmt) Mask {
		return Mask{st.ColumnText(0), st.ColumnText(1), st.ColumnText(2), st.ColumnBool(3),
			engine.Millis(st.ColumnInt64(4)), engine.TimeOrZero(st.ColumnInt64(5))}
	}, args...)
}

type addMask struct {
	Account  int64  `cbor:"1,keyasint"`
	Address  string `cbor:"2,keyasint"`
	Note     string `cbor:"3,keyasint"`
	Limit    int    `cbor:"4,keyasint"`
	Restored bool   `cbor:"5,keyasint,omitempty"`
}

// Add makes a masked address in an account's domain, unless the account has limit of them.
func (s Masks) Add(ctx context.Context, a Account, note string, limit int) (Mask, error) {
	if err := checkMaskNote(&note); err != nil {
		return Mask{}, err
	}

	address := strings.ToLower(rand.Text()[:maskLength]) + "@" + DomainOf(a.Address)
	if err := s.engine.Decide(ctx, kindAddMask, addMask{Account: a.ID, Address: address, Note: note, Limit: limit}); err != nil {
		return Mask{}, err
	}
	return s.Get(ctx, address)
}

// Restore returns a masked address from a backup to its owner, switched off. It fails with KindExists if
// the address has not been removed.
func (s Masks) Restore(ctx context.Context, account int64, address, note string) error {
	return s.engine.Decide(ctx, kindAddMask, addMask{Account: account, Address: address, Note: note, Restored: true})
}

func checkMaskNote(note *string) error {
	if note != nil && (len(*note) > maxMaskNote || !printable.IsLine(*note)) {
		return engine.Fail("save the note", engine.KindInvalid, fmt.Sprintf("write at most %d bytes, on one line", maxMaskNote))
	}
	return nil
}

func applyAddMask(t *engine.Tx, b addMask) (any, error) {
	const op = "make a masked address"
	domain, err := DomainID(t, op, DomainOf(b.Address))
	if err := cmp.Or(err, b.check(t, op)); err != nil {
		return nil, err
	}

	id := t.NewID()
	err = t.ExecAll([]string{
		"INSERT INTO alias (id, address, domain_id, created) VALUES (?1, ?2, ?3, ?4)",
		"INSERT INTO mask VALUES (?1, ?5, ?6, 0)",
		"INSERT OR REPLACE INTO mask_name VALUES (?7, ?1)",
	}, id, b.Address, domain, t.At, b.Account, b.Note, maskHash(b.Address))
	if err != nil {
		return nil, err
	}
	return nil, switchMask(t, id, b.Restored)
}

func (b addMask) check(t *engine.Tx, op string) error {
	owner := t.RefuseIf(engine.Fail(op, engine.KindInvalid, "choose a person's account"),
		"SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM account WHERE id = ? AND NOT service)", b.Account)
	if b.Restored {
		return cmp.Or(owner, addressUnused(t, op, b.Address), t.RefuseIf(engine.Fail(op, engine.KindExists, "it is in use"),
			"SELECT 1 FROM mask_name JOIN mask ON alias_id = alias WHERE hash = ?", maskHash(b.Address)))
	}

	full := engine.Fail(op, engine.KindTooLarge, fmt.Sprintf("an account may have %d; remove one, or raise the policy masked-addresses", b.Limit))
	return cmp.Or(owner, addressFree(t, op, b.Address),
		t.RefuseIf(full, "SELECT 1 WHERE (SELECT count(*) FROM mask WHERE account_id = ?) >= ?", b.Account, b.Limit))
}

type setMask struct {
	Address string  `cbor:"1,keyasint"`
	Note    *string `cbor:"2,keyasint"`
	Off     *bool   `cbor:"3,keyasint"`
}

// Set changes what is not nil. [Store.RemoveAlias] removes a masked address.
func (s Masks) Set(ctx context.Context, address string, note *string, off *bool) error {
	if err := checkMaskNote(note); err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindSetMask, setMask{address, note, off})
}

func applySetMask(t *engine.Tx, b setMask) (any, error) {
	ids, err := t.DB.Integers("SELECT id FROM alias JOIN mask ON alias_id = id WHERE address = ?", b.Address)
	if len(ids) == 0 {
		return nil, cmp.Or(err, errNoMask(b.Address))
	}

	_, err = t.DB.Exec("UPDATE mask SET note = ifnull(?, note) WHERE alias_id = ?", orNull(b.Note), ids[0])
	if err != nil || b.Off == nil {
		return nil, err
	}
	return nil, switchMask(t, ids[0], *b.Off)
}

func switchMask(t *engine.Tx, alias int64, off bool) error {
	_, err := t.DB.Exec(`INSERT OR IGNORE INTO alias_target SELECT alias_id, address
		FROM mask JOIN account ON id = account_id WHERE alias_id = ?`, alias)
	if err := cmp.Or(err, touchTargets(t, alias)); err != nil || !off {
		return err
	}
	return t.DeleteRows("alias_id", alias, "alias_target")
}

// maskHash returns the key of an address in mask_name, or nil if it cannot be a masked one.
func maskHash(address string) []byte {
	if strings.LastIndexByte(address, '@') != maskLength {
		return nil
	}
	return nameHash(address[:maskLength])
}

// maskState reports whether an address has the name of a masked one, and whether that is off or removed.
func maskState(c *engine.Conn, address string) (masked, closed bool, err error) {
	if hash := maskHash(address); hash != nil {
		masked, err = c.Row(`SELECT NOT EXISTS (SELECT 1 FROM alias_target WHERE alias_id = alias)
			FROM mask_name, domain WHERE hash = ? AND name = ?`,
			func(st *sqlite.Stmt) { closed = st.ColumnBool(0) }, hash, DomainOf(address))
	}
	return masked, closed, err
}

// notMasked refuses to give the name of a masked address another meaning.
func notMasked(t *engine.Tx, op, address string) error {
	masked, _, err := maskState(t.DB, address)
	if masked {
		return engine.Fail(op, engine.KindExists, "it is or was a user's masked address, and leads to nobody else; choose another")
	}
	return err
}

// closedMask marks the step of a masked address. One that is closed counts as found, so that neither a
// catch-all nor a server that shares the domain gets its mail.
func (r *resolver) closedMask(v visit) (closed bool, err error) {
	r.out.Route[v.step].Masked, closed, err = maskState(r.c, v.address)
	return closed, err
}

func noteMaskUsed(t *engine.Tx, e route.Taken) (err error) {
	for _, step := range e.Route {
		if err == nil && step.List && maskHash(step.Address) != nil {
			_, err = t.DB.Exec("UPDATE mask SET used = ? WHERE alias_id = (SELECT id FROM alias WHERE address = ?)", t.At, step.Address)
		}
	}
	return err
}
