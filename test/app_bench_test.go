package test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

const (
	appWorkerd = "@cloudflare/workerd-linux-64"

	appBenchSchema = `CREATE TABLE IF NOT EXISTS member (id INTEGER PRIMARY KEY, name TEXT);
		WITH c(x) AS (SELECT 0 UNION ALL SELECT x + 1 FROM c LIMIT 1000)
		INSERT OR IGNORE INTO member SELECT x, 'Member ' || x FROM c`
	appBenchHandler = `export default { async fetch(request, env) {
		const sql = 'SELECT * FROM member WHERE id = ?', id = Math.floor(Math.random() * 1000)
		return Response.json(await %s)
	} }`
	// In workerd, SQLite is that of a Durable Object, which is what D1 runs on there.
	appBenchObject = `
		import { DurableObject } from 'cloudflare:workers'
		export class Database extends DurableObject {
			constructor(ctx, env) { super(ctx, env); ctx.storage.sql.exec(%q) }
			first(sql, id) { return this.ctx.storage.sql.exec(sql, id).one() }
		}`
	appBenchConfig = `using Workerd = import "/workerd/workerd.capnp";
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

// TestBenchApp is not parallel: it measures a handler with one query, in turns with workerd.
func TestBenchApp(t *testing.T) {
	round := need.Variable(t, "TRIVET_BENCH_APP", "make benchapps")
	n := newSiteNode(t)
	siteDeploy(n, siteFiles{"migrations/1.sql": appBenchSchema,
		"app.js": fmt.Sprintf(appBenchHandler, "env.DB.prepare(sql).bind(id).first()")})
	address, packages := free(t), npmPackage(t, "workerd@1.20261211.1")
	workerd := exec.Command(filepath.Join(packages, "node_modules", appWorkerd, "bin/workerd"),
		"serve", "config.capnp")
	workerd.Dir = siteFiles{"config.capnp": fmt.Sprintf(appBenchConfig, address),
		"app.js": fmt.Sprintf(appBenchHandler+appBenchObject,
			"env.DB.getByName('db').first(sql, id)", appBenchSchema)}.folder(t)
	workerd.Stderr = t.Output()
	if err := workerd.Start(); err != nil {
		t.Fatal(err)
	}
	defer workerd.Wait()
	defer workerd.Process.Kill()
	n.wait("joined by workerd", func() bool { return answers(address) })
	fmt.Println("| server | requests/s | p99 | processor time per request |")
	for range 3 {
		appLoad(t, "Trivet", n.at("http"), n.process.Process.Pid, round)
		appLoad(t, "workerd", address, workerd.Process.Pid, round)
	}
}

// appWrkResult does not match a run with errors, which wrk lists before the rate.
var appWrkResult = regexp.MustCompile(`99%\s+(\S+)\s+(\d+) requests in .*\nRequests/sec:\s+(\d+)`)

func appLoad(t *testing.T, name, address string, pid int, round string) {
	siteVisitorOf(t, address, "").get("http://"+siteHost).is(200, "Member ")
	before := processorTime(pid)
	output, err := exec.Command("wrk", "-t1", "-c16", "-d"+round, "--latency", "--timeout", "30s",
		"-H", "Host: "+siteHost, "http://"+address).CombinedOutput()
	m := appWrkResult.FindStringSubmatch(string(output))
	if m == nil {
		t.Fatalf("wrk: %v\n%s", err, output)
	}
	requests, _ := strconv.ParseInt(m[2], 10, 64)
	each := (processorTime(pid) - before).Microseconds() / max(requests, 1)
	fmt.Printf("| %s | %s | %s | %d µs |\n", name, m[3], m[1], each)
}

// TestBenchMailBesideQueries times deliveries while an application runs queries without end.
func TestBenchMailBesideQueries(t *testing.T) {
	need.Variable(t, "TRIVET_BENCH_APP", "make benchapps")
	n := newSiteNode(t)
	siteDeploy(n, siteFiles{"app.ts": `export default { fetch(request, env, ctx) {
		ctx.waitUntil(env.DB.prepare(new URL(request.url).searchParams.get('into') +
			' WITH c(x) AS (SELECT 1 UNION ALL SELECT 1 FROM c) SELECT count(*) FROM c').run())
		return new Response()
	} }`, "migrations/1.sql": "CREATE TABLE t (n)"})
	n.command("", "site", "promote", "club", "production", "staging")
	n.command("", "site", "configure", "club", "--on", "staging", "--public")
	quiet := siteMedian(siteDeliveriesUnder(t, n, exec.Command("true")))
	for _, into := range []string{"", "", "INSERT+INTO+t"} {
		newSiteVisitor(n).get("/?into=" + into).is(200)
		newSiteVisitor(n).get(appStaging + "/?into=" + into).is(200)
	}
	begun, used := time.Now(), davProcessorTime(t, n.process.Process.Pid)
	busy := siteMedian(siteDeliveriesUnder(t, n, exec.Command("true")))
	used = davProcessorTime(t, n.process.Process.Pid) - used
	t.Logf("delivery: %.2f ms; beside four reads and two writes %.2f ms, the node on %.1f cores",
		quiet, busy, used.Seconds()/time.Since(begun).Seconds())
}
