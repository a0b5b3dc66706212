package directory

import (
	"cmp"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/textutil"
	"trivet/storage/engine"
)

// The bodies of the directory's commands. Names and addresses are canonical.
type (
	Named struct {
		Name string `cbor:"1,keyasint"`
	}
	createAccount struct {
		Address       string   `cbor:"1,keyasint"`
		Name          string   `cbor:"2,keyasint,omitempty"`
		Admin         bool     `cbor:"3,keyasint,omitempty"`
		Verifier      Verifier `cbor:"4,keyasint"`
		QuotaBytes    int64    `cbor:"5,keyasint,omitempty"`
		QuotaMessages int64    `cbor:"6,keyasint,omitempty"`
		Service       bool     `cbor:"7,keyasint,omitempty"`
	}
	setPassword struct {
		Address  string   `cbor:"1,keyasint"`
		Verifier Verifier `cbor:"2,keyasint"`
		CRAM     []byte   `cbor:"3,keyasint,omitempty"`
		Networks string   `cbor:"4,keyasint,omitempty"` // of CRAM-MD5, separated by spaces
	}
	setDisabled struct {
		Address  string `cbor:"1,keyasint"`
		Disabled bool   `cbor:"2,keyasint"`
	}
	setQuota struct {
		Address  string `cbor:"1,keyasint"`
		Bytes    int64  `cbor:"2,keyasint"`
		Messages int64  `cbor:"3,keyasint"`
		Kept     uint8  `cbor:"4,keyasint,omitempty"` // bits of the limits to leave unchanged
	}
	createAlias struct {
		Address string   `cbor:"1,keyasint"`
		Targets []string `cbor:"2,keyasint"`
		// WithDomain marks an alias that is created and removed together with its domain.
		WithDomain bool `cbor:"3,keyasint,omitempty"`
	}
)

func applyCreateDomain(t *engine.Tx, b Named) (any, error) {
	n, err := t.DB.Exec("INSERT OR IGNORE INTO domain (id, name, created) VALUES (?, ?, ?)",
		t.NewID(), b.Name, t.At)
	if err == nil && n == 0 {
		err = engine.Fail("create domain "+b.Name, engine.KindExists, "see 'trivet domain list'")
	}
	if err == nil {
		// A hosted domain no longer needs a backup MX entry.
		_, err = t.DB.Exec("DELETE FROM secondary WHERE domain = ?", b.Name)
	}
	return nil, err
}

func applyRemoveDomain(t *engine.Tx, b Named) (any, error) {
	return nil, recordRemoval(t, b.Name, func() error { return dropDomain(t, b) })
}

func dropDomain(t *engine.Tx, b Named) error {
	op := "remove domain " + b.Name
	id, err := DomainID(t, op, b.Name)
	if err != nil {
		return err
	}
	err = t.RefuseIf(engine.Fail(op, engine.KindInvalid, "accounts that have moved still have masked addresses in it; see 'trivet mask list'"),
		`SELECT 1 FROM alias l JOIN mask ON alias_id = l.id JOIN account a ON a.id = account_id
		WHERE l.domain_id = ?1 AND a.domain_id <> ?1`, id)
	if err != nil {
		return err
	}
	used, err := t.DB.Row(`SELECT 1 FROM account WHERE domain_id = ?1 UNION ALL SELECT 1 FROM alias
		WHERE domain_id = ?1 AND with_domain = 0
		UNION ALL SELECT 1 FROM mail_group WHERE domain_id = ?1 UNION ALL SELECT 1
		FROM domain_policy WHERE alias_of = ?2 LIMIT 1`, nil, id, b.Name)
	if err != nil {
		return err
	}
	if used {
		return engine.Fail(op, engine.KindInvalid, "it still has accounts, aliases, "+
			"groups or a domain that is its alias; remove those first")
	}
	came, err := t.DB.Texts("SELECT address FROM alias WHERE domain_id = ? ORDER BY address", id)
	if err != nil {
		return err
	}
	for _, address := range came {
		if _, err := applyRemoveAlias(t, Named{address}); err != nil {
			return err
		}
	}
	if err := engine.Emit(t, DomainRemoved(b)); err != nil {
		return err
	}
	if err := noteFormerDomainVacated(t, id, b.Name); err != nil {
		return err
	}
	for _, table := range [...]string{"dkim_key", "domain_policy", "domain_administrator",
		"former_domain", "unlisted_domain", "searchable_domain"} {
		if _, err := t.DB.Exec("DELETE FROM "+table+" WHERE domain_id = ?", id); err != nil {
			return err
		}
	}
	if _, err := t.DB.Exec("DELETE FROM domain WHERE id = ?", id); err != nil {
		return err
	}
	return noteVacated(t, b.Name, 0)
}

// DomainID returns the ID of a hosted domain, or an error of KindNotFound.
func DomainID(t *engine.Tx, op, name string) (int64, error) {
	var id int64
	found, err := t.DB.Row("SELECT id FROM domain WHERE name = ?", func(st *sqlite.Stmt) {
		id = st.ColumnInt64(0)
	}, name)
	if err == nil && !found {
		err = engine.Fail(op, engine.KindNotFound,
			"domain "+name+" is not hosted here; add it with 'trivet domain add "+name+"'")
	}
	return id, err
}

// AccountID returns the ID of the account with an address, or an error of KindNotFound.
func AccountID(t *engine.Tx, op, address string) (int64, error) {
	var id int64
	found, err := t.DB.Row("SELECT id FROM account WHERE address = ?", func(st *sqlite.Stmt) {
		id = st.ColumnInt64(0)
	}, address)
	if err == nil && !found {
		err = engine.Fail(op, engine.KindNotFound,
			"there is no such account; see 'trivet account list'")
	}
	return id, err
}

// DomainOf returns the domain of a canonical address.
func DomainOf(address string) string { return textutil.DomainOf(address) }

func applyCreateAccount(t *engine.Tx, b createAccount) (any, error) {
	op := "create account " + b.Address
	domain, err := DomainID(t, op, DomainOf(b.Address))
	if err != nil {
		return nil, err
	}
	if err := addressFree(t, op, b.Address); err != nil {
		return nil, err
	}
	id := t.NewID()
	_, err = t.DB.Exec(`INSERT INTO account (id, address, domain_id, name, admin, disabled, created,
		quota_bytes, quota_messages, used_bytes, used_messages, uidvalidity, service)
		VALUES (?, ?, ?, ?, ?, 0, ?, ?, ?, 0, 0, 0, ?)`,
		id, b.Address, domain, b.Name, b.Admin, t.At, b.QuotaBytes, b.QuotaMessages, b.Service)
	if err != nil {
		return nil, err
	}
	if err := setVerifier(t, id, b.Verifier); err != nil {
		return nil, err
	}
	return nil, engine.Emit(t, AccountCreated{id, b.Service})
}

// addressFree fails with KindExists unless address can be given out.
func addressFree(t *engine.Tx, op, address string) error {
	return cmp.Or(notMasked(t, op, address), addressUnused(t, op, address))
}

// addressUnused fails with KindExists if address belongs to an account, alias or group.
func addressUnused(t *engine.Tx, op, address string) error {
	current, err := CurrentAddress(t.DB, address) // it may be in use under its domain's new name
	if err != nil {
		return err
	}
	taken, err := t.DB.Row(`SELECT 1 FROM account WHERE address = ?2 UNION ALL SELECT 1 FROM alias
		WHERE address = ?1 UNION ALL SELECT 1 FROM mail_group WHERE address = ?1`,
		nil, address, current)
	if err == nil && taken {
		err = engine.Fail(op, engine.KindExists,
			"the address is in use; see 'trivet account list' and 'trivet alias list'")
	}
	return err
}

func setVerifier(t *engine.Tx, account int64, v Verifier) error {
	_, err := t.DB.Exec(`INSERT OR REPLACE INTO credential (account_id, salt, iterations,
		stored_key, server_key) VALUES (?, ?, ?, ?, ?)`,
		account, v.Salt, v.Iterations, v.StoredKey, v.ServerKey)
	return err
}

func applyRemoveAccount(t *engine.Tx, b Named) (any, error) {
	return nil, recordRemoval(t, b.Name, func() error {
		return clearMentions(t, b.Name, func() error { return dropAccount(t, b.Name) })
	})
}

func dropAccount(t *engine.Tx, address string) error {
	op := "remove account " + address
	id, err := AccountID(t, op, address)
	if err != nil {
		return err
	}
	if err := dropOwnAliases(t, id); err != nil {
		return err
	}
	if err := notTargeted(t, op, address); err != nil {
		return err
	}
	if err := engine.Emit(t, AccountRemoved{id, address}); err != nil {
		return err
	}
	if err := t.DeleteRowsOf(id); err != nil {
		return err
	}
	if err := dropLogins(t, id); err != nil {
		return err
	}
	if _, err := t.DB.Exec("DELETE FROM account WHERE id = ?", id); err != nil {
		return err
	}
	return noteAddressVacated(t, address, id)
}

// Layout implements [engine.Layered]. Layout 2 can enable CRAM-MD5, and layout 3 names its networks.
func (b setPassword) Layout() uint8 {
	switch {
	case b.Networks != "":
		return 3
	case len(b.CRAM) > 0:
		return 2
	}
	return 1
}

func applySetPassword(t *engine.Tx, b setPassword) (any, error) {
	id, err := AccountID(t, "set password of "+b.Address, b.Address)
	if err != nil {
		return nil, err
	}

	if len(b.CRAM) == 0 {
		if err := forgetCRAM(t, id); err != nil {
			return nil, err
		}
	}
	if err := retirePassword(t, id, ""); err != nil {
		return nil, err
	}
	if err := dropImportedPassword(t, id); err != nil {
		return nil, err
	}
	if err := setVerifier(t, id, b.Verifier); err != nil {
		return nil, err
	}
	if err := engine.Emit(t, LoginReset{id}); err != nil {
		return nil, err
	}
	Revoke(t, id)
	return nil, setCRAM(t, id, b.CRAM, b.Networks)
}

func applySetDisabled(t *engine.Tx, b setDisabled) (any, error) {
	id, err := AccountID(t, "disable account "+b.Address, b.Address)
	if err != nil {
		return nil, err
	}
	return nil, Disable(t, id, b.Disabled)
}

// Disable forbids or allows an account to log in and to pass its mail to other mail systems, and emits [DisabledSet].
func Disable(t *engine.Tx, id int64, disabled bool) error {
	Revoke(t, id)
	if err := suspendForward(t, id, disabled); err != nil {
		return err
	}
	if _, err := t.DB.Exec("UPDATE account SET disabled = ? WHERE id = ?", disabled, id); err != nil {
		return err
	}
	return engine.Emit(t, DisabledSet{id})
}

// The bits of setQuota.Kept.
const (
	keptBytes uint8 = 1 << iota
	keptMessages
)

// Layout implements [engine.Layered]. Layout 2 can leave a limit unchanged.
func (b setQuota) Layout() uint8 {
	if b.Kept != 0 {
		return 2
	}
	return 1
}

func applySetQuota(t *engine.Tx, b setQuota) (any, error) {
	id, err := AccountID(t, "set quota of "+b.Address, b.Address)
	if err != nil {
		return nil, err
	}
	t.Touch(-id, id)
	_, err = t.DB.Exec(`UPDATE account SET quota_bytes = iif(?, quota_bytes, ?),
		quota_messages = iif(?, quota_messages, ?) WHERE id = ?`,
		b.Kept&keptBytes != 0, b.Bytes, b.Kept&keptMessages != 0, b.Messages, id)
	return nil, err
}

// Layout implements [engine.Layered]. Layout 2 adds WithDomain.
func (b createAlias) Layout() uint8 {
	if b.WithDomain {
		return 2
	}
	return 1
}

func applyCreateAlias(t *engine.Tx, b createAlias) (any, error) {
	op := "create alias " + b.Address
	domain, err := DomainID(t, op, DomainOf(b.Address))
	if err != nil {
		return nil, err
	}
	if err := addressFree(t, op, b.Address); err != nil {
		return nil, err
	}
	id := t.NewID()
	if _, err := t.DB.Exec(
		"INSERT INTO alias (id, address, domain_id, created, with_domain) VALUES (?, ?, ?, ?, ?)",
		id, b.Address, domain, t.At, b.WithDomain); err != nil {
		return nil, err
	}
	return nil, addTargets(t, op, id, b.Address, b.Targets)
}

// addTargets stores targets of an alias. They must exist or be remote, and differ from except.
func addTargets(t *engine.Tx, op string, alias int64, except string, targets []string) error {
	for _, target := range targets {
		if known, err := knows(t, target, except); err != nil || !known {
			return OrNotFound(err, op, target)
		}
		if _, err := t.DB.Exec("INSERT INTO alias_target (alias_id, target) VALUES (?, ?)",
			alias, target); err != nil {
			return err
		}
	}
	return touchTargets(t, alias)
}

// touchTargets wakes the watchers of the accounts that an alias gives an identity.
func touchTargets(t *engine.Tx, alias int64) error {
	ids, err := t.DB.Integers(`SELECT a.id FROM alias_target t JOIN account a ON a.address = t.target
		WHERE t.alias_id = ?`, alias)
	for _, id := range ids {
		t.Touch(-id, id)
	}
	return err
}

func applyRemoveAlias(t *engine.Tx, b Named) (any, error) {
	op := "remove alias " + b.Name
	var id int64
	found, err := t.DB.Row("SELECT id FROM alias WHERE address = ?", func(st *sqlite.Stmt) {
		id = st.ColumnInt64(0)
	}, b.Name)
	if err != nil {
		return nil, err
	}
	if !found {
		return nil, engine.Fail(op, engine.KindNotFound, "see 'trivet alias list'")
	}
	used, err := t.DB.Row("SELECT 1 FROM alias_target WHERE target = ?", nil, b.Name)
	if err != nil {
		return nil, err
	}
	if used {
		return nil,
			engine.Fail(op, engine.KindInvalid,
				"another alias points to it; see 'trivet alias list'")
	}
	_, owner, err := holderOf(t.DB, b.Name)
	if err == nil && owner != 0 {
		err = noteAddressVacated(t, b.Name, owner)
	}
	if err == nil {
		err = touchTargets(t, id)
	}
	if err != nil {
		return nil, err
	}
	return nil, dropAliases(t, "id = ?1", id)
}

// Layout implements [engine.Layered]. Layout 2 adds service accounts, for which older releases
// would create mailboxes.
func (b createAccount) Layout() uint8 {
	if b.Service {
		return 2
	}
	return 1
}
