package state

import (
	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// bindLevel is the feature level from which a schedule records the ID of its database. Its key has the
// database's name, as a saved query's does, but that name may pass to another database.
const bindLevel = 11

// detached is the condition that the name in a schedule s does not lead to its database.
const detached = `(s.source <> 0 AND NOT EXISTS (SELECT 1 FROM database d
	WHERE d.id = s.source AND d.name = s.database AND d.dropped = 0))`

// problemDetached is the problem of such a schedule.
const problemDetached = "its database was dropped; restore that under its name, or set up the schedule again"

// bindByName binds schedules to the live or last dropped database of their name, or else to none.
const bindByName = `UPDATE query_schedule AS s SET source = ifnull((SELECT id FROM database d
	WHERE d.name = s.database ORDER BY d.dropped <> 0, d.dropped DESC, d.id LIMIT 1),
	iif(s.database = 'mail', 0, -1))`

// bindAll binds the schedules from lower levels, and moves those whose database has a new name.
func bindAll[Event any](t *engine.Tx, _ Event) error {
	if t.Level < bindLevel {
		return nil
	}
	if _, err := t.DB.Exec(bindByName + " WHERE source = 0"); err != nil {
		return err
	}
	var keys []Key
	var names []string
	err := t.DB.Rows(`SELECT account_id, s.database, s.name, d.name FROM query_schedule s
		JOIN database d ON d.id = source WHERE d.name <> s.database ORDER BY 1, 2, 3`, func(st *sqlite.Stmt) bool {
		keys = append(keys, Key{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2)})
		names = append(names, st.ColumnText(3))
		return true
	})
	for i := 0; err == nil && i < len(keys); i++ {
		err = move(t, keys[i], names[i])
	}
	return err
}

// move files a schedule and its query under another database name. If the account has a query of the
// same name there, the schedule stays detached.
func move(t *engine.Tx, k Key, database string) error {
	moved, err := t.DB.Exec("UPDATE OR IGNORE saved_query SET database = ?4"+ofQuery, k.with(database)...)
	if err != nil || moved == 0 {
		return err
	}
	return t.ExecAll([]string{"UPDATE query_schedule SET database = ?4" + ofQuery,
		"UPDATE query_recipient SET database = ?4" + ofQuery}, k.with(database)...)
}
