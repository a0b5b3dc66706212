package cluster

import (
	"os"
	"path/filepath"
	"testing"

	"trivet/test/internal/harness"
)

// Without mail, the pack's index stays behind, so a node that starts seems to have applied nothing.
func TestRestartedNodeKeepsItsHistory(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Quiet: true})
	keeper, putBack, laggard := harness.Office{Node: c.Nodes[0]}, c.Nodes[1], harness.Office{Node: c.Nodes[2]}
	write := func(n harness.Office, sql string) {
		n.Wait("writing", func() bool {
			_, err := n.Try("", "sql", "-d", "shop", "-c", sql)
			return err == nil
		})
	}
	keeper.Run("database add --dialect auto shop")
	write(keeper, "CREATE TABLE IF NOT EXISTS t (x text)")

	putBack.Stop()
	snapshot := t.TempDir()
	keeper.Must(harness.Run(t, "cp", "-a", putBack.Data+"/.", snapshot))
	keeper.Must(os.Remove(filepath.Join(snapshot, "stamp"))) // so it cannot tell
	putBack.Start()

	laggard.Kill()
	write(keeper, "INSERT INTO t VALUES ('acknowledged')")
	keeper.Kill()
	putBack.Kill()

	putBack.Data = snapshot
	putBack.Launch()
	laggard.Start()
	write(laggard, "INSERT INTO t VALUES ('other')")

	keeper.Launch()
	keeper.Wait("halted or serving", func() bool { return logs(keeper.Node, "histories of")() || keeper.Ready() })
	if keeper.Ready() {
		t.Fatal("the node with the other history serves")
	}

	saved := t.TempDir()
	keeper.Wait("listening", logs(keeper.Node, `"msg":"ready"`))
	keeper.Run("backup " + saved)
	laggard.Run("restore " + saved + " --database shop --as rescued")
	laggard.Has(string(laggard.Command("", "sql", "-d", "rescued", "-c", "SELECT x FROM t")), "acknowledged", "!other")
}
