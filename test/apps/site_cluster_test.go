package apps

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

const siteSize = 1000

// siteVersion has pages that all differ from those of other versions, and a script of its own. The
// padding makes a deployment many commands.
func siteVersion(version int) harness.SiteFiles {
	files, padding := harness.SiteFiles{siteScript(version): ""}, make([]byte, 4000)
	random := rand.NewChaCha8([32]byte{})
	for i := range siteSize {
		random.Read(padding)
		files[fmt.Sprint(i, ".html")] = fmt.Sprintf("%d %s", version, padding)
	}
	return files
}

func siteScript(version int) string { return fmt.Sprintf("main.a1b2c3d%d.js", version) }

func versionOf(a harness.SiteAnswer) int {
	first, _, _ := strings.Cut(a.Is(200).Text, " ")
	version, _ := strconv.Atoi(first)
	return version
}

// siteWatch reads pages of one node, and their scripts of another. A mixture would show as a page
// that is older than one before it, or as a file that is missing.
func siteWatch(ctx context.Context, pages, scripts harness.SiteVisitor) {
	for newest := 0; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		page, err := pages.Try("GET", fmt.Sprint("/", rand.IntN(siteSize)), "")
		if err != nil {
			continue // the node is down
		}
		if versionOf(page) < newest {
			pages.T.Errorf("version %d after %d", versionOf(page), newest)
		}
		newest = versionOf(page)
		if script, err := scripts.Try("GET", "/"+siteScript(newest), ""); err == nil {
			script.Is(200)
		}
	}
}

func siteShownEverywhere(c *harness.Cluster, version int) {
	c.T.Helper()
	for _, n := range c.Nodes {
		v := harness.NewSiteVisitor(n)
		for i := 0; i < siteSize && !n.Gone(); i += 9 {
			if got := versionOf(v.Get(fmt.Sprint("/", i))); got != version {
				c.T.Fatalf("page %d has version %d, want %d", i, got, version)
			}
		}
	}
}

func TestSiteSwitchOnThreeNodes(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"https"}})
	first, victim := c.Nodes[0], c.Nodes[2]
	first.Command("", "site", "add", "club", "--host", harness.SiteHost)
	harness.SiteDeploy(first, siteVersion(1))
	siteShownEverywhere(c, 1)
	ctx, stop := context.WithCancel(t.Context())
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer stop()
	for i, n := range c.Nodes {
		pages, scripts := harness.NewSiteVisitor(n), harness.NewSiteVisitor(c.Nodes[(i+1)%2])
		watchers.Go(func() { siteWatch(ctx, pages, scripts) })
	}
	restart := func(env ...string) {
		t.Helper()
		victim.Stop()
		victim.Env = env
		victim.Start()
		c.Settle()
	}
	// A start commits a few times too.
	const midway = "TRIVET_FAILPOINT=storage.pack.commit.after=kill@8"

	restart(midway) // the node that deploys dies
	if _, err := victim.Try("", "site", "deploy", "club", siteVersion(2).Folder(t)); err == nil {
		t.Fatal("the node outlived its deployment")
	}
	victim.Kill()
	siteShownEverywhere(c, 1)

	restart()
	restart(midway) // another one dies
	harness.SiteDeploy(first, siteVersion(3))
	victim.Kill() // if it lags so far that it still lives
	siteShownEverywhere(c, 3)
	restart()
	siteShownEverywhere(c, 3)

	restart(midway) // the leader dies, and the deployment goes on under the next
	c.HandOver(victim)
	harness.SiteDeploy(first, siteVersion(4))
	first.Wait("without its old leader", victim.Gone)
	victim.Kill()
	siteShownEverywhere(c, 4)
	restart()
	siteShownEverywhere(c, 4)

	stop()
	watchers.Wait()
	c.Nodes[1].Command("", "site", "rollback", "club")
	siteShownEverywhere(c, 3)
	harness.NewSiteVisitor(victim).Get("/seen-elsewhere").Is(404)
	if !strings.Contains(string(first.Plain("site", "log", "club")), "/seen-elsewhere") {
		t.Error("the log lacks the requests of another node")
	}
	siteRules(first, "[[rule]]\nproxy = ['http://%s']", victim.At("http"))
	harness.NewSiteVisitor(first).Get("/metrics").Is(508)
	harness.SiteDeploy(first, siteWithForm)
	harness.NewSiteVisitor(victim).Post("/contact", "name=Ann").Is(303)
	c.Agree()
}
