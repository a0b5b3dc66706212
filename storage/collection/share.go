package collection

import (
	"cmp"
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/opening"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Access is an account's level of access to a collection. Each level includes the lower ones.
type Access uint8

// The levels of access. Their numbers are stored.
const (
	None   Access = iota
	Read          // read; only the times of private events
	Write         // change objects that are not private
	Manage        // share it with others
	Own
)

func (a Access) String() string { return [...]string{"none", "read", "write", "manage", "own"}[a] }

// Share gives access to an account, to the members of a group, or to all accounts of a domain.
type Share struct {
	Grantee string // an address or a domain
	Access  Access
}

// Shares lists a collection's shares.
func (s *Store) Shares(ctx context.Context, id int64) ([]Share, error) {
	return readAll(ctx, s, func(st *sqlite.Stmt) Share {
		return Share{st.ColumnText(0), Access(st.ColumnInt(1))}
	}, `SELECT coalesce(a.address, d.name, g.address), s.access FROM collection_share s
		LEFT JOIN account a ON a.id = s.grantee LEFT JOIN domain d ON d.id = s.grantee
		LEFT JOIN mail_group g ON g.id = s.grantee WHERE s.collection_id = ? ORDER BY 1`, id)
}

type share struct {
	ID      int64  `cbor:"1,keyasint"`
	Grantee string `cbor:"2,keyasint"`
	Access  Access `cbor:"3,keyasint"`
}

// SetShare grants or revokes access to a collection. The grantee must be in canonical form. Less than [Write] also
// ends the access of one of [Store.Delegates].
func (s *Store) SetShare(ctx context.Context, id int64, to Share) error {
	return s.engine.Decide(ctx, kindShare, share{id, to.Grantee, to.Access})
}

func applyShare(t *engine.Tx, b share) (any, error) {
	n, err := t.DB.Exec(`INSERT OR REPLACE INTO collection_share SELECT c.id, g.id, ?3
		FROM collection c, (SELECT id FROM account WHERE address = ?2
			UNION ALL SELECT id FROM domain WHERE name = ?2
			UNION ALL SELECT id FROM mail_group WHERE address = ?2 AND ?4) g
		WHERE c.id = ?1 AND g.id <> c.account_id`, b.ID, b.Grantee, min(b.Access, Manage), t.Level >= teamLevel)
	if err != nil || n == 0 {
		return nil, cmp.Or(err, error(engine.Fail("share with "+engine.Quote(b.Grantee),
			engine.KindNotFound, "name another account, a group or a domain of this server")))
	}
	if b.Access < Write && t.Level >= opening.Level {
		if err := closeForDelegate(t, b.ID, b.Grantee); err != nil {
			return nil, err
		}
	}

	const shares = " FROM collection_share WHERE collection_id = ?"
	if _, err := t.DB.Exec("DELETE"+shares+" AND access = 0", b.ID); err != nil {
		return nil, err
	}
	return nil, cmp.Or(touch(t, b.ID), atMost(t, MaxShares, "shares", "SELECT count(*)"+shares, b.ID))
}

// groupMentions finds the shares with groups. They are cleared once their group is gone.
var groupMentions = engine.Mentions{
	Find: engine.SQLMentions(`SELECT g.address, 'share of a calendar or address book of ' || a.address
		FROM mail_group g JOIN collection_share s ON s.grantee = g.id JOIN collection c ON c.id = s.collection_id
		JOIN account a ON a.id = c.account_id WHERE instr(g.address, ?)`, "").Find,
	Clear: func(t *engine.Tx, _ string) error {
		_, err := t.DB.Exec(`DELETE FROM collection_share WHERE grantee NOT IN
			(SELECT id FROM account UNION ALL SELECT id FROM domain UNION ALL SELECT id FROM mail_group)`)
		return err
	},
}

func removeDomain(t *engine.Tx, d directory.DomainRemoved) error {
	_, err := t.DB.Exec(`DELETE FROM collection_share
		WHERE grantee = (SELECT id FROM domain WHERE name = ?)`, d.Name)
	return err
}

// Conceals reports whether the reading account may see only the times of an object.
func (c Collection) Conceals(o Object) bool { return o.Private && c.Access != Own }
