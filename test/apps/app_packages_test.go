package apps

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const (
	appPackagesWrangler = `{"name": "uses", "main": "index.js", "compatibility_date": "2026-06-01",
		"compatibility_flags": ["nodejs_compat"]}`
	appPackagesWorkerd = `using Workerd = import "/workerd/workerd.capnp";
		const config :Workerd.Config = (
			sockets = [(name = "http", address = %q, http = (), service = "main")],
			services = [(name = "internet", network = (allow = [])),
				(name = "main", worker = (compatibilityDate = "2026-06-01",
					compatibilityFlags = ["nodejs_compat"],
					modules = [(name = "index.js", esModule = embed "out/index.js")]))]);`
	appPackagesHandler = `export default { async fetch(request) {
		try { return Response.json(await %s) }
		catch (error) { return new Response(error + '\n' + error.stack, { status: 500 }) }
	} }`
)

// appPackagesRefused holds the errors of the uses that are known not to run.
var appPackagesRefused = map[string]string{
	"ethers": "limit exceeded: processor time", // elliptic curves in the interpreter
}

// TestAppPackages runs a use of each package in workerd, and in Trivet with the default limits.
// TRIVET_PACKAGES names a directory whose node_modules has them and wrangler.
func TestAppPackages(t *testing.T) {
	dir := need.Variable(t, "TRIVET_PACKAGES", "make packages")
	uses, err := txtar.ParseFile("testdata/packages/uses.txt")
	if err != nil {
		t.Fatal(err)
	}
	workerd, n := appUsesInWorkerd(t, dir, uses.Files), harness.NewSiteNode(t)
	for _, use := range uses.Files {
		t.Run(use.Name, func(t *testing.T) {
			want := harness.SiteVisitorOf(t, workerd, "").Get("http://" + harness.SiteHost + "/" + use.Name).Is(200)
			project := appProjectIn(t, dir, harness.SiteFiles{"use.js": string(use.Data),
				"index.js": "import use from './use.js'\n" + fmt.Sprintf(appPackagesHandler, "use()")})
			_, err := n.Try("", "site", "deploy", "club", project)
			got := fmt.Sprint(err)
			if err == nil {
				got = harness.NewSiteVisitor(n).Get("/").Text
			}
			if refusal := appPackagesRefused[use.Name]; refusal != "" && strings.Contains(got, refusal) {
				t.Log("does not run: ", refusal)
			} else if got != want.Text {
				t.Errorf("\n Trivet  %.700s\n workerd %.700s", got, want.Text)
			}
		})
	}
}

// appProjectIn returns a Workers project that has the packages installed in dir.
func appProjectIn(t *testing.T, dir string, files harness.SiteFiles) string {
	files["wrangler.json"] = appPackagesWrangler
	project := files.Folder(t)
	err := os.Symlink(filepath.Join(dir, "node_modules"), filepath.Join(project, "node_modules"))
	if err != nil {
		t.Fatal(err)
	}
	return project
}

// appUsesInWorkerd bundles all uses with wrangler, and returns the address of a workerd with them.
func appUsesInWorkerd(t *testing.T, dir string, uses []txtar.File) string {
	address := freeport.Addr(t)
	files := harness.SiteFiles{"config.capnp": fmt.Sprintf(appPackagesWorkerd, address)}
	var routes strings.Builder
	for _, use := range uses {
		files[use.Name+".js"] = string(use.Data)
		fmt.Fprintf(&routes, "'/%s': () => import('./%[1]s.js'),", use.Name)
	}
	files["index.js"] = fmt.Sprintf(appPackagesHandler,
		"(await {"+routes.String()+"}[new URL(request.url).pathname]()).default()")
	wrangler := need.Command(t, dir+"/node_modules/.bin/wrangler", "deploy", "--dry-run", "--outdir=out")
	wrangler.Dir = appProjectIn(t, dir, files)
	wrangler.Env = append(os.Environ(), "WRANGLER_SEND_METRICS=false", "WRANGLER_HIDE_BANNER=true",
		"WRANGLER_SEND_ERROR_REPORTS=false")
	if output, err := wrangler.CombinedOutput(); err != nil {
		t.Fatalf("wrangler: %v\n%s", err, output)
	}
	workerd := need.CommandContext(t.Context(), t, dir+"/node_modules/"+harness.AppWorkerd+"/bin/workerd", "serve", "config.capnp")
	workerd.Dir, workerd.Stderr = wrangler.Dir, os.Stderr
	if err := workerd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { workerd.Wait() })
	await.Success(t, "workerd", func() error {
		if !harness.Answers(address) {
			return fmt.Errorf("nothing listens on %s", address)
		}
		return nil
	})
	return address
}

// Interpreted, each of these hashes takes several times the limit.
func TestAppHashesPasswordsNatively(t *testing.T) {
	t.Parallel()
	project := appProjectIn(t, harness.NPMPackage(t, "bcryptjs@3.0.3 @noble/hashes@2.5.1"), harness.SiteFiles{
		"package.json": `{"type": "module"}`,
		"index.js": `import bcrypt from 'bcryptjs'
		import { argon2id } from '@noble/hashes/argon2.js'
		import { pbkdf2Async } from '@noble/hashes/pbkdf2.js'
		import { scryptAsync } from '@noble/hashes/scrypt.js'
		import { sha256 } from '@noble/hashes/sha2.js'
		const salt = '$2b$10$abcdefghijklmnopqrstuu', cheap = salt.replace('10', '04')
		export default { fetch: async () => Response.json([
			await bcrypt.hash('pässword', salt),
			['', 'long'.repeat(30)].map(password => bcrypt.hashSync(password, cheap)),
			await scryptAsync('pässword', salt, { N: 16384, r: 8, p: 1 }),
			await pbkdf2Async(sha256, 'pässword', salt, { c: 50000 }),
			argon2id('pässword', salt, { t: 2, m: 8192, p: 2 }),
			argon2id('pässword', salt, { t: 1, m: 8, p: 1, key: 'not native' }),
		]) }`})
	node := need.Command(t, "node", "-e",
		`import('./index.js').then(m => m.default.fetch()).then(r => r.text()).then(console.log)`)
	node.Dir = project
	want, err := node.Output()
	if err != nil {
		t.Fatal(err)
	}
	n := harness.NewSiteNode(t)
	n.Command("", "site", "deploy", "club", project)
	n.Command("", "site", "set", "club", "--limit", "cpu=3s")
	harness.NewSiteVisitor(n).Get("/").Is(200, strings.TrimSpace(string(want)))
}
