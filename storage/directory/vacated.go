package directory

import (
	"cmp"
	"context"
	"math"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// TenureLevel is the feature level from which an erasure covers the addresses that an account has
// given up.
const TenureLevel = 9

// TenureErased is emitted for an address that an erased account had given up. Of the log rows that
// name the address, those with IDs from First to Last are about that account. The others are about
// earlier or later holders.
type TenureErased struct {
	Address     string
	First, Last int64
}

// EraseTenures emits [TenureErased] for each address that an account has given up. Only hashes of
// these are stored, so candidates is a query for the addresses to try.
func EraseTenures(t *engine.Tx, account int64, candidates string) error {
	tenures := map[string]TenureErased{} // by hash
	err := t.DB.Rows(`SELECT hash, until, (SELECT max(until) FROM vacated_name
		WHERE hash = v.hash AND until < v.until) FROM vacated_name v WHERE account_id = ?`,
		func(st *sqlite.Stmt) bool {
			tenures[string(engine.ColumnBytes(st, 0))] = TenureErased{
				First: max(account, st.ColumnInt64(2)), Last: st.ColumnInt64(1)}
			return true
		}, account)
	if err != nil {
		return err
	}
	var found []TenureErased
	err = t.DB.Rows(candidates, func(st *sqlite.Stmt) bool {
		if tenure, ok := tenures[string(nameHash(st.ColumnText(0)))]; ok {
			tenure.Address = st.ColumnText(0)
			found = append(found, tenure)
		}
		return true
	})
	for _, tenure := range found {
		if err == nil {
			err = eraseTenure(t, tenure)
		}
	}
	return err
}

// eraseTenure extends a tenure to the present if the address has had no holder since, and emits it.
func eraseTenure(t *engine.Tx, tenure TenureErased) error {
	holder, _, err := holderOf(t.DB, tenure.Address)
	if err != nil {
		return err
	}
	heldSince, err := t.DB.Row("SELECT 1 FROM vacated_name WHERE hash = ? AND until > ?", nil,
		nameHash(tenure.Address), tenure.Last)
	if err != nil {
		return err
	}
	if holder == "" && !heldSince {
		tenure.Last = math.MaxInt64
	}
	return engine.Emit(t, tenure)
}

// LastRemovedHolder returns the ID of the last removed account that had an address, or 0.
func LastRemovedHolder(t *engine.Tx, address string) (id int64, err error) {
	_, err = t.DB.Row(`SELECT account_id FROM vacated_name WHERE hash = ?
		AND account_id NOT IN (SELECT id FROM account) ORDER BY until DESC, account_id`,
		func(st *sqlite.Stmt) { id = st.ColumnInt64(0) }, nameHash(address))
	return id, err
}

// noteAddressVacated calls [noteVacated] for an address, also under its domain's former names.
func noteAddressVacated(t *engine.Tx, address string, account int64) (err error) {
	var former []string
	if t.Level >= TenureLevel {
		former, err = underFormerDomains(t, address)
	}
	for _, name := range append(former, address) {
		if err == nil {
			err = noteVacated(t, name, account)
		}
	}
	return err
}

// vacatedGroupLevel is the feature level from which the removal of a group is remembered.
const vacatedGroupLevel = 21

// groupTenure precedes a group's address among the vacated names. So its removal cuts off no history of the address.
const groupTenure = "group:"

// noteGroupVacated remembers that a group is removed, also under its domain's former names.
func noteGroupVacated(t *engine.Tx, address string) error {
	if t.Level < vacatedGroupLevel {
		return nil
	}

	former, err := underFormerDomains(t, address)
	for _, name := range append(former, address) {
		if err == nil {
			err = noteVacated(t, groupTenure+name, 0)
		}
	}
	return err
}

// GroupSince returns the id below which a group's address meant an earlier group; 0: there was none.
func (s *People) GroupSince(ctx context.Context, address string) (int64, error) {
	address, err := Canonical(address)
	if err != nil {
		return 0, nil // no group can have had it
	}

	until, err := engine.List(ctx, s.engine, "SELECT max(until) FROM vacated_name WHERE hash IN (?, ?)",
		func(st *sqlite.Stmt) int64 { return st.ColumnInt64(0) }, nameHash(groupTenure+address), nameHash(DomainOf(address)))
	return cmp.Or(until...), err
}

// noteFormerDomainVacated records the addresses that accounts lose with their domain's former name.
func noteFormerDomainVacated(t *engine.Tx, domain int64, name string) error {
	if t.Level < TenureLevel {
		return nil
	}
	lost, err := engine.ScanAll(t.DB, `SELECT id, address FROM (SELECT id, address, domain_id FROM account UNION ALL
		SELECT account_id, address, domain_id FROM former_address JOIN alias ON id = alias_id)
		WHERE domain_id = (SELECT successor_id FROM former_domain WHERE domain_id = ?)`,
		func(st *sqlite.Stmt) Erased {
			address := st.ColumnText(1)
			return Erased{st.ColumnInt64(0), Renamed{DomainOf(address), name}.Of(address)}
		}, domain)
	for _, l := range lost {
		if err == nil {
			err = noteVacated(t, l.Address, l.Account)
		}
	}
	return err
}

// HeldUntil returns the id below which rows were written while an account had an address that it has given up, or 0.
func (s *People) HeldUntil(ctx context.Context, account int64, address string) (int64, error) {
	address, err := Canonical(address)
	if err != nil {
		return 0, nil // no account can have held it
	}

	until, err := engine.List(ctx, s.engine, "SELECT until FROM vacated_name WHERE hash = ? AND account_id = ?",
		func(st *sqlite.Stmt) int64 { return st.ColumnInt64(0) }, nameHash(address), account)
	return cmp.Or(until...), err
}
