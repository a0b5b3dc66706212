package directory

import "trivet/storage/engine"

// Erased is emitted for each address of a removed account of which nothing is to stay. Unlike
// [AccountRemoved] it asks for logs and statistics too.
type Erased struct {
	Account int64
	Address string
}

// Erasing is emitted before that, while the account is still whole.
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
	// An alias that would lead nowhere keeps its target, and so refuses the removal.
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

// EraseRemoved is [Erase] for an account that was removed before.
func EraseRemoved(t *engine.Tx, e Erased) error {
	if err := addressFree(t, "erase "+e.Address, e.Address); err != nil {
		return err
	}
	if err := engine.Emit(t, Erasing(e)); err != nil {
		return err
	}
	return forgetAddress(t, e)
}

// allAddresses are the current and former ones, also under the former names of their domains.
func allAddresses(t *engine.Tx, account int64, address string) ([]string, error) {
	own, err := formerAddresses(t, account)
	if err != nil {
		return nil, err
	}
	var all []string
	for _, a := range append(own, address) {
		former, err := t.DB.Texts(`SELECT substr(?1, 1, length(?1) - length(?2)) || d.name AS was
			FROM former_domain f JOIN domain d ON d.id = f.domain_id
			JOIN domain n ON n.id = f.successor_id WHERE n.name = ?2
			AND was NOT IN (SELECT address FROM account) ORDER BY was`, a, DomainOf(a))
		if err != nil {
			return nil, err
		}
		all = append(append(all, a), former...)
	}
	return all, nil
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
