package app

import (
	"strings"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// From followAccountsLevel on, applications follow the renaming and erasure of accounts.
const followAccountsLevel = 7

// permitNewAddress lets an application send from both names of a renamed account, since deployed
// code uses the old one.
func permitNewAddress(t *engine.Tx, r directory.Renamed) error {
	at := strings.LastIndexByte(r.To, '@')
	if t.Level < followAccountsLevel || at < 0 {
		return nil
	}
	_, err := t.DB.Exec(`INSERT OR REPLACE INTO app_sender
		SELECT s.site_id, s.environment, ?, a.domain_id, a.id FROM app_sender s
		JOIN account a ON a.id = s.account_id JOIN domain d ON d.id = s.domain_id
		WHERE s.local || '@' || d.name = ? AND a.address = ?`, r.To[:at], r.From, r.To)
	return err
}
