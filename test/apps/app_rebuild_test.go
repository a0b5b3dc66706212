package apps

import (
	"fmt"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// TestAppRebuildsATable rebuilds a parent table through each of three nodes, by a migration, by
// 'trivet sql' and over HTTP.
func TestAppRebuildsATable(t *testing.T) {
	t.Parallel()
	const (
		schema = `CREATE TABLE member (id INTEGER PRIMARY KEY);
			CREATE TABLE payment (member REFERENCES member ON DELETE CASCADE);
			INSERT INTO member VALUES (1); INSERT INTO payment VALUES (1), (1)`
		steps = `CREATE TABLE next (id INTEGER PRIMARY KEY); INSERT INTO next SELECT * FROM member;
			DROP TABLE member; ALTER TABLE next RENAME TO member;`
		rebuild = "PRAGMA defer_foreign_keys=ON; PRAGMA foreign_keys=OFF;" + steps +
			"PRAGMA foreign_keys=ON; PRAGMA defer_foreign_keys=OFF"
		count = "SELECT 'payments: ' || count(*) FROM payment"
	)
	c := harness.NewCluster(t, 3)
	c.CreateDatabase("shop")
	c.Nodes[0].MustSQL(strings.Split(schema, ";")...)
	c.Nodes[0].Command("", "site", "add", "club", "--host", harness.SiteHost)
	files := harness.SiteFiles{"app.ts": harness.AppEvaluator,
		"migrations/0.sql": "-- migrate:up\n" + schema + ";\n-- migrate:down\nDROP TABLE payment;"}
	for i, n := range c.Nodes {
		c.Settle()
		name := fmt.Sprintf("migrations/%d.sql", i+1)
		files[name] = "PRAGMA defer_foreign_keys=ON;\n" + steps
		harness.SiteRefused(n, ".sql:3: DROP TABLE", "site", "deploy", "club", files.Folder(t))
		files[name] = []string{rebuild, "PRAGMA foreign_keys=OFF; BEGIN;" + steps + "COMMIT;",
			"PRAGMA foreign_keys=OFF; PRAGMA foreign_keys=ON;" + steps}[i]
		harness.SiteDeploy(n, files)
		n.MustSQL(strings.Split(rebuild, ";")...)
		n.Command("", "sql", "-d", "shop", "-c", rebuild)
		for _, database := range []string{"shop", "site_club_production"} {
			out := n.Command("", "sql", "-d", database, "-c", count)
			if !strings.Contains(string(out), "payments: 2") {
				t.Fatalf("%s on node %d: %s", database, i, out)
			}
		}
	}
	harness.SiteRefused(c.Nodes[0], "CREATE TRIGGER is not complete", "sql", "-d", "shop", "-c",
		"CREATE TRIGGER t AFTER INSERT ON member BEGIN DELETE FROM payment;")
}
