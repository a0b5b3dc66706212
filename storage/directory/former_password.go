package directory

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

const (
	// formerPasswordLevel is the feature level from which replaced and revoked passwords are remembered.
	formerPasswordLevel = 15
	// maxFormerPasswords limits their keys for each account.
	maxFormerPasswords = 10
)

// FormerPasswords returns the [Verifier.StoredKey], and any CRAM-MD5 secret, of an account's last replaced
// or revoked passwords. They open nothing. Package auth uses them to tell an outdated device from a guesser.
func (s *Store) FormerPasswords(ctx context.Context, account int64) ([][]byte, error) {
	return engine.List(ctx, s.engine, "SELECT stored_key FROM former_password WHERE account_id = ?",
		func(st *sqlite.Stmt) []byte { return engine.ColumnBytes(st, 0) }, account)
}

// retirePassword remembers an app password that is about to end, or the main password if name is empty.
func retirePassword(t *engine.Tx, account int64, name string) error {
	if t.Level < formerPasswordLevel {
		return nil
	}

	return t.ExecAll([]string{
		`INSERT OR REPLACE INTO former_password (account_id, stored_key, retired)
		SELECT ?1, stored_key, ?3 FROM credential WHERE account_id = ?1 AND ?2 = ''
		UNION ALL SELECT ?1, secret, ?3 FROM cram_secret WHERE account_id = ?1 AND ?2 = ''
		UNION ALL SELECT ?1, stored_key, ?3 FROM app_password WHERE account_id = ?1 AND name = ?2`,
		`DELETE FROM former_password WHERE account_id = ?1 AND stored_key NOT IN (
		SELECT stored_key FROM former_password WHERE account_id = ?1 ORDER BY retired DESC, stored_key LIMIT ?4)`,
	}, account, name, t.Index, maxFormerPasswords)
}

// forgetCRAM deletes an account's present and former CRAM-MD5 secrets, from which a password is cheap to
// guess. If the account has any, its other former keys go too, because they look the same.
func forgetCRAM(t *engine.Tx, account int64) error {
	return t.ExecAll([]string{
		"DELETE FROM former_password WHERE account_id = ?1 AND EXISTS (SELECT 1 FROM cram_secret WHERE account_id = ?1)",
		"DELETE FROM cram_secret WHERE account_id = ?1",
	}, account)
}
