package sql

import (
	"path/filepath"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// TestDatabaseComesBackFromABackup restores one that has a table of sqlite-vec: beside itself, and
// in place of itself after a quarantine.
func TestDatabaseComesBackFromABackup(t *testing.T) {
	t.Parallel()
	n, backups := harness.NewNode(t), t.TempDir()
	n.Command("", "database", "add", "shop", "--dialect", "auto")
	n.Command("", "sql", "-d", "shop", "-c", `CREATE VIRTUAL TABLE v USING vec0(e float[2]);
		INSERT INTO v (rowid, e) VALUES (11, '[0,0]'), (77, '[5,5]')`)
	n.BackUp(backups)
	restore := func(name string) {
		t.Helper()
		n.Command("", "restore", backups, "--database", "shop", "--as", name)
		const nearest = "SELECT rowid FROM v WHERE e MATCH '[4,4]' AND k = 1"
		got := string(n.Command("", "sql", "-d", name, "-c", nearest))
		if !strings.Contains(got, "77") {
			t.Errorf("%s: the nearest is %s", name, got)
		}
	}
	restore("copy")
	n.Command("", "database", "drop", "copy", "--yes")

	n.Stop()
	n.Env = []string{"TRIVET_FAILPOINT=storage.database.apply=eio@1-2"}
	n.Start()
	if _, err := n.Try("", "sql", "-d", "shop", "-c", "DELETE FROM v"); err == nil {
		t.Fatal("a change that cannot be stored was acknowledged")
	}
	n.Wait("quarantining it", func() bool { return n.ListedDatabase().Quarantine != "" })
	n.Command("", "database", "drop", "shop", "--yes")
	restore("shop")
}

func TestRestoreKeepsRowsThatFailTheirConstraints(t *testing.T) {
	t.Parallel()
	n, backups := harness.NewNode(t), t.TempDir()
	n.Command("", "database", "add", "shop", "--dialect", "postgresql")
	n.Command("", "sql", "-d", "shop", "-c", `CREATE TABLE kind (id int PRIMARY KEY);
		CREATE TABLE t (n int, kind int, starts timestamptz CHECK (starts >= now()), author text CHECK (author = current_user));
		INSERT INTO t VALUES (-1, 7, now(), current_user);
		ALTER TABLE t ADD CHECK (n > 0) NOT VALID, ADD FOREIGN KEY (kind) REFERENCES kind NOT VALID`)

	n.BackUp(backups)
	n.Command("", "restore", backups, "--database", "shop", "--as", "restored")

	file := filepath.Join(t.TempDir(), "shop.sqlite")
	n.Command("", "database", "export", "shop", file)
	n.Command("", "database", "add", "imported", "--dialect", "postgresql")
	n.Command("", "database", "import", "imported", file)

	for _, name := range []string{"restored", "imported"} {
		for sql, want := range map[string]string{
			"SELECT n || '/' || kind FROM t":               "-1/7",
			"INSERT INTO t (n) VALUES (-1)":                "t_n_check",
			"INSERT INTO t (kind) VALUES (7)":              "t_kind_fkey",
			"INSERT INTO t (starts) VALUES ('2000-01-01')": "t_starts_check",
			"INSERT INTO t (author) VALUES ('other')":      "t_author_check",
		} {
			harness.WantAll(t, n.Outcome("sql", "-d", name, "-c", sql), want)
		}
	}
}
