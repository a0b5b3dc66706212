package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"trivet/test/internal/harness"
)

// BenchmarkDeliver measures deliveries alone, with the environment of
// BenchmarkSystem. TRIVET_BENCH_BESIDE names another binary, say that of an
// earlier commit: both are then measured in turns, so that what else the machine
// does meets both.
func BenchmarkDeliver(b *testing.B) {
	s := prepareSystem(b)
	s.floors()
	nodes := map[string]*harness.Node{"": harness.SetUp(b, filepath.Join(s.dir, "data"))}
	order := []string{""}
	if other := os.Getenv("TRIVET_BENCH_BESIDE"); other != "" {
		nodes["beside: "] = harness.SetUpWith(b, other, filepath.Join(s.dir, "beside"))
		order = append(order, "beside: ")
	}
	for _, n := range nodes {
		s.node = n
		s.start()
		b.Cleanup(n.Stop)
		s.addAccounts()
	}
	for round := range harness.Number(b, "TRIVET_BENCH_ROUNDS", 1) {
		for _, connections := range concurrency {
			for _, label := range order {
				s.node, s.label = nodes[label], label
				if round > 0 {
					s.label = fmt.Sprintf("%sround %d: ", label, round+1)
				}
				s.deliver(connections)
			}
		}
	}
	s.report.finish(b)
}
