package compat

import (
	"path/filepath"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/test/internal/harness"
)

// storeFailover turns DNS failover off, which needs a service name.
func storeFailover(n *harness.Node) { n.Command("", "cluster", "failover", "dns", "--off") }

// findFailover checks that this release writes the switch with the stored name and value. It reads the
// state's file, because a single node does not show the switch.
func findFailover(n *harness.Node) {
	stored := failoverSettings(n)
	storeFailover(n)
	if now := failoverSettings(n); stored == "" || now != stored {
		n.T.Errorf("DNS failover had the settings %q, and now has %q", stored, now)
	}
}

func failoverSettings(n *harness.Node) string {
	db, err := sqlite.OpenConn(filepath.Join(n.Data, "state", "mail.db"), sqlite.OpenReadOnly)
	if err != nil {
		n.T.Fatal(err)
	}
	defer db.Close()
	settings, err := sqlitex.ResultText(
		db.Prep("SELECT group_concat(name || '=' || value) FROM setting WHERE name LIKE '%failover%'"))
	if err != nil {
		n.T.Fatal(err)
	}
	return settings
}
