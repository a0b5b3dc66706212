package bench

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/test/internal/harness"
)

type scaleSize struct{ accounts, domains, databases, messages int }

// TestScale starts a node with long lists and a large mailbox, and pages and searches them.
// TRIVET_SCALE names a directory for the full size, which is built once and kept.
func TestScale(t *testing.T) {
	t.Parallel()
	size, dir := scaleSize{10_000, 1000, 2000, 500_000}, os.Getenv("TRIVET_SCALE")
	if dir == "" {
		size, dir = scaleSize{250, 120, 120, 1000}, t.TempDir()
	}

	data := filepath.Join(dir, "lists") // TestGrowth keeps its states in dir too
	if _, err := os.Stat(filepath.Join(data, "node.toml")); err != nil {
		size.build(t, harness.SetUp(t, data))
	}
	n := &harness.Node{T: t, Data: data, Listen: harness.UsualListeners(t)}
	n.Flags = []string{"--listen", n.ListenFlag()}
	t.Cleanup(n.Stop)
	for _, after := range []string{"a stop", "kill -9"} {
		if after == "kill -9" {
			n.Kill()
		}
		began := time.Now()
		n.Start()
		t.Logf("start after %s: %v of processor, %v", after, n.CPU(), time.Since(began))
		if n.CPU() > 2*time.Second {
			t.Error("that is more than 2 s")
		}
	}
	_, metrics := n.Asks("/metrics")
	t.Log(regexp.MustCompile(`(?m)^trivet_search.*`).FindAllString(metrics, -1))
	size.pages(t, n)
	size.commands(t, n)
}

// scaleMeasure logs what something costs the node.
func scaleMeasure(n *harness.Node, what string, do func() (bytes int)) {
	before, began := n.CPU(), time.Now()
	bytes := do()
	n.T.Logf("%-50s %8v of processor %8v %5d kB", what, n.CPU()-before,
		time.Since(began).Round(time.Millisecond), bytes/1000)
}

func (s scaleSize) pages(t *testing.T, n *harness.Node) {
	admin := n.Caller(t).Enter("admin", password)
	for _, c := range []struct {
		path, row string
		rows      int
	}{
		{"/admin", "<h1", 1},
		{"/admin/accounts", `scope="row"`, 100},
		{fmt.Sprint("/admin/accounts?accounts-offset=", s.accounts-5), `scope="row"`, 6},
		{"/admin/accounts?q=u00&accounts-offset=100", `"?accounts-offset=200&q=u00"`, 1},
		{"/admin/accounts?q=u0024", ">10 accounts<", 1},
		{"/admin/databases?databases-search=none", `name="databases-search"`, 1},
		{"/admin/domains", `scope="row"`, 100},
		{"/admin/domains?domains-search=D011", `scope="row"`, 10},
		{"/admin/addresses", `rel="next"`, 1},
		{"/admin/certificates", `scope="row"`, 100},
		{"/admin/databases", `scope="row"`, 100},
		{"/sql", `<li class="card"`, 100},
		{"/sql?databases-search=db011", `<li class="card"`, 10},
		{"/mail", "<main", 1},
	} {
		scaleMeasure(n, c.path, func() int {
			status, page, _ := admin.Ask(c.path)
			if rows := strings.Count(page, c.row); status != 200 || rows != c.rows {
				t.Errorf("%s: status %d, %d times %s, want %d", c.path, status, rows, c.row, c.rows)
			}
			return len(page)
		})
	}
}

func (s scaleSize) commands(t *testing.T, n *harness.Node) {
	for _, c := range []struct {
		line, first string
		rows        int
	}{
		{"account list", "admin@", s.accounts + 1},
		{"database list", "db0000", s.databases},
		{"account list --limit 100 --offset 101", "u00100@", 100},
		{"account list --search U0024 --offset 3", "u00243@", 7},
		{"account list --domain D0007.example --limit 2", "u00007@", 2},
		{"certificate list --search autoconfig.d011 --offset 9", "d0119.", 1},
		{"database list --search admin@ --offset 7 --limit 100", "db0007", 100},
		{"domain list --search d011 --limit 2", "d0110.", 2},
		{"alias list --search u00007", "info@d0007.", 1},
		{"database list --search db011", "db0110", 10},
	} {
		scaleMeasure(n, c.line, func() int {
			var rows []json.RawMessage
			out, err := n.Try("", strings.Fields(c.line)...)
			if json.Unmarshal(out, &rows) != nil || len(rows) != c.rows ||
				!strings.Contains(string(rows[0]), c.first) {
				t.Errorf("%s: %v, %d rows: %.200s", c.line, err, len(rows), out)
			}
			return len(out)
		})
	}
}

func (s scaleSize) build(t *testing.T, n *harness.Node) {
	s.addDomains(t, n.Data)
	n.Start()
	defer n.Stop()
	rows, settings := "", ""
	for i := range s.accounts {
		rows += fmt.Sprintf("u%05d@d%04d.example\n", i, i%s.domains)
		if i%1000 == 999 || i == s.accounts-1 {
			n.Command("address\n"+rows, "account", "import", "-", "--no-password")
			rows = ""
		}
	}
	for i := range s.domains {
		settings += fmt.Sprintf("alias.'info@d%04[1]d.example' = ['u%05[1]d@d%04[1]d.example']\n",
			i)
	}
	for i := range s.databases {
		settings += fmt.Sprintf("database.db%04d.owner = 'admin@%s'\n", i, domain)
	}
	run := func(stdin string, args ...string) {
		scaleMeasure(n, args[0], func() int {
			cmd := n.Exec(t.Context(), append(args, "--data", n.Data, "--json")...)
			cmd.Stdin = strings.NewReader(stdin)
			if out, err := cmd.CombinedOutput(); err != nil {
				t.Fatalf("%v: %.2000s\nRemove %s to begin again.", err, out, n.Data)
			}
			return 0
		})
	}
	run(settings, "settings", "apply", "-")
	const message = "From x@y Mon Nov  2 10:00:00 2026\n" +
		"From: x@y.test\nSubject: s%[1]d\n\nNo. %[1]d.\n\n"
	run("", "import", "mbox", harness.RepeatedFile(t, "INBOX", "", message, s.messages),
		"--account", "admin@"+domain)
	if got := n.MailboxSize("admin", "INBOX"); int(got) != s.messages {
		t.Fatalf("%d messages were imported", got)
	}
	s.checkIndex(t, n)
}

// checkIndex wants every message to be in the search index, or counted as waiting.
func (s scaleSize) checkIndex(t *testing.T, n *harness.Node) {
	out, _ := n.Try("", "doctor", "--offline")
	said := regexp.MustCompile(`\d+ messages indexed[^"]*`).FindString(string(out))
	var indexed, waiting int
	fmt.Sscanf(said, "%d messages indexed, %d waiting", &indexed, &waiting)
	t.Log("search index:", said)
	if indexed+waiting != s.messages {
		t.Errorf("there are %d", s.messages)
	}
}

// addDomains writes into the stopped node's state: `domain add` would make an RSA key for each.
func (s scaleSize) addDomains(t *testing.T, data string) {
	conn, err := sqlite.OpenConn(filepath.Join(data, "state", "mail.db"), sqlite.OpenReadWrite)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := sqlitex.ExecuteTransient(conn, `WITH RECURSIVE n(i) AS
		(SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT ?) INSERT INTO domain (id, name, created)
		SELECT i + 1, format('d%04d.example', i), unixepoch() * 1000 FROM n`,
		&sqlitex.ExecOptions{Args: []any{s.domains}}); err != nil {
		t.Fatal(err)
	}
}
