package harness

import "strings"

const AppStaging = "https://staging." + SiteHost

// AppEvaluator runs the body of a POST as that of its handler, and serves files otherwise.
const AppEvaluator = `const AsyncFunction = (async () => {}).constructor
export default { async fetch(request, env) {
  if (request.method !== 'POST') return env.FILES.fetch(request)
  const sql = (text: string, ...args) => env.DB.prepare(text).bind(...args)
  const run = AsyncFunction('env', 'sql', await request.text())
  return Response.json(await run(env, sql).catch(error => error.message) ?? null)
} }`

// AppSays fails the test unless a command prints some texts.
func AppSays(n *Node, command string, texts ...string) string {
	n.T.Helper()
	out := string(n.Command("", strings.Fields(command)...))
	for _, text := range texts {
		if !strings.Contains(out, text) {
			n.T.Errorf("%s lacks %q: %.2000s", command, text, out)
		}
	}
	return out
}

// AppWithErrors gives the site club an application that has failed twice, and returns a trace.
func AppWithErrors(n *Node) string {
	n.Command("sesame", "site", "set", "club", "TITLE=Club", "--secret", "API_KEY")
	SiteDeploy(n, SiteFiles{"app.ts": `export default { async fetch(request, env) {
		const count = await env.DB.prepare('SELECT 1 AS members').first()
		console.log('counted', count)
		throw new RangeError('<b> is not a member')
	} }`})
	v := SiteVisitorOf(n.T, n.At("http"), "")
	v.Get("http://" + SiteHost).Is(500).Lacks("RangeError")
	trace := v.Get("http://" + SiteHost + "/members").Header["X-Trivet-Trace"][0]
	n.Wait("tracing", func() bool { return strings.Contains(AppSays(n, "site trace club"), trace) })
	return trace
}

const (
	AppWorkerd = "@cloudflare/workerd-linux-64"

	AppBenchSchema = `CREATE TABLE IF NOT EXISTS member (id INTEGER PRIMARY KEY, name TEXT);
		WITH c(x) AS (SELECT 0 UNION ALL SELECT x + 1 FROM c LIMIT 1000)
		INSERT OR IGNORE INTO member SELECT x, 'Member ' || x FROM c`
	AppBenchHandler = `export default { async fetch(request, env) {
		const sql = 'SELECT * FROM member WHERE id = ?', id = Math.floor(Math.random() * 1000)
		return Response.json(await %s)
	} }`
	// In workerd, SQLite is that of a Durable Object, which is what D1 runs on there.
	AppBenchObject = `
		import { DurableObject } from 'cloudflare:workers'
		export class Database extends DurableObject {
			constructor(ctx, env) { super(ctx, env); ctx.storage.sql.exec(%q) }
			first(sql, id) { return this.ctx.storage.sql.exec(sql, id).one() }
		}`
	AppBenchConfig = `using Workerd = import "/workerd/workerd.capnp";
		const config :Workerd.Config = (
			sockets = [(name = "http", address = %q, http = (), service = "main")],
			services = [
				(name = "internet", network = (allow = [])),
				(name = "disk", disk = (path = ".", writable = true)),
				(name = "main", worker = (compatibilityDate = "2025-09-01",
					modules = [(name = "app.js", esModule = embed "app.js")],
					bindings = [(name = "DB", durableObjectNamespace = "Database")],
					durableObjectStorage = (localDisk = "disk"),
					durableObjectNamespaces = [
						(className = "Database", uniqueKey = "db", enableSql = true)]))]);`
)
