package sql

import (
	"context"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// setOwnerLevel is the feature level from which a database can change its owner.
const setOwnerLevel = 15

var kindSetDatabaseOwner = engine.Declare(&commands, 1001, applySetDatabaseOwner).
	Since(setOwnerLevel).Changing(catalogueChanged)

type setDatabaseOwner struct {
	Name  string `cbor:"1,keyasint"`
	Owner string `cbor:"2,keyasint"`
}

// SetDatabaseOwner gives a database to another account. The former owner keeps only what it was granted.
func (s *Store) SetDatabaseOwner(ctx context.Context, name, owner string) error {
	return directory.DecideFor(ctx, s.engine, kindSetDatabaseOwner, owner, func(address string) any {
		return setDatabaseOwner{name, address}
	})
}

func applySetDatabaseOwner(t *engine.Tx, b setDatabaseOwner) (any, error) {
	op := "change the owner of database " + engine.Quote(b.Name)
	id, err := liveDatabase(t, op, b.Name)
	if err != nil {
		return nil, err
	}
	owner, err := liveAccount(t, op, b.Owner)
	if err != nil {
		return nil, err
	}

	err = t.RefuseIf(engine.Fail(op, engine.KindDenied, "its owner is under a legal hold; release the hold first"),
		"SELECT 1 FROM database JOIN legal_hold ON account_id = owner_id WHERE id = ? AND owner_id <> ?", id, owner)
	if err != nil {
		return nil, err
	}
	err = t.RefuseIf(engine.Fail(op, engine.KindInvalid, "it belongs to the owners of a site; see 'trivet site grant'"),
		"SELECT 1 FROM site_environment WHERE database_id = ?", id)
	if err != nil {
		return nil, err
	}

	_, err = t.DB.Exec("UPDATE database SET owner_id = ? WHERE id = ?", owner, id)
	return nil, err
}
