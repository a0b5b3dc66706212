package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestBenchApp is not parallel: it measures a handler with one query, in turns with workerd, or
// with the binary that TRIVET_BENCH_BESIDE names.
func TestBenchApp(t *testing.T) {
	need.Long(t, "make benchapps")
	if other := os.Getenv("TRIVET_BENCH_BESIDE"); other != "" {
		appBeside(t, other)
		return
	}
	const round = "3s"
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, harness.SiteFiles{"migrations/1.sql": harness.AppBenchSchema,
		"app.js": fmt.Sprintf(harness.AppBenchHandler, "env.DB.prepare(sql).bind(id).first()")})
	address, packages := freeport.Addr(t), harness.NPMPackage(t, "workerd@1.20261211.1")
	workerd := need.Command(t, filepath.Join(packages, "node_modules", harness.AppWorkerd, "bin/workerd"),
		"serve", "config.capnp")
	workerd.Dir = harness.SiteFiles{"config.capnp": fmt.Sprintf(harness.AppBenchConfig, address),
		"app.js": fmt.Sprintf(harness.AppBenchHandler+harness.AppBenchObject,
			"env.DB.getByName('db').first(sql, id)", harness.AppBenchSchema)}.Folder(t)
	workerd.Stderr = t.Output()
	if err := workerd.Start(); err != nil {
		t.Fatal(err)
	}
	defer workerd.Wait()
	defer workerd.Process.Kill()
	n.Wait("joined by workerd", func() bool { return harness.Answers(address) })
	fmt.Println("| server | requests/s | p99 | processor time per request |")
	for range 3 {
		appLoad(t, "Trivet", n.At("http"), n.Process.Process.Pid, round)
		appLoad(t, "workerd", address, workerd.Process.Pid, round)
	}
}

// appBeside compares the processor time with another binary's, for env.DB and for a D1 binding.
func appBeside(t *testing.T, other string) {
	var nodes []*harness.Node
	for _, binary := range []string{"", other} {
		n := harness.SetUpWith(t, binary, t.TempDir())
		n.Start()
		t.Cleanup(n.Stop)
		n.Command("", "site", "add", "club", "--host", harness.SiteHost)
		nodes = append(nodes, n)
	}
	for kind, config := range map[string]string{"env.DB": "", "D1": "main = 'app.js'\nd1_databases = [{binding = 'DB'}]"} {
		for _, n := range nodes {
			harness.SiteDeploy(n, harness.SiteFiles{"migrations/1.sql": harness.AppBenchSchema, "wrangler.toml": config,
				"app.js": fmt.Sprintf(harness.AppBenchHandler, "env.DB.prepare(sql).bind(id).first()")})
		}
		var ratios []float64
		for range 7 {
			ours := appLoad(t, "Trivet", nodes[0].At("http"), nodes[0].Process.Process.Pid, "1s")
			theirs := appLoad(t, "beside", nodes[1].At("http"), nodes[1].Process.Process.Pid, "1s")
			ratios = append(ratios, float64(ours)/float64(theirs))
		}
		fmt.Printf("%s: %.3f times the other's processor time\n", kind, median(ratios))
	}
}

// appWrkResult does not match a run with errors, which wrk lists before the rate.
var appWrkResult = regexp.MustCompile(`99%\s+(\S+)\s+(\d+) requests in .*\nRequests/sec:\s+(\d+)`)

// appLoad prints a row of results, and returns the processor time for a request.
func appLoad(t *testing.T, name, address string, pid int, round string) time.Duration {
	harness.SiteVisitorOf(t, address, "").Get("http://"+harness.SiteHost).Is(200, "Member ")
	before := processorTime(pid)
	output, err := need.Command(t, "wrk", "-t1", "-c16", "-d"+round, "--latency", "--timeout", "30s",
		"-H", "Host: "+harness.SiteHost, "http://"+address).CombinedOutput()
	m := appWrkResult.FindStringSubmatch(string(output))
	if m == nil {
		t.Fatalf("wrk: %v\n%s", err, output)
	}
	requests, _ := strconv.ParseInt(m[2], 10, 64)
	each := (processorTime(pid) - before) / time.Duration(max(requests, 1))
	fmt.Printf("| %s | %s | %s | %d µs |\n", name, m[3], m[1], each.Microseconds())
	return each
}

// TestBenchMailBesideQueries times deliveries while an application runs queries without end.
func TestBenchMailBesideQueries(t *testing.T) {
	need.Long(t, "make benchapps")
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": `export default { fetch(request, env, ctx) {
		ctx.waitUntil(env.DB.prepare(new URL(request.url).searchParams.get('into') +
			' WITH c(x) AS (SELECT 1 UNION ALL SELECT 1 FROM c) SELECT count(*) FROM c').run())
		return new Response()
	} }`, "migrations/1.sql": "CREATE TABLE t (n)"})
	n.Command("", "site", "promote", "club", "production", "staging")
	n.Command("", "site", "configure", "club", "--on", "staging", "--public")
	quiet := siteMedian(siteDeliveriesUnder(t, n, need.Command(t, "true")))
	for _, into := range []string{"", "", "INSERT+INTO+t"} {
		harness.NewSiteVisitor(n).Get("/?into=" + into).Is(200)
		harness.NewSiteVisitor(n).Get(harness.AppStaging + "/?into=" + into).Is(200)
	}
	begun, used := time.Now(), davProcessorTime(t, n.Process.Process.Pid)
	busy := siteMedian(siteDeliveriesUnder(t, n, need.Command(t, "true")))
	used = davProcessorTime(t, n.Process.Process.Pid) - used
	t.Logf("delivery: %.2f ms; beside four reads and two writes %.2f ms, the node on %.1f cores",
		quiet, busy, used.Seconds()/time.Since(begun).Seconds())
}
