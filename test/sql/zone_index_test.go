package sql

import (
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// With [harness.MachineZones], Berlin is 9 hours ahead of UTC and not 1, so the second shift moves to 16 January.
const (
	shiftsInBerlin = `CREATE TABLE shift (id int PRIMARY KEY, at timestamptz);
		CREATE FUNCTION day_of(at timestamptz) RETURNS date IMMUTABLE LANGUAGE plpgsql
			AS $$BEGIN RETURN (at AT TIME ZONE 'Europe/Berlin')::date; END$$;
		CREATE INDEX by_day ON shift (((at AT TIME ZONE 'Europe/Berlin')::date));
		CREATE INDEX by_function ON shift (day_of(at));
		CREATE UNIQUE INDEX by_time ON shift ((at AT TIME ZONE 'Europe/Berlin'));
		INSERT INTO shift VALUES (1, '2027-01-15 10:00Z'), (2, '2027-01-15 20:00Z');
		INSERT INTO shift SELECT n, timestamptz '2020-01-01 00:00Z' + n * interval '1 day' FROM generate_series(3, 300) n`
	shiftsOfDay = `SELECT count(*) FROM shift WHERE (at AT TIME ZONE 'Europe/Berlin')::date = '2027-01-16'`
)

// checkShifts checks that each way to find the second shift by the new rules counts want rows.
func checkShifts(t *testing.T, n *harness.Node, want string) {
	t.Helper()
	s := openSession(n, "shop")
	for _, query := range []string{shiftsOfDay, `SELECT count(*) FROM shift WHERE day_of(at) = '2027-01-16'`,
		`SELECT count(*) FROM shift WHERE at AT TIME ZONE 'Europe/Berlin' = timestamp '2027-01-16 05:00'`} {
		if got := s.value(query); got != want {
			t.Errorf("%s: got %s, want %s", query, got, want)
		}
	}
}

func usesDayIndex(n *harness.Node) bool {
	return strings.Contains(n.Outcome("sql", "-d", "shop", "-c", "EXPLAIN "+shiftsOfDay), "by_day")
}

func TestIndexFollowsTimeZoneRules(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}})
	createDatabaseIn(c, "postgresql", "shop")
	first := c.Nodes[0]
	first.Command("", "sql", "-d", "shop", "-c", shiftsInBerlin)
	first.Wait("using the index", func() bool { return usesDayIndex(first) })

	backups := filepath.Join(t.TempDir(), "backups")
	first.BackUp(backups)

	renew := func(n *harness.Node) { n.Env = append(n.Env, harness.MachineZones(t, "2999a")) }
	c.Restart(c.Nodes[2:], renew)
	c.Settle()
	checkShifts(t, c.Nodes[2], "1")
	checkShifts(t, first, "0")
	first.Wait("avoiding the index while the nodes differ", func() bool { return !usesDayIndex(first) })
	c.Nodes[2].Command("", "verify")

	c.Restart(c.Nodes[:2], renew)
	c.Settle()
	checkShifts(t, first, "1")
	for _, n := range c.Nodes {
		n.Wait("using the rebuilt index", func() bool { return usesDayIndex(n) })
		checkShifts(t, n, "1")
	}

	first.Command("", "restore", backups, "--database", "shop", "--as", "copy")
	if got := openSession(first, "copy").value(shiftsOfDay); got != "1" {
		t.Errorf("the restored database counts %s shifts, want 1", got)
	}

	first.Command("", "sql", "-d", "shop", "-c", "DELETE FROM shift WHERE id = 2")
	first.Command("", "verify")
	if got := openSession(first, "shop").value("SELECT count(*) FROM information_schema.tables WHERE table_name LIKE 'trivet%'"); got != "0" {
		t.Errorf("the catalogue shows %s tables of Trivet, want 0", got)
	}
}

func TestRestoreUnderOtherRulesNamesCollisions(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"sql"}})
	n := c.Nodes[0]
	createDatabaseIn(c, "postgresql", "shop")
	n.Command("", "sql", "-d", "shop", "-c", shiftsInBerlin+`; CREATE TABLE duty (id int PRIMARY KEY, at timestamptz);
		CREATE UNIQUE INDEX one_a_day ON duty (((at AT TIME ZONE 'Europe/Berlin')::date) DESC) WHERE id > 0;
		INSERT INTO duty VALUES (41, '2027-01-15 20:00Z'), (42, '2027-01-16 10:00Z')`)
	n.Command("", "sql", "-d", "shop", "-c", `INSERT INTO shift VALUES (0, '2027-01-15 10:00Z')
		ON CONFLICT ((at AT TIME ZONE 'Europe/Berlin')) DO NOTHING`)
	n.Wait("using the index", func() bool { return usesDayIndex(n) })

	backups := filepath.Join(t.TempDir(), "backups")
	n.BackUp(backups)
	c.Restart(c.Nodes, func(n *harness.Node) { n.Env = append(n.Env, harness.MachineZones(t, "2999a")) })
	c.Settle()
	n.Command("", "backup", "restore-test", backups)

	elsewhere := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t), Env: n.Env}
	elsewhere.Listen["sql"] = freeport.Addr(t)
	elsewhere.Command("", "restore", backups, "--listen", elsewhere.ListenFlag())
	elsewhere.Start()
	t.Cleanup(elsewhere.Stop)
	checkShifts(t, elsewhere, "1")
	elsewhere.Command("", "sql", "-d", "shop", "-c", "DROP INDEX one_a_day")
	elsewhere.Wait("using the rebuilt index", func() bool { return usesDayIndex(elsewhere) })
	checkShifts(t, elsewhere, "1")
	elsewhere.Command("", "verify")

	checkShifts(t, n, "1")
	if got, want := n.Outcome("doctor", "--offline"), "one_a_day has equal rows in duty (id): 41 = 42"; !strings.Contains(got, want) {
		t.Errorf("doctor says %s, want %s", got, want)
	}

	n.Command("", "sql", "-d", "shop", "-c", "DELETE FROM duty WHERE id = 42")
	n.Wait("using the rebuilt index", func() bool { return usesDayIndex(n) })
	checkShifts(t, n, "1")
}

func TestIndexThatCannotBeRebuiltIsNamed(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"sql"}})
	n := c.Nodes[0]
	createDatabaseIn(c, "postgresql", "shop")
	n.Command("", "sql", "-d", "shop", "-c", shiftsInBerlin+`;
		CREATE INDEX odd ON shift ((1 / (extract(hour FROM at AT TIME ZONE 'Europe/Berlin')::int - 19)))`)
	n.Wait("using the index", func() bool { return usesDayIndex(n) })

	c.Restart(c.Nodes, func(n *harness.Node) { n.Env = append(n.Env, harness.MachineZones(t, "2999a")) })
	failed := func(times int) func() bool {
		return func() bool { return strings.Count(n.Log.String(), "cannot rebuild the indexes") >= times }
	}
	n.Wait("failing", failed(1))
	before := n.Outcome("database", "list", "--json")
	n.Wait("failing again", failed(2))
	if after := n.Outcome("database", "list", "--json"); after != before {
		t.Errorf("a further attempt has changed the database from %s to %s", before, after)
	}

	if got, want := n.Outcome("doctor", "--offline"), "the index odd cannot be rebuilt"; !strings.Contains(got, want) {
		t.Errorf("doctor says %s, want %s", got, want)
	}
	checkShifts(t, n, "1")

	n.Command("", "sql", "-d", "shop", "-c", "DROP INDEX odd")
	n.Wait("using the rebuilt index", func() bool { return usesDayIndex(n) })
}

func TestSchemaWithOnlyAStampIsEmpty(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"sql"}})
	n := c.Nodes[0]
	createDatabaseIn(c, "auto", "shop")
	n.Command("", "sql", "-d", "shop", "-c", "CREATE TABLE t (n); CREATE INDEX zoned ON t (n || 'Europe/Berlin')")
	n.Wait("stamping", func() bool {
		return strings.Contains(n.Outcome("sql", "-d", "shop", "-c", "SELECT name FROM sqlite_schema"), "trivet_zone_rules")
	})

	if _, err := n.Try("", "sql", "-d", "shop", "-c", "DROP TABLE t", "-c", "DROP SCHEMA public"); err != nil {
		t.Errorf("DROP SCHEMA of an emptied schema fails: %v", err)
	}
}
