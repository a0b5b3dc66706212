package test

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
)

// storageCases is the answer of testdata/storage when all its cases give workerd's results.
const storageCases = "31 cases pass"

func deployStorage(n *node, dialect string, flags ...string) {
	n.t.Helper()
	dir := siteFiles{"site.toml": fmt.Sprintf("dialect = %q\n", dialect)}.folder(n.t)
	if err := os.CopyFS(dir, os.DirFS("testdata/storage")); err != nil {
		n.t.Fatal(err)
	}
	n.command("", append([]string{"site", "deploy", "club", dir}, flags...)...)
	n.command("", "site", "set", "club", "--limit", "cpu=10s", "--limit", "wall=5m")
}

func storageGet(n *node, path string) siteAnswer {
	return siteVisitorOf(n.t, n.at("http"), "").get("http://" + siteHost + path)
}

func TestAppStorageOnThreeNodes(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, clusterOptions{})
	leader := c.leader()
	leader.command("", "site", "add", "club", "--host", siteHost)
	deployStorage(leader, "postgresql")
	var clients sync.WaitGroup
	for _, n := range c.nodes {
		n.wait("the limits", func() bool { return strings.Contains(appSays(n, "site set club"), "5m0s") })
		clients.Go(func() {
			for range 5 {
				storageGet(n, "/increment").is(200, "done")
			}
		})
	}
	clients.Wait()
	follower := c.nodes[0]
	if follower == leader {
		follower = c.nodes[1]
	}
	if count := storageGet(follower, "/file/count").text; count != "15" {
		t.Errorf("15 conditional increments give %s", count)
	}
	storageGet(follower, "/drop/count").is(200, "done")
	storageGet(follower, "/check").is(200, storageCases)
	leader.kill()
	for _, n := range c.alive() {
		n.wait("the value", func() bool { return storageGet(n, "/value/a").text == "again" })
		n.wait("the file", func() bool { return storageGet(n, "/file/big").text == strings.Repeat("x", 5<<20+1)+"end" })
	}
}

func TestAppStorageIsKeptLikeTheDatabase(t *testing.T) {
	t.Parallel()
	const database = "site_club_production"
	n := newSiteNode(t)
	ahead := n.withClock()
	deployStorage(n, "sqlite")
	storageGet(n, "/check").is(200, storageCases)
	deployStorage(n, "sqlite", "--to", "staging")
	v := newSiteVisitor(n)
	v.get(v.logIn("admin").ticket(appStaging)).is(303)
	v.get(appStaging+"/value/a").is(200, "none")

	backups := t.TempDir()
	n.backUp(backups)
	n.command("", "database", "quota", database, "--size", "6M")
	storageGet(n, "/fill/f").is(200, "quota")
	storageGet(n, "/drop/big").is(200, "done")
	storageGet(n, "/fill/f").is(200, "done")

	ahead("2h")
	n.wait("the sweep", func() bool { // leaves a and B with one chunk each, and f with four
		return strings.Contains(string(n.command("", "sql", "-d", database, "-c",
			"SELECT (SELECT count(*) FROM _cf_object) || '/' || count(*) FROM _cf_chunk")), `"3/6"`)
	})
	n.command("", "restore", backups, "--database", database, "--as", "before")
	n.command("", "site", "attach", "club", "before")
	storageGet(n, "/file/big").is(200, "xxxend")
	storageGet(n, "/value/é").is(200, "none") // restored, but expired
}
