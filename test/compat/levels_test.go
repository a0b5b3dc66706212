package compat

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/test/internal/harness"
)

func wantLevel(n *harness.Node, kind, name string, level int) {
	n.T.Helper()
	type program struct {
		Name  string
		Level int
	}

	var all []program
	err := json.Unmarshal(n.Command("", "level", "list", kind, "--json"), &all)
	if !slices.Contains(all, program{name, level}) {
		n.T.Errorf("programs of the kind %s = %v, %v; want %s at level %d", kind, all, err, name, level)
	}
}

// TestProgramsKeepTheirMeaning opens a state of eb366cf with the Worker credit, the database books and
// the script main, and takes them through restores, copies and deployments.
func TestProgramsKeepTheirMeaning(t *testing.T) {
	t.Parallel()
	n := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data"), Listen: harness.UsualListeners(t)}
	unpack(t, "testdata/programs-eb366cf.tar.zst", n.Data)
	n.Flags = []string{"--listen", n.ListenFlag()}
	n.Start()
	t.Cleanup(n.Stop)
	n.Command("", "activate")

	backup := filepath.Join(t.TempDir(), "backup")
	n.Command("", "backup", backup)

	copiesKeepIsolation(n, backup)
	restoredScriptKeepsBrackets(n, backup)
	restoredSiteKeepsValues(n, backup)
}

func copiesKeepIsolation(n *harness.Node, backup string) {
	n.Command("", "restore", backup, "--database", "books", "--as", "back")
	wantIsolation(n, "back", "serializable")
	wantLevel(n, "database", "back", 10)

	file := filepath.Join(n.T.TempDir(), "new.db")
	n.Command("", "database", "add", "new", "--dialect", "postgresql")
	n.Command("", "database", "export", "new", file)
	n.Command("", "database", "import", "back", file)
	wantIsolation(n, "back", "serializable")

	n.Command("ALTER DATABASE new SET trivet.repeatable_read = serializable", "sql", "-d", "new")
	n.Command("", "database", "import", "new", file)
	wantIsolation(n, "new", "snapshot")
}

func wantIsolation(n *harness.Node, database, want string) {
	n.T.Helper()
	if got := string(n.Command("SHOW trivet.repeatable_read", "sql", "-d", database)); !strings.Contains(got, want) {
		n.T.Errorf("REPEATABLE READ in %s = %s, want %s", database, got, want)
	}
}

func restoredScriptKeepsBrackets(n *harness.Node, backup string) {
	n.Command("", "sieve", "deactivate", "admin@bar.test")
	n.Command("", "sieve", "remove", "admin@bar.test", "main")
	n.Command("", "restore", backup, "--account", "admin@bar.test")
	wantLevel(n, "sieve-script", "admin@bar.test/main", 10)
}

var creditWorker = harness.SiteFiles{
	"wrangler.toml": "main = 'main.js'\nd1_databases = [{binding = 'DB'}]",
	"logo.bin":      "logo",
	"main.js": `import logo from './logo.bin'
		export default { fetch: async (_, { DB }) => new Response(logo.constructor.name + ' ' +
			await DB.prepare('SELECT credit FROM customer WHERE id = ?').bind(4711).first('credit')) }`,
}

func restoredSiteKeepsValues(n *harness.Node, backup string) {
	visitor := harness.SiteVisitorOf(n.T, n.At("http"), "")
	deploy := "site deploy credit " + creditWorker.Folder(n.T)
	n.Command("", "site", "remove", "credit")
	n.Command("", "restore", backup, "--site", "credit")

	harness.AppSays(n, deploy, "trivet level set site credit 12")
	visitor.Get("http://credit.s.test").Is(200, "Uint8Array 50")

	forgetLevel(n, "credit")
	harness.AppSays(n, deploy, "the site keeps")
	visitor.Get("http://credit.s.test").Is(200, "Uint8Array 50")

	n.Command("", "level", "set", "site", "credit", "12")
	harness.AppSays(n, deploy, "now gives D1")
	visitor.Get("http://credit.s.test").Is(200, "ArrayBuffer null")

	forgetLevel(n, "credit")
	harness.AppSays(n, deploy, "credit")
	visitor.Get("http://credit.s.test").Is(200, "ArrayBuffer null")

	n.Command("", "level", "set", "site", "credit", "10")
	harness.SiteRefused(n, "behaves as at Cloudflare", "site", "promote", "credit", "production", "staging")
}

// forgetLevel makes the level of a site unknown, as an upgrade from 0c07adc does.
func forgetLevel(n *harness.Node, site string) {
	request := map[string]any{"kind": "site", "name": site, "level": 0}
	err := control.NewClient(datadir.Dir(n.Data)).Ask(n.T.Context(), "level.restore", request, &control.Nothing{})
	if err != nil {
		n.T.Fatal(err)
	}
}

func TestCheckNamesAnApplicationThatDoesNotStart(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	n.Command("", "site", "deploy", "club", harness.SiteFiles{"app.ts": `import { env } from 'cloudflare:workers'
		if (env.KEY) throw new Error('cannot use ' + env.KEY)
		export default { fetch: () => new Response() }`}.Folder(t))
	n.Command("very-secret-value", "site", "set", "club", "--secret", "KEY")
	n.Stop()

	got := string(n.Command("", "verify", "--changes"))
	if !strings.Contains(got, "site club (production): the application failed to start") || strings.Contains(got, "very-secret") {
		t.Errorf("got %s, want the application's failure without its secret", got)
	}
}
