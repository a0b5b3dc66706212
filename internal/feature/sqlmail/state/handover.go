package state

import (
	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// otherMember selects the oldest account, except ?2, that the alias or group ?1 lists at any depth.
const otherMember = `WITH RECURSIVE reached (address) AS (SELECT ?1
	UNION SELECT target FROM reached JOIN alias USING (address) JOIN alias_target ON alias_id = id
	UNION SELECT m.address FROM reached JOIN mail_group USING (address) JOIN mail_group_member m ON group_id = id)
	SELECT id FROM reached JOIN account USING (address) WHERE id <> ?2 AND address <> ?1 ORDER BY id LIMIT 1`

// handOver keeps the inbox of a shared address when the account of its grant is removed. An
// administrator has connected that address, and not one of the people behind it.
func handOver(t *engine.Tx, removed directory.AccountRemoved) error {
	if t.Level < routeLevel {
		return nil
	}
	const shared = " WHERE account_id = ?1 AND role = 'receive' AND NOT personal"
	addresses, err := t.DB.Texts("SELECT DISTINCT address FROM sqlmail_grant"+shared, removed.ID)
	for _, address := range addresses {
		var successor int64
		found, err := t.DB.Row(otherMember, func(st *sqlite.Stmt) { successor = st.ColumnInt64(0) }, address, removed.ID)
		if found {
			err = t.ExecAll([]string{
				`UPDATE sqlmail_arrival SET account_id = ?3 WHERE account_id = ?1 AND address = ?2
				AND database_id IN (SELECT database_id FROM sqlmail_grant` + shared + " AND address = ?2)",
				"UPDATE sqlmail_grant SET account_id = ?3" + shared + " AND address = ?2",
			}, removed.ID, address, successor)
		}
		if err != nil {
			return err
		}
	}
	return err
}
