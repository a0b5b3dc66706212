package directory

import (
	"cmp"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/removal"
	"trivet/storage/engine"
)

// subjectNamed returns the account, group or domain with a name. Its ID is 0 if there is none.
func subjectNamed(t *engine.Tx, name string) (s removal.Subject, err error) {
	_, err = t.DB.Row(`SELECT 'account', id FROM account WHERE address = ?1
		UNION ALL SELECT 'mail_group', id FROM mail_group WHERE address = ?1
		UNION ALL SELECT 'domain', id FROM domain WHERE name = ?1`, func(st *sqlite.Stmt) {
		s = removal.Subject{Kind: st.ColumnText(0), ID: st.ColumnInt64(1), Name: name}
	}, name)
	return s, err
}

// recordRemoval calls remove, and keeps the account or domain for a restore.
func recordRemoval(t *engine.Tx, name string, remove func() error) error {
	s, err := subjectNamed(t, name)
	if err != nil {
		return err
	}
	return removal.Record(t, s, remove)
}

func renameInRemoved(t *engine.Tx, r Renamed) error {
	s, err := subjectNamed(t, r.To)
	if err != nil {
		return err
	}
	s.Name = r.From
	return removal.Rename(t, s, r.Of, r.rewrite)
}

func eraseFromRemoved(t *engine.Tx, e Erased) error {
	return removal.Erase(t, removal.Subject{Kind: removal.Account, ID: e.Account, Name: e.Address},
		func(t *engine.Tx) error { return forgetAddress(t, e) })
}

// vacateInRemoved clears an account or a group from the rows that earlier removals keep.
func vacateInRemoved(t *engine.Tx, address string) error {
	s, err := subjectNamed(t, address)
	if err != nil || s.ID == 0 {
		return err
	}
	names, err := withFormerAddresses(t.DB, address)
	for _, name := range names {
		local, _, _ := strings.Cut(name, "@")
		if err == nil {
			err = removal.Vacate(t, s, local, func(found string) (bool, error) {
				entry, _, err := holderOf(t.DB, found)
				return entry == name, err
			}, clearing)
		}
	}
	return err
}

// eraseKept erases a removed account that could still be restored. Those of its addresses that have a
// new holder are left to [EraseTenures].
func eraseKept(t *engine.Tx, e Erased) error {
	aliases, err := removal.Deleted(t, "alias")
	if err != nil {
		return err
	}
	own := []string{e.Address}
	for _, c := range aliases {
		if c.Cause.ID == e.Account && c.Before.Int("with_domain") == 0 {
			own = append(own, c.Before.Text("address"))
		}
	}
	addresses, err := withFormerDomains(t, own)
	if err == nil {
		err = engine.Emit(t, Erasing(e))
	}
	for _, address := range addresses {
		if err != nil {
			break
		}
		if err = addressUnused(t, "", address); err == nil {
			err = forgetAddress(t, Erased{e.Account, address})
		} else if engine.KindOf(err) == engine.KindExists {
			err = engine.Emit(t, Erased{e.Account, "erased@erased.invalid"}) // for the rows with its ID
		}
	}
	return err
}

// clearing returns the event that takes all mail and rights from addresses.
func clearing(addresses []string) removal.Event {
	return func(t *engine.Tx) (err error) {
		for _, address := range addresses {
			for _, table := range t.Tables() {
				if err == nil && table.Mentions.Clear != nil {
					err = table.Mentions.Clear(t, address)
				}
			}
			if err == nil {
				err = t.ExecAll([]string{"DELETE FROM acl WHERE identifier = ?",
					"DELETE FROM alias_target WHERE target = ?"}, address)
			}
		}
		return err
	}
}

func prepareRestore(t *engine.Tx, r *removal.Restoring) error {
	t.Changes(Changed)
	t.Changes(FactorsChanged)
	switch r.Kind {
	case removal.Account:
		return prepareAccount(t, r)
	case removal.Domain:
		return prepareDomain(t, r)
	}
	return nil
}

// prepareAccount checks the address of an account that is being restored.
func prepareAccount(t *engine.Tx, r *removal.Restoring) error {
	if r.Restored != r.Name && strings.Contains(r.Restored, " ") { // as for a rename
		return r.Refuse(engine.KindInvalid, "use an address without spaces")
	}
	domain, err := requireDomain(t, r, DomainOf(r.Restored))
	if err != nil {
		return err
	}
	if err := addressFree(t, "", r.Restored); engine.KindOf(err) == engine.KindExists {
		return r.Refuse(engine.KindExists,
			r.Restored+" is in use; give the restored account another address; see --as")
	} else if err != nil {
		return err
	}
	for _, c := range r.Deleted("account") {
		c.SetParent("domain_id", domain) // it may have been removed and added again
	}
	if err := prepareFormerAddresses(t, r); err != nil || r.Restored == r.Name {
		return err
	}
	stayVacated(r)
	return readdress(t, r)
}

// readdress gives a restored account its new address. That also replaces the subaddresses of the old
// one, which lead to its next holder.
func readdress(t *engine.Tx, r *removal.Restoring) error {
	local := strings.TrimSuffix(r.Name, "@"+DomainOf(r.Name))
	return r.Rename(t, func(found string) (bool, error) {
		entry, _, err := holderOf(t.DB, found)
		return found == r.Name || entry == r.Name || entry == "" &&
			strings.HasPrefix(found, local+DefaultDelimiter) && DomainOf(found) == DomainOf(r.Name), err
	}, func(addresses []string) removal.Event {
		return func(t *engine.Tx) (err error) {
			for _, address := range addresses {
				if err == nil {
					err = Renamed{address, r.Restored}.rewrite(t)
				}
			}
			return err
		}
	})
}

// prepareFormerAddresses leaves out the former addresses that the account cannot have again.
func prepareFormerAddresses(t *engine.Tx, r *removal.Restoring) error {
	for _, alias := range r.Deleted("alias") {
		address := alias.Before.Text("address")
		domain, err := DomainID(t, "", DomainOf(address))
		if err == nil {
			err = addressUnused(t, "", address)
		}
		switch kind := engine.KindOf(err); {
		case err == nil && address == r.Restored:
			omitAlias(r, alias)
		case err == nil:
			alias.SetParent("domain_id", domain)
		case kind == engine.KindExists, kind == engine.KindNotFound:
			r.Missing = append(r.Missing,
				"alias "+address+": it is in use, or its domain is not hosted here")
			omitAlias(r, alias)
			stayVacated(r)
			r.Changes, err = removal.Replay(t, r.Changes, clearing([]string{address}))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func omitAlias(r *removal.Restoring, alias *removal.Change) {
	r.Changes = slices.DeleteFunc(r.Changes, func(c *removal.Change) bool {
		return c == alias || c.Before.Int("alias_id") == alias.Before.Int("id")
	})
}

// stayVacated keeps the record that an account gave up its addresses, which hides its history from
// their other holders.
func stayVacated(r *removal.Restoring) {
	r.Changes = slices.DeleteFunc(r.Changes, func(c *removal.Change) bool {
		return c.Table == "vacated_name"
	})
}

// requireDomain returns the ID of a domain that a restore needs.
func requireDomain(t *engine.Tx, r *removal.Restoring, name string) (int64, error) {
	domain, err := subjectNamed(t, name)
	if err != nil || domain.ID != 0 {
		return domain.ID, err
	}
	verb := "add"
	removed, err := removal.Latest(t, removal.Domain, name)
	if removed != 0 {
		verb = "restore"
	}
	return 0, cmp.Or(err, r.Refuse(engine.KindNotFound,
		name+" is not hosted here; first run 'trivet domain "+verb+" "+name+"'"))
}

func prepareDomain(t *engine.Tx, r *removal.Restoring) error {
	for _, c := range r.Deleted("domain_policy") {
		if target := c.Before.Text("alias_of"); target != "" {
			if _, err := requireDomain(t, r, target); err != nil {
				return err
			}
		}
	}
	awaitTargets(r)
	_, err := t.DB.Exec("DELETE FROM secondary WHERE domain = ?", r.Name)
	return err
}

// awaitTargets makes a domain's aliases depend on a target that has been removed since, so that none
// returns that leads nowhere.
func awaitTargets(r *removal.Restoring) {
	targets := r.Deleted("alias_target")
	for _, alias := range r.Deleted("alias") {
		i := slices.IndexFunc(targets, func(c *removal.Change) bool {
			return c.Before.Int("alias_id") == alias.Before.Int("id")
		})
		if i >= 0 {
			alias.Cause = targets[i].Cause
			continue
		}
		r.Missing = append(r.Missing, "alias "+alias.Before.Text("address")+": its target has been erased")
		omitAlias(r, alias)
	}
}
