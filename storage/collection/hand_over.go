package collection

import (
	"cmp"
	"context"

	"trivet/storage/engine"
)

// HandOver describes a change of a collection's owner.
type HandOver struct {
	Guard      Guard             `cbor:"1,keyasint"` // nothing private may have been added since the caller looked
	To         int64             `cbor:"2,keyasint"`
	Slug       string            `cbor:"3,keyasint"`
	Properties map[string]string `cbor:"4,keyasint"` // all that the new owner is to have
}

// HandOver gives a collection with its objects and shares to another account. It deletes the earlier versions,
// which only the former owner could see.
func (s *Store) HandOver(ctx context.Context, h HandOver) error {
	return conflictIn(s.engine.Decide(ctx, kindHandOver, h))
}

func applyHandOver(t *engine.Tx, b HandOver) (any, error) {
	id := b.Guard.Collection
	err := cmp.Or(checkGuard(t, b.Guard), t.RefuseIf(errRetained(), held+" WHERE c.id = ?", id),
		expect(t, "SELECT 1 FROM account WHERE id = ? AND NOT service", b.To))
	if err != nil {
		return nil, err
	}

	if err := cmp.Or(touch(t, id), logAllCards(t, id, false), t.DeleteRows("collection_id", id, "collection_version")); err != nil {
		return nil, err
	}
	if err := t.ExecAll([]string{
		"DELETE FROM collection_share WHERE collection_id = ?1 AND grantee = ?2",
		"DELETE FROM collection_property WHERE collection_id = ?1 AND account_id IN (?2, (SELECT account_id FROM collection WHERE id = ?1))",
	}, id, b.To); err != nil {
		return nil, err
	}

	n, err := t.DB.Exec("UPDATE OR IGNORE collection SET account_id = ?, slug = ?, link = '' WHERE id = ?", b.To, b.Slug, id)
	if err != nil || n == 0 {
		return nil, cmp.Or(err, error(engine.Fail("create "+engine.Quote(b.Slug), engine.KindExists, "")))
	}
	return nil, cmp.Or(logAllCards(t, id, true), setProperties(t, id, b.To, b.Properties), checkCount(t, b.To), checkRoom(t, b.To))
}

func checkRoom(t *engine.Tx, account int64) error {
	usage, err := readUsage(t.DB, account)
	if err == nil && usage.Available < 0 {
		return engine.Fail("hand over a calendar or address book", engine.KindOverQuota, "the successor's account has no room for it; raise that account's quota")
	}
	return err
}
