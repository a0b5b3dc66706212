package sql

import (
	"fmt"
	"slices"
	"sync"
	"testing"
)

// TestTransactionsOfAllNodes: transactions that programs begin on any node come through at their first COMMIT, though all
// change the same table at once, as long as each looks at its own rows only.
func TestTransactionsOfAllNodes(t *testing.T) {
	t.Parallel()
	c := sqlCluster(t, 3)
	c.CreateDatabase("shop")
	c.Nodes[0].MustSQL("CREATE TABLE stock (id INTEGER PRIMARY KEY, n INTEGER, octets BLOB)", "INSERT INTO stock (id, n) VALUES (0, 0), (1, 0), (2, 0), (3, 0), (4, 0), (5, 0)")
	c.Settle()
	const each = 20
	var clients sync.WaitGroup
	for i := range 6 {
		clients.Go(func() {
			conn, err := c.Nodes[i%3].ConnectWhenThere("shop")
			if err != nil {
				t.Error(err)
				return
			}
			defer conn.Close(t.Context())
			for k := 1; k <= each; {
				_, failed, err := askSQL(conn, fmt.Sprintf("BEGIN; SELECT n, octets FROM stock WHERE id = %d; UPDATE stock SET n = %d, octets = x'00ff%02x' WHERE id = %d; COMMIT", i, k, k, i))
				switch {
				case err != nil:
					t.Error(err)
					return
				case failed == nil:
					k++
				case !slices.Contains(unavailable, failed.Code):
					t.Errorf("node %d: %v", i%3, failed)
					return
				default:
					askSQL(conn, "ROLLBACK")
				}
			}
		})
	}
	clients.Wait()
	if rows := c.Nodes[0].MustSQL("SELECT min(n), max(n) FROM stock"); fmt.Sprint(rows) != fmt.Sprintf("[[%d %d]]", each, each) {
		t.Errorf("%v", rows)
	}
	c.Agree()
}
