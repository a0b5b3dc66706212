package sql

import (
	"fmt"
	"testing"

	"trivet/test/internal/harness"
)

func TestApplicationReadsAcknowledgedWrites(t *testing.T) {
	t.Parallel()
	c := newFreshCluster(t)
	c.leader.Command("", "site", "add", "club", "--host", harness.SiteHost)
	harness.SiteDeploy(c.leader, harness.SiteFiles{"app.ts": harness.AppEvaluator, "public/page.txt": "a file",
		"migrations/1.sql": "CREATE TABLE t (n); INSERT INTO t VALUES (0)"})
	c.Settle()

	const (
		home   = "http://" + harness.SiteHost
		rounds = 30
		read   = "return env.DB%s.prepare('SELECT n FROM t').raw()"
	)
	writer, reader := harness.SiteVisitorOf(t, c.leader.At("http"), ""), harness.SiteVisitorOf(t, c.followers[0].At("http"), "")
	for n := range rounds {
		writer.Post(home, fmt.Sprintf("return sql('UPDATE t SET n = %d').run()", n+1)).Is(200)
		reader.Post(home, fmt.Sprintf(read, "")).Is(200, fmt.Sprintf("[[%d]]", n+1))
	}

	c.followers[1].Kill()
	c.leader.Kill()
	reader.Post(home, fmt.Sprintf(read, "")).Is(200, "majority")
	reader.Post(home, fmt.Sprintf(read, ".withSession()")).Is(200, fmt.Sprintf("[[%d]]", rounds))
	reader.Get(home+"/page.txt").Is(200, "a file")
}
