package directory

import (
	"context"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Renamed is emitted when an account or a domain is renamed. The columns listed in
// [engine.Table.Names] are already updated.
type Renamed struct {
	From string `cbor:"1,keyasint"`
	To   string `cbor:"2,keyasint"`
}

// Of returns the new form of an address or domain, or name itself if it is unaffected.
func (r Renamed) Of(name string) string {
	if name == r.From || DomainOf(name) == r.From {
		return strings.TrimSuffix(name, r.From) + r.To
	}
	return name
}

// RenameAccount changes an account's address. The old address becomes an alias and remains valid
// for login.
func (s *People) RenameAccount(ctx context.Context, from, to string) (r Renamed, err error) {
	if r.From, err = Canonical(from); err != nil {
		return r, err
	}
	if r.To, err = NewAddress(to); err != nil {
		return r, err
	}
	if strings.Contains(r.To, " ") { // spaces separate stored forward targets
		return r, engine.Fail("rename "+r.From, engine.KindInvalid, "use an address without spaces")
	}
	return r, s.engine.Decide(ctx, kindRenameAccount, r)
}

// RenameDomain renames a domain and all its addresses. The new name may be that of an empty hosted
// domain. The old name becomes an alias domain and remains valid for login.
func (s *People) RenameDomain(ctx context.Context, from, to string) (r Renamed, err error) {
	if r.From, err = CanonicalDomain(from); err != nil {
		return r, err
	}
	if r.To, err = CanonicalDomain(to); err != nil {
		return r, err
	}
	return r, s.engine.Decide(ctx, kindRenameDomain, r)
}

// CurrentName returns the current name of an address or domain that may have been renamed.
func (s *People) CurrentName(ctx context.Context, name string) (string, error) {
	name, err := canonicalName(name)
	if err != nil {
		return "", err
	}
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		name, err = CurrentAddress(c, name)
		return err
	})
	return name, engine.ReadError("find account", err)
}

// CurrentAddress follows the former names of domains and accounts from a canonical address.
func CurrentAddress(c *engine.Conn, address string) (string, error) {
	take := func(st *sqlite.Stmt) { address = st.ColumnText(0) }
	for range MaxAliasDepth {
		found, err := c.Row(`SELECT address FROM account WHERE address = ?1 UNION ALL
			SELECT a.address FROM alias l JOIN former_address f ON f.alias_id = l.id
			JOIN account a ON a.id = f.account_id WHERE l.address = ?1`, take, address)
		if found || err != nil {
			return address, err
		}
		domain := DomainOf(address)
		found, err = c.Row(`SELECT ? || n.name FROM domain d
			JOIN former_domain f ON f.domain_id = d.id JOIN domain n ON n.id = f.successor_id
			JOIN domain_policy p ON p.domain_id = d.id AND p.alias_of = n.name WHERE d.name = ?`,
			take, strings.TrimSuffix(address, domain), domain)
		if !found || err != nil {
			return address, err
		}
	}
	return address, nil
}

func applyRenameAccount(t *engine.Tx, r Renamed) (any, error) {
	op := "rename " + r.From + " to " + r.To
	id, err := AccountID(t, op, r.From)
	if err != nil {
		return nil, err
	}
	domain, err := DomainID(t, op, DomainOf(r.To))
	if err != nil {
		return nil, err
	}
	if err := vacateAddress(t, op, r); err != nil {
		return nil, err
	}
	_, err = t.DB.Exec("UPDATE account SET domain_id = ? WHERE id = ?", domain, id)
	if err != nil {
		return nil, err
	}
	if err := r.rewrite(t); err != nil {
		return nil, err
	}
	if _, err := applyCreateAlias(t, createAlias{r.From, []string{r.To}, false}); err != nil {
		return nil, err
	}
	_, err = t.DB.Exec("INSERT INTO former_address SELECT id, ? FROM alias WHERE address = ?",
		id, r.From)
	return nil, err
}

// vacateAddress frees the new address if it is an alias of only the renamed account. It fails if
// the address is otherwise in use.
func vacateAddress(t *engine.Tx, op string, r Renamed) error {
	targets, err := t.DB.Texts(`SELECT t.target FROM alias a JOIN alias_target t
		ON t.alias_id = a.id WHERE a.address = ?`, r.To)
	if err != nil {
		return err
	}
	if len(targets) == 1 && targets[0] == r.From {
		if err := notMasked(t, op, r.To); err != nil {
			return err
		}
		return dropAliases(t, "address = ?1", r.To)
	}
	return addressFree(t, op, r.To)
}

// dropAliases deletes the aliases that meet a condition.
func dropAliases(t *engine.Tx, where string, arg any) error {
	chosen := " WHERE alias_id IN (SELECT id FROM alias WHERE " + where + ")"
	return t.ExecAll([]string{"DELETE FROM alias_target" + chosen, "DELETE FROM mask" + chosen,
		"DELETE FROM former_address" + chosen, "DELETE FROM alias WHERE " + where}, arg)
}

// ownAliases returns an account's former and masked addresses.
func ownAliases(t *engine.Tx, account int64) ([]string, error) {
	return t.DB.Texts(`SELECT address FROM alias WHERE id IN (SELECT alias_id FROM former_address WHERE account_id = ?1
		UNION ALL SELECT alias_id FROM mask WHERE account_id = ?1) ORDER BY address`, account)
}

func dropOwnAliases(t *engine.Tx, account int64) error {
	own, err := ownAliases(t, account)
	for _, address := range own {
		if err == nil {
			_, err = applyRemoveAlias(t, Named{address})
		}
	}
	return err
}

// applyRenameDomain swaps the names of the domain and an empty domain, so that references by ID
// remain valid. DKIM keys stay with the name under which they are published.
func applyRenameDomain(t *engine.Tx, r Renamed) (any, error) {
	op := "rename " + r.From + " to " + r.To
	id, err := DomainID(t, op, r.From)
	if err != nil {
		return nil, err
	}
	long, err := t.DB.Row(`SELECT 1 FROM (SELECT address, domain_id FROM account
		UNION ALL SELECT address, domain_id FROM alias
		UNION ALL SELECT address, domain_id FROM mail_group)
		WHERE domain_id = ? AND octet_length(address) > ?`,
		nil, id, MaxAddress+len(r.From)-len(r.To))
	if err != nil || long || r.From == r.To {
		return nil, orRefusal(err, engine.Fail(op, engine.KindInvalid,
			"an address would exceed 254 bytes; choose a shorter name"))
	}
	spare, err := vacateDomain(t, op, r)
	if err != nil {
		return nil, err
	}
	if err := t.ExecAll(exchangeDomains, id, spare, r.From, r.To); err != nil {
		return nil, err
	}
	return nil, r.rewrite(t)
}

// exchangeDomains holds the statements for the swap. Their parameters are the IDs of the domain and
// the empty domain, then the old and new names.
var exchangeDomains = []string{
	"UPDATE domain SET name = '' WHERE id = ?2",
	"UPDATE domain SET name = ?4 WHERE id = ?1",
	"UPDATE domain SET name = ?3 WHERE id = ?2",
	"UPDATE dkim_key SET domain_id = -iif(domain_id = ?1, ?2, ?1) WHERE domain_id IN (?1, ?2)",
	"UPDATE dkim_key SET domain_id = -domain_id WHERE domain_id < 0",
	"UPDATE domain_policy SET alias_of = '' WHERE domain_id = ?1 AND alias_of = ?4",
	"INSERT OR REPLACE INTO domain_policy VALUES (?2, ?4, '', '')",
	"INSERT OR REPLACE INTO former_domain VALUES (?2, ?1)",
	"DELETE FROM domain_administrator WHERE domain_id = ?2",
}

// vacateDomain returns the ID of an empty domain with the new name, creating it if necessary.
func vacateDomain(t *engine.Tx, op string, r Renamed) (int64, error) {
	_, err := applyCreateDomain(t, Named{r.To})
	if err != nil && engine.KindOf(err) != engine.KindExists {
		return 0, err
	}
	id, err := DomainID(t, op, r.To)
	if err != nil {
		return 0, err
	}
	used, err := t.DB.Row(`SELECT 1 FROM account WHERE domain_id = ?1
		UNION ALL SELECT 1 FROM alias WHERE domain_id = ?1 AND with_domain = 0
		UNION ALL SELECT 1 FROM mail_group WHERE domain_id = ?1
		UNION ALL SELECT 1 FROM domain_policy WHERE domain_id = ?1
		AND (alias_of NOT IN ('', ?2) OR catch_all <> '') LIMIT 1`, nil, id, r.From)
	if err != nil || used {
		return 0, orRefusal(err, engine.Fail(op, engine.KindExists,
			r.To+" has addresses of its own; move accounts there with 'trivet account rename'"))
	}
	return id, dropAliases(t, "domain_id = ?1", id)
}

// rewrite replaces the name wherever it is kept as text.
func (r Renamed) rewrite(t *engine.Tx) error {
	for _, table := range t.Tables() {
		for _, column := range table.Names {
			where := column + " = ?1"
			if !strings.Contains(r.From, "@") {
				where += " OR substr(" + column + ", -length(?1) - 1) = '@' || ?1"
			}
			_, err := t.DB.Exec("UPDATE OR REPLACE "+table.Name+" SET "+column+" = substr("+column+
				", 1, length("+column+") - length(?1)) || ?2 WHERE "+where, r.From, r.To)
			if err != nil {
				return err
			}
		}
	}
	if err := r.rewriteForwards(t); err != nil {
		return err
	}
	return engine.Emit(t, r)
}

// rewriteForwards renames forward targets and drops those whose new name is empty.
func (r Renamed) rewriteForwards(t *engine.Tx) error {
	var accounts []int64
	var lists []string
	err := t.DB.Rows("SELECT account_id, targets FROM forward WHERE instr(targets, ?)",
		func(st *sqlite.Stmt) bool {
			targets := strings.Fields(st.ColumnText(1))
			for i, target := range targets {
				targets[i] = r.Of(target)
			}
			accounts = append(accounts, st.ColumnInt64(0))
			lists = append(lists, strings.TrimSpace(strings.Join(uniqueTexts(targets), " ")))
			return true
		}, r.From)
	for i, account := range accounts {
		if err == nil {
			err = t.ExecAll([]string{"UPDATE forward SET targets = ?2 WHERE account_id = ?1",
				// Mail that is forwarded to nobody else would be lost.
				`DELETE FROM forward WHERE account_id = ?1
				AND targets IN ('', (SELECT address FROM account WHERE id = ?1))`,
			}, account, lists[i])
		}
	}
	return err
}
