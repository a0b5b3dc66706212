package directory

import (
	"cmp"
	"context"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

var kindSetAlias = engine.Declare(&commands, 840, applySetAlias).Since(12).Changing(Changed)

type setAlias struct {
	Address string   `cbor:"1,keyasint"`
	Targets []string `cbor:"2,keyasint"`
}

// SetAlias replaces the targets of an alias in one step, so that no mail for it is refused meanwhile.
func (s *Store) SetAlias(ctx context.Context, address string, targets []string) (Alias, error) {
	address, err := Canonical(address)
	if err != nil {
		return Alias{}, err
	}
	op := "set alias " + address
	if targets, err = newAliasTargets(op, targets); err != nil {
		return Alias{}, err
	}
	if err := s.engine.Decide(ctx, kindSetAlias, setAlias{address, targets}); err != nil {
		return Alias{}, err
	}
	a := Alias{Address: address, Targets: targets}
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row("SELECT created FROM alias WHERE address = ?", func(st *sqlite.Stmt) {
			a.Created = time.UnixMilli(st.ColumnInt64(0)).UTC()
		}, address)
		return err
	})
	return a, engine.ReadError(op, err)
}

// newAliasTargets validates targets and returns their stored form.
func newAliasTargets(op string, targets []string) ([]string, error) {
	if len(targets) == 0 || len(targets) > MaxAliasTargets {
		return nil, engine.Fail(op, engine.KindInvalid, "give 1 to 100 targets")
	}
	return newRecipients(targets)
}

func applySetAlias(t *engine.Tx, b setAlias) (any, error) {
	op := "set alias " + b.Address
	ids, err := t.DB.Integers("SELECT id FROM alias WHERE address = ?", b.Address)
	if err != nil || len(ids) == 0 {
		return nil, cmp.Or[error](err, engine.Fail(op, engine.KindNotFound, "see 'trivet alias list'"))
	}
	_, before, err := holderOf(t.DB, b.Address)
	if err := cmp.Or(err, notMasked(t, op, b.Address)); err != nil {
		return nil, err
	}
	if err := replaceTargets(t, op, ids[0], b); err != nil {
		return nil, err
	}
	// An alias that a rename left goes with its account only while that is its one target.
	if _, err := t.DB.Exec(`DELETE FROM former_address WHERE alias_id = ?1 AND EXISTS (
		SELECT 1 FROM alias_target t, account a
		WHERE t.alias_id = ?1 AND a.id = former_address.account_id AND t.target <> a.address)`, ids[0]); err != nil {
		return nil, err
	}
	_, after, err := holderOf(t.DB, b.Address)
	if err != nil || before == 0 || after == before {
		return nil, err
	}
	return nil, noteAddressVacated(t, b.Address, before)
}

func replaceTargets(t *engine.Tx, op string, alias int64, b setAlias) error {
	if err := touchTargets(t, alias); err != nil {
		return err
	}
	if _, err := t.DB.Exec("DELETE FROM alias_target WHERE alias_id = ?", alias); err != nil {
		return err
	}
	if err := addTargets(t, op, alias, "", b.Targets); err != nil {
		return err
	}
	return t.RefuseIf(engine.Fail(op, engine.KindInvalid, "a target leads back to this alias; leave it out"),
		`WITH RECURSIVE reached (address) AS (
			SELECT target FROM alias_target WHERE alias_id = ?1
			UNION SELECT target FROM reached JOIN alias USING (address) JOIN alias_target ON alias_id = alias.id)
		SELECT 1 FROM reached WHERE address = ?2`, alias, b.Address)
}
