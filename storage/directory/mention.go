package directory

import (
	"context"
	"crypto/sha256"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// An address can get another holder, who must inherit nothing. Most rights are stored by account
// id. A table that stores addresses declares [engine.Table.Mentions], and the removal of an account
// or a group clears them. History that cannot be rewritten is cut off by [People.HeldSince].

// vacateLevel is the feature level from which removals clear mentions and are remembered.
const vacateLevel = 8

var (
	memberMentions = engine.SQLMentions(`SELECT m.address, 'member of the group ' || g.address
		FROM mail_group_member m JOIN mail_group g ON g.id = m.group_id WHERE instr(m.address, ?)`,
		"DELETE FROM mail_group_member WHERE address = ?")
	senderMentions = engine.SQLMentions(`SELECT s.address, 'sender to the group ' || g.address
		FROM mail_group_sender s JOIN mail_group g ON g.id = s.group_id WHERE instr(s.address, ?)`,
		"DELETE FROM mail_group_sender WHERE address = ?")
	ownerMentions = engine.SQLMentions(`SELECT owner, 'owner of the group ' || address
		FROM mail_group WHERE instr(owner, ?1) AND owner <> address`,
		`UPDATE mail_group SET owner = 'postmaster@' || (SELECT name FROM domain d
		WHERE d.id = domain_id) WHERE owner = ?`)
	catchAllMentions = engine.SQLMentions(`SELECT p.catch_all, 'catch-all of ' || d.name
		FROM domain_policy p JOIN domain d ON d.id = p.domain_id WHERE instr(p.catch_all, ?)`,
		"UPDATE domain_policy SET catch_all = '' WHERE catch_all = ?")
	targetMentions = engine.SQLMentions(`SELECT t.target, 'target of the alias ' || a.address
		FROM alias_target t JOIN alias a ON a.id = t.alias_id
		WHERE instr(t.target, ?1) AND substr(a.address, -length(?1) - 1) <> '@' || ?1
		AND a.id NOT IN (SELECT alias_id FROM former_address UNION ALL SELECT alias_id FROM mask)`, "")
	forwardMentions = engine.Mentions{Find: findForwards,
		Clear: func(t *engine.Tx, address string) error {
			return Renamed{From: address}.rewriteForwards(t)
		}}
)

func findForwards(c *engine.Conn, text string) (found []engine.Mention, err error) {
	err = c.Rows(`SELECT f.targets, a.address FROM forward f JOIN account a ON a.id = f.account_id
		WHERE instr(f.targets, ?)`, func(st *sqlite.Stmt) bool {
		for target := range strings.FieldsSeq(st.ColumnText(0)) {
			found = append(found,
				engine.Mention{Name: target, Place: "forward of " + st.ColumnText(1)})
		}
		return true
	}, text)
	return found, err
}

// Mentions lists the places that name an account, an alias, a group, or anything in a domain. For
// an address that includes its former addresses, subaddresses and alias domains.
func (s *People) Mentions(ctx context.Context, name string) (all []engine.Mention, err error) {
	if name, err = canonicalName(name); err != nil {
		return nil, err
	}
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		// An alias is changed by removing and adding it, and a domain may live on elsewhere.
		clears, err := c.Row(`SELECT 1 FROM account WHERE address = ?1
			UNION ALL SELECT 1 FROM mail_group WHERE address = ?1`, nil, name)
		if err != nil {
			return err
		}
		return eachMention(c, s.engine.Tables(), name, func(in engine.Mentions, m engine.Mention) {
			m.Cleared = clears && in.Clear != nil
			all = append(all, m)
		})
	})
	return all, engine.ReadError("find references to "+name, err)
}

// eachMention calls found for the mentions that [People.Mentions] describes.
func eachMention(
	c *engine.Conn, tables []engine.Table, name string, found func(engine.Mentions, engine.Mention),
) error {
	names, err := withFormerAddresses(c, name)
	for _, name := range names {
		for _, table := range tables {
			if table.Mentions.Find != nil && err == nil {
				err = eachMentionIn(c, table.Mentions, name, found)
			}
		}
	}
	return err
}

func eachMentionIn(
	c *engine.Conn, in engine.Mentions, name string, found func(engine.Mentions, engine.Mention),
) error {
	text, _, isAddress := strings.Cut(name, "@")
	candidates, err := in.Find(c, text)
	if err != nil {
		return err
	}
	for _, m := range candidates {
		meant := DomainOf(m.Name)
		if isAddress {
			if meant, _, err = holderOf(c, m.Name); err != nil {
				return err
			}
		}
		if meant == name {
			found(in, m)
		}
	}
	return nil
}

func withFormerAddresses(c *engine.Conn, name string) ([]string, error) {
	former, err := c.Texts(`SELECT l.address FROM account a
		JOIN former_address f ON f.account_id = a.id JOIN alias l ON l.id = f.alias_id
		WHERE a.address = ? ORDER BY l.address`, name)
	return slices.Insert(former, 0, name), err
}

// clearMentions runs remove, which removes an account or a group, and clears what named it.
func clearMentions(t *engine.Tx, address string, remove func() error) error {
	if t.Level < vacateLevel {
		return remove()
	}
	steps := []func() error{func() error { return vacateInRemoved(t, address) }, remove}
	err := eachMention(t.DB, t.Tables(), address, func(in engine.Mentions, m engine.Mention) {
		if in.Clear != nil {
			steps = append(steps, func() error { return in.Clear(t, m.Name) })
		}
	})
	for _, step := range steps {
		if err == nil {
			err = step()
		}
	}
	return err
}

// noteVacated remembers that an account has given up an address, or, with account 0, that a domain
// or a group is gone. Only a hash is stored, so the row can outlive an erasure.
func noteVacated(t *engine.Tx, name string, account int64) error {
	if t.Level < vacateLevel {
		return nil
	}
	_, err := t.DB.Exec("INSERT OR REPLACE INTO vacated_name VALUES (?, ?, ?)",
		nameHash(name), account, t.FirstID())
	return err
}

func nameHash(name string) []byte {
	sum := sha256.Sum256([]byte(name))
	return sum[:]
}

// HeldSince returns the id below which rows that name an address of an account were written about
// an earlier holder of that address; 0: there was none.
func (s *People) HeldSince(ctx context.Context, account int64, address string) (int64, error) {
	address, err := Canonical(address)
	if err != nil {
		return 0, nil // no account can have held this address
	}
	var since int64
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		since, err = HeldSince(c, account, address)
		return err
	})
	return since, engine.ReadError("find earlier holders of "+address, err)
}

// HeldSince is [People.HeldSince] for a canonical address, within another part's read.
func HeldSince(c *engine.Conn, account int64, address string) (since int64, err error) {
	entry, _, err := holderOf(c, address)
	if err == nil {
		_, err = c.Row(`SELECT max(until) FROM vacated_name
			WHERE hash IN (?, ?, ?) AND account_id <> ?`,
			func(st *sqlite.Stmt) { since = st.ColumnInt64(0) },
			nameHash(address), nameHash(entry), nameHash(DomainOf(address)), account)
	}
	return since, err
}
