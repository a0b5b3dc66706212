package apps

import (
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"trivet/test/internal/harness"
)

// storageCases is the answer of testdata/storage when all its cases give workerd's results.
const storageCases = "31 cases pass"

func deployStorage(n *harness.Node, dialect string, flags ...string) {
	n.T.Helper()
	dir := harness.SiteFiles{"site.toml": fmt.Sprintf("dialect = %q\n", dialect)}.Folder(n.T)
	if err := os.CopyFS(dir, os.DirFS("testdata/storage")); err != nil {
		n.T.Fatal(err)
	}
	n.Command("", append([]string{"site", "deploy", "club", dir}, flags...)...)
	n.Command("", "site", "set", "club", "--limit", "cpu=10s", "--limit", "wall=5m")
}

func storageGet(n *harness.Node, path string) harness.SiteAnswer {
	return harness.SiteVisitorOf(n.T, n.At("http"), "").Get("http://" + harness.SiteHost + path)
}

func TestAppStorageOnThreeNodes(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{})
	leader := c.Leader()
	leader.Command("", "site", "add", "club", "--host", harness.SiteHost)
	deployStorage(leader, "postgresql")
	var clients sync.WaitGroup
	for _, n := range c.Nodes {
		n.Wait("the limits", func() bool { return strings.Contains(harness.AppSays(n, "site set club"), "5m0s") })
		clients.Go(func() {
			for range 5 {
				storageGet(n, "/increment").Is(200, "done")
			}
		})
	}
	clients.Wait()
	follower := c.Nodes[0]
	if follower == leader {
		follower = c.Nodes[1]
	}
	if count := storageGet(follower, "/file/count").Text; count != "15" {
		t.Errorf("15 conditional increments give %s", count)
	}
	storageGet(follower, "/drop/count").Is(200, "done")
	storageGet(follower, "/check").Is(200, storageCases)
	leader.Kill()
	for _, n := range c.Alive() {
		n.Wait("the value", func() bool { return storageGet(n, "/value/a").Text == "again" })
		n.Wait("the file", func() bool { return storageGet(n, "/file/big").Text == strings.Repeat("x", 5<<20+1)+"end" })
	}
}

func TestAppStorageIsKeptLikeTheDatabase(t *testing.T) {
	t.Parallel()
	const database = "site_club_production"
	n := harness.NewSiteNode(t)
	ahead := n.WithClock()
	deployStorage(n, "sqlite")
	storageGet(n, "/check").Is(200, storageCases)
	deployStorage(n, "sqlite", "--to", "staging")
	v := harness.NewSiteVisitor(n)
	v.Get(v.LogIn("admin").Ticket(harness.AppStaging)).Is(303)
	v.Get(harness.AppStaging+"/value/a").Is(200, "none")

	backups := t.TempDir()
	n.BackUp(backups)
	n.Command("", "database", "quota", database, "--size", "6M")
	storageGet(n, "/fill/f").Is(200, "quota")
	storageGet(n, "/drop/big").Is(200, "done")
	storageGet(n, "/fill/f").Is(200, "done")

	ahead("2h")
	n.Wait("the sweep", func() bool { // leaves a and B with one chunk each, and f with four
		return strings.Contains(string(n.Command("", "sql", "-d", database, "-c",
			"SELECT (SELECT count(*) FROM _cf_object) || '/' || count(*) FROM _cf_chunk")), `"3/6"`)
	})
	n.Command("", "restore", backups, "--database", database, "--as", "before")
	n.Command("", "site", "attach", "club", "before")
	storageGet(n, "/file/big").Is(200, "xxxend")
	storageGet(n, "/value/é").Is(200, "none") // restored, but expired
}
