package compat

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// beginUpgrade runs `trivet upgrade` of the binary tool. next returns each node that it wants
// upgraded, finish the file with the steps of a downgrade.
func beginUpgrade(c *harness.Cluster, tool string) (next func() *harness.Node, finish func() string) {
	named := map[string]*harness.Node{}
	for _, n := range c.Nodes {
		s, err := n.Status()
		if err != nil {
			c.T.Fatal(err)
		}
		named["next "+s.Node] = n
	}
	cmd := (&harness.Node{Binary: tool}).Exec(c.T.Context(), "upgrade", harness.Binary, "--run", "echo next $TRIVET_NODE",
		"--timeout", "2m", "--json", "--data", c.Nodes[0].Data)
	var out bytes.Buffer
	cmd.Stdout = &out
	said, _ := cmd.StderrPipe()
	if err := cmd.Start(); err != nil {
		c.T.Fatal(err)
	}
	lines := bufio.NewScanner(said)
	next = func() *harness.Node {
		for lines.Scan() {
			c.T.Log(lines.Text())
			if named[lines.Text()] != nil {
				return named[lines.Text()]
			}
		}
		c.T.Fatal("the upgrade has ended early")
		return nil
	}
	return next, func() string {
		var r struct {
			Upgraded []string
			WayBack  string `json:"way_back"`
		}
		if err := cmd.Wait(); err != nil || json.Unmarshal(out.Bytes(), &r) != nil ||
			len(r.Upgraded) != len(c.Nodes) {
			c.T.Fatalf("upgrade: %v: %s", err, &out)
		}
		return r.WayBack
	}
}

// checkWayBack has the old release restore what the upgrade has kept.
func checkWayBack(t *testing.T, old, file string) {
	steps, err := os.ReadFile(file)
	found := regexp.MustCompile(`trivet restore '(.+)' --at (\S+)`).FindStringSubmatch(
		string(steps))
	if found == nil {
		t.Fatalf("%v: %s", err, steps)
	}
	back := &harness.Node{T: t, Binary: old, Data: t.TempDir()}
	back.Command("", "restore", found[1], "--at", found[2])
	back.Command("", "verify")
}

func TestUpgradeCheck(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t, "ann")
	harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("ann", 3, 1000))
	n.Command("", "database", "add", "shop", "--dialect", "auto")
	out := string(n.Command("", "upgrade", "--check", n.Program()))
	if !strings.Contains(out, `"messages":3,`) || !strings.Contains(out, `"databases":1,`) {
		t.Errorf("it finds %s", out)
	}
	backups, lossy := t.TempDir(), filepath.Join(t.TempDir(), "lossy")
	n.Command("", "backup", backups)
	script := fmt.Sprintf("#!/bin/sh\n%s \"$@\" | sed 's/\"messages\":3/\"messages\":2/'",
		n.Program())
	syscall.ForkLock.RLock() // a child of another test would keep the file busy
	err := os.WriteFile(lossy, []byte(script), 0o755)
	syscall.ForkLock.RUnlock()
	if err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"it finds 2 messages": {"--check", lossy, "--backup", backups},
		"no later release":    {"--check", "/bin/true"},
		"already":             {n.Program()},
	} {
		_, err := n.Try("", append([]string{"upgrade"}, args...)...)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v: %v", args, err)
		}
	}
	if left, _ := filepath.Glob(filepath.Join(n.Data, "upgrade-*")); left != nil {
		t.Errorf("copies are left: %v", left)
	}
}

// scheduleSurvivesTheWayBack has the old release restore a backup, and sets the schedule as the check or that restore says.
func scheduleSurvivesTheWayBack(t *testing.T, old string) {
	n, where := harness.StartCluster(t, 1, harness.ClusterOptions{Binary: old}).Nodes[0], t.TempDir()
	n.Command("", "backup", "schedule", where, "--every", "6h", "--days", "30")
	n.Wait("backed up", func() bool {
		out, _ := n.Try("", "backup", "list", where) // it fails before the first backup
		return bytes.Contains(out, []byte(`"id"`))
	})

	n.Binary = ""
	said := n.Command("", "upgrade", "--check", n.Program())
	n.Stop()

	n.Binary, n.Data = old, t.TempDir()
	said = append(said, n.Command("", "restore", where, "--listen", n.ListenFlag())...)
	step := regexp.MustCompile(`trivet (backup schedule \S+ --every [^"]*)`).FindSubmatch(said)
	if step == nil {
		t.Fatalf("no step for the schedule in %s", said)
	}

	n.Start()
	n.Command("", strings.Fields(string(step[1]))...)
	harness.Office{Node: n}.Run("backup schedule", fmt.Sprintf(`"every":%d`, 6*time.Hour), `"days":30`)
}

// checkIsQuietAboutWhatStays has programs that fail under both releases, and data that no correction concerns.
func checkIsQuietAboutWhatStays(t *testing.T, old string) {
	n := harness.StartCluster(t, 1, harness.ClusterOptions{Binary: old}, "ann").Nodes[0]
	const broken = `CREATE TABLE t (a); CREATE TABLE gone (a); CREATE VIEW broken AS SELECT * FROM gone;
		CREATE TRIGGER copy AFTER INSERT ON t BEGIN DELETE FROM gone; END; DROP TABLE gone`

	defineDatabase(n, "sqlite", broken)
	n.Command("", "backup", "schedule", t.TempDir(), "--plain")
	if out, err := n.Exec(t.Context(), "sendmail", "--data", n.Data, "ann@"+domain).CombinedOutput(); err != nil {
		t.Fatalf("sendmail: %v: %s", err, out)
	}

	defineDatabase(n, "postgresql", `CREATE TABLE t (a int, b int); INSERT INTO t VALUES (1, 2);
		ALTER TABLE t ADD CHECK (a > 1) NOT VALID;
		CREATE MATERIALIZED VIEW totals AS SELECT a, b, count(*) FROM t GROUP BY ROLLUP (a, b);
		CREATE TABLE bill (id int, note text); CREATE FUNCTION owed() RETURNS SETOF bill LANGUAGE sql STABLE AS 'SELECT * FROM bill';
		CREATE VIEW listed AS SELECT * FROM owed(); ALTER TABLE bill RENAME note TO remark`)
	wantLines(t, compareAnswers(n).Changes)

	n.Command("", "sql", "-d", "postgresql", "-c", "CREATE FUNCTION broken() RETURNS void LANGUAGE plpgsql AS 'BEGIN DELETE FROM gone; END'")
	n.Binary = ""
	wantLines(t, compareAnswers(n).Changes)
}
