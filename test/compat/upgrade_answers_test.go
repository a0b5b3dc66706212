package compat

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// comparison is the output of `upgrade --check`.
type comparison struct {
	Compared    int
	Changes     []string
	NotCompared []string `json:"not_compared"`
}

// compareAnswers has the node's binary check the one under test.
func compareAnswers(n *harness.Node, flags ...string) (c comparison) {
	n.T.Helper()
	out := n.Command("", append([]string{"upgrade", "--check", harness.Binary}, flags...)...)
	if err := json.Unmarshal(out, &c); err != nil || strings.Contains(string(out), "s3cret") {
		n.T.Fatalf("got %s (%v), want JSON without a value", out, err)
	}
	wantNoCopies(n)
	return c
}

func wantNoCopies(n *harness.Node) {
	n.T.Helper()
	if left, _ := filepath.Glob(filepath.Join(n.Data, "upgrade-*")); left != nil {
		n.T.Errorf("copies are left: %v", left)
	}
}

// wantLines wants one line for each regular expression, and no other.
func wantLines(t *testing.T, got []string, want ...string) {
	t.Helper()
	missing := slices.DeleteFunc(slices.Clone(want), func(pattern string) bool {
		return slices.ContainsFunc(got, regexp.MustCompile(pattern).MatchString)
	})
	if len(missing) > 0 || len(got) != len(want) {
		t.Errorf("got\n%s\nwant %d lines; missing: %q", strings.Join(got, "\n"), len(want), missing)
	}
}

// defineDatabase gives ann a database that is named after its dialect.
func defineDatabase(n *harness.Node, dialect, sql string) {
	n.Command("", "database", "add", dialect, "--dialect", dialect, "--owner", "ann@"+domain)
	n.Command("", "sql", "-d", dialect, "-c", sql)
}

// differingViews answer by the release's version, so they differ between any two. %s is the old version.
const differingViews = `CREATE TABLE t (a text); INSERT INTO t VALUES ('s3cret');
	CREATE VIEW same AS SELECT * FROM t WHERE now() > '2020-01-01';
	CREATE VIEW release AS SELECT position('Trivet %s,' IN version()) > 0 AS is_old, a FROM t;
	CREATE VIEW dated AS SELECT now(), is_old FROM release;
	CREATE VIEW mine AS SELECT is_old FROM release WHERE current_user LIKE 'ann@%%';
	CREATE VIEW breaks AS SELECT (CASE WHEN is_old THEN '1' ELSE a END)::int AS n FROM release;
	CREATE VIEW sorted AS SELECT n FROM release, generate_series(1, 2) n ORDER BY CASE WHEN is_old THEN n ELSE -n END;
	CREATE VIEW unsorted AS SELECT CASE WHEN is_old THEN n ELSE 3 - n END AS n FROM release, generate_series(1, 2) n;
	CREATE SCHEMA other; CREATE MATERIALIZED VIEW other.kept AS SELECT is_old FROM release`

func checkComparesAnswers(t *testing.T, old string) {
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Binary: old}, "ann")
	n, release := c.Nodes[2], versionOf(t, old)

	defineDatabase(n, "postgresql", fmt.Sprintf(differingViews, release.Version))
	n.Command("", "schedule", "set", "ann@"+domain, "mail", "Files", "--cron=@yearly", "--sql=SELECT * FROM attachment")
	n.Command("", "schedule", "set", "ann@"+domain, "postgresql", "Tokyo", "--cron=@yearly", "--zone=Asia/Tokyo",
		"--sql=SELECT is_old FROM release WHERE current_setting('TimeZone') = 'Asia/Tokyo'")

	want := []string{"view release gives other rows", "view dated gives other rows", "view mine gives other rows",
		"view breaks fails only in the new release, with SQLSTATE 22P02", "view sorted gives the same rows in another order",
		"REFRESH of materialized view other.kept gives other rows", `scheduled query "Tokyo" of ann@.* gives other rows`}

	got := compareAnswers(n)
	// The old binary names no dialect for mail, so it gets the new default there, which the schedule does not.
	wantLines(t, got.Changes, append(want, `"Files" of ann@.* gives its columns other types`)...)
	wantLines(t, got.NotCompared)

	n.Binary = "" // the check must find the old binary by the node's process
	wantLines(t, compareAnswers(n).Changes, want...)
}

const endlessView = "CREATE VIEW endless AS WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n FROM c) SELECT count(*) FROM c"

// TestUpgradeCheckRunsStoredQueries compares this release with itself, on an encrypted node.
func TestUpgradeCheckRunsStoredQueries(t *testing.T) {
	t.Parallel()
	n := &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t), KeyFile: harness.NewKeyFile(t)}
	n.SetUp()
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	harness.SendAll(t, n.At("smtp"), 1, append(harness.MailsTo("ann", 2, 1000), harness.MailsTo("admin", 1, 1000)...))

	defineDatabase(n, "auto", endlessView+"; CREATE TABLE t (a int); INSERT INTO t VALUES (1)")
	defineDatabase(n, "sqlite", `CREATE VIEW "a b" AS SELECT 1; CREATE VIEW noise AS SELECT randomblob(1)`)
	defineDatabase(n, "postgresql", `CREATE TABLE t (a text); INSERT INTO t VALUES ('s3cret');
		CREATE FUNCTION luck() RETURNS float8 LANGUAGE plpgsql AS 'BEGIN RETURN random(); END';
		CREATE VIEW pick AS SELECT a FROM t ORDER BY luck() LIMIT 1;
		CREATE VIEW clock AS SELECT now();
		CREATE VIEW broken AS SELECT a::int FROM t;
		CREATE MATERIALIZED VIEW later AS SELECT a FROM t WITH NO DATA`)

	ann := n.Caller(t).Enter("ann", password)
	save := func(link, name, sql string) {
		ann.Ask("/sql/"+strings.Replace(link, "?", "/saved?", 1), "name", name, "sql", sql)
	}

	// Each of these queries fails unless it is read so that its condition holds.
	conditions := map[string]string{
		"mail?":                               "(SELECT count(*) FROM message) = 2 AND 'A' LIKE 'a' AND 'a' ~ 'a'",
		"mail?_dialect=postgresql":            "'A' NOT LIKE 'a' AND (SELECT count(*) FROM message) = 2",
		"mail?_dialect=auto":                  "'A' ILIKE 'a' AND 'a' GLOB 'a'",
		"auto?n=5&s=it's":                     "1 / 0 IS NULL AND :n = 5 AND :s = 'it''s'",
		"auto?_dialect=auto&_zone=Asia/Tokyo": "extract(hour FROM timestamptz '2026-01-01 00:00Z') = 9",
		"postgresql?day=2026-01-31":           ":day > date '2026-01-01' AND (SELECT count(*) FROM mail.message) = 2",
	}
	for link, condition := range conditions {
		save(link, link, "SELECT abs(CASE WHEN "+condition+" THEN 0 ELSE -9223372036854775807 - 1 END); -- overflows")
	}
	save("postgresql?", "unset", "SELECT * FROM t WHERE a = :a")
	save("postgresql?", "nested", "SELECT * FROM pick")
	save("postgresql?", "delete", "WITH d AS (DELETE FROM t RETURNING a) SELECT * FROM d")
	save("auto?", "delete", "WITH d AS (SELECT 1) DELETE FROM t")
	save("auto?", "script", "SELECT 1; COMMIT; DELETE FROM t")

	identity := filepath.Join(t.TempDir(), "identity")
	n.Command("", "backup", "key", identity)
	got := compareAnswers(n, "--old", n.Program(), "--identity", identity, "--compare-time=30s")

	wantLines(t, got.Changes)
	wantLines(t, got.NotCompared, "view endless: it does not end in time", "view noise: it is volatile", "view pick: it is volatile",
		"view clock: it is volatile", "view broken: it fails in both releases, with SQLSTATE 22P02", `"unset".*has no saved value`,
		`"nested".*volatile`, `postgresql: .*"delete".*it writes`, `auto: .*"delete".*it writes`, `"script".*it writes`)
	if want := len(conditions) + len([]string{"a b", "later"}); got.Compared != want {
		t.Errorf("compared %d, want %d", got.Compared, want)
	}
}

func TestUpgradeCheckSaysWhyItComparesNothing(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	defineDatabase(n, "auto", "CREATE VIEW v AS SELECT 1")

	wantLines(t, compareAnswers(n).NotCompared, "this node runs .* already")
	wantLines(t, compareAnswers(n, "--old", filepath.Join(t.TempDir(), "missing")).NotCompared, "is no release")

	backups := t.TempDir()
	n.BackUp(backups)
	n.Stop()
	if got := compareAnswers(n, "--backup", backups, "--old", n.Program()); got.Compared != 1 {
		t.Errorf("for a stopped node: got %+v, want the view compared", got)
	}
}

func TestInterruptedUpgradeCheckEndsItsCopy(t *testing.T) {
	t.Parallel()
	for _, signal := range []os.Signal{os.Interrupt, os.Kill} {
		n := harness.NewNode(t, "ann")
		defineDatabase(n, "auto", endlessView)
		check := n.Exec(t.Context(), "upgrade", "--check", n.Program(), "--old", n.Program(), "--data", n.Data)
		if err := check.Start(); err != nil {
			t.Fatal(err)
		}

		var status struct{ Listen map[string]string }
		n.Wait("serving the copy", func() bool {
			dirs, _ := filepath.Glob(filepath.Join(n.Data, "upgrade-*", "copy"))
			if dirs == nil {
				return false
			}
			out, err := (&harness.Node{Data: dirs[0]}).Try("", "cluster", "status")
			return err == nil && json.Unmarshal(out, &status) == nil
		})
		if host, _, _ := net.SplitHostPort(status.Listen["sql"]); host != "127.0.0.1" || len(status.Listen) != 1 {
			t.Errorf("the copy listens on %v, want only SQL on loopback", status.Listen)
		}

		check.Process.Signal(signal)
		if check.Wait() == nil {
			t.Errorf("%v: the check succeeds", signal)
		}
		n.Wait("without the copy's process", func() bool { return !harness.Answers(status.Listen["sql"]) })
		if signal == os.Interrupt {
			wantNoCopies(n)
		}
	}
}

func TestUpgradeCheckSurvivesAViewThatFillsTheDisk(t *testing.T) {
	t.Parallel()
	n := harness.SetUp(t, filepath.Join(harness.SmallDisk(t, "300m"), "data"))
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	defineDatabase(n, "sqlite", `CREATE VIEW huge AS WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c)
		SELECT zeroblob(100000), n FROM c ORDER BY -n`)

	wantLines(t, compareAnswers(n, "--old", n.Program()).NotCompared, "disk")
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 1, 1000))
}
