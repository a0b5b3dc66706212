package directory

import (
	"trivet/internal/storage/removal"
	"trivet/storage/engine"
)

// Erased is emitted for each address of an erased account. Unlike [AccountRemoved], it also
// requires handlers to delete logs and statistics.
type Erased struct {
	Account int64
	Address string
}

// Erasing is emitted before [Erased], while the account's data still exists.
type Erasing Erased

// Erase removes an account and every mention of its addresses, and returns the id that it had.
func Erase(t *engine.Tx, address string) (int64, error) {
	id, err := AccountID(t, "erase "+address, address)
	if err != nil {
		return 0, err
	}
	if err := engine.Emit(t, Erasing{id, address}); err != nil {
		return 0, err
	}
	addresses, err := allAddresses(t, id, address)
	if err != nil {
		return 0, err
	}
	// An alias keeps its last target, which makes the removal fail.
	_, err = t.DB.Exec(`DELETE FROM alias_target WHERE target = ?1
		AND alias_id IN (SELECT alias_id FROM alias_target WHERE target <> ?1)`, address)
	if err != nil {
		return 0, err
	}
	return id, clearMentions(t, address, func() error {
		err := dropAccount(t, address)
		for _, address := range addresses {
			if err == nil {
				err = forgetAddress(t, Erased{id, address})
			}
		}
		return err
	})
}

// EraseRemoved erases what remains of an account that was already removed.
func EraseRemoved(t *engine.Tx, e Erased) error {
	if id, err := removal.Latest(t, removal.Account, e.Address); err != nil {
		return err
	} else if id == e.Account {
		return eraseKept(t, e)
	}
	if err := addressFree(t, "erase "+e.Address, e.Address); err != nil {
		return err
	}
	if err := engine.Emit(t, Erasing(e)); err != nil {
		return err
	}
	return forgetAddress(t, e)
}

// allAddresses returns an account's current and former addresses, including those under former
// domain names.
func allAddresses(t *engine.Tx, account int64, address string) ([]string, error) {
	own, err := ownAliases(t, account)
	if err != nil {
		return nil, err
	}
	return withFormerDomains(t, append(own, address))
}

func withFormerDomains(t *engine.Tx, addresses []string) ([]string, error) {
	var all []string
	for _, a := range addresses {
		former, err := underFormerDomains(t, a)
		if err != nil {
			return nil, err
		}
		all = append(append(all, a), former...)
	}
	return all, nil
}

// underFormerDomains returns the forms of an address under its domain's former names.
func underFormerDomains(t *engine.Tx, address string) ([]string, error) {
	return t.DB.Texts(`SELECT substr(?1, 1, length(?1) - length(?2)) || d.name AS was
		FROM former_domain f JOIN domain d ON d.id = f.domain_id
		JOIN domain n ON n.id = f.successor_id WHERE n.name = ?2
		AND was NOT IN (SELECT address FROM account) ORDER BY was`, address, DomainOf(address))
}

func forgetAddress(t *engine.Tx, e Erased) error {
	for _, mentions := range []engine.Mentions{memberMentions, senderMentions, catchAllMentions,
		ownerMentions, forwardMentions} {
		if err := mentions.Clear(t, e.Address); err != nil {
			return err
		}
	}
	if _, err := t.DB.Exec("DELETE FROM vacation_answer WHERE sender = ?", e.Address); err != nil {
		return err
	}
	return engine.Emit(t, e)
}
