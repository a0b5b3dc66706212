package bench

import (
	"fmt"
	"path/filepath"
	"testing"

	"trivet/internal/testkit/s3test"
	"trivet/test/internal/harness"
)

// BenchmarkShipAndTier measures deliveries in turns on a plain node, and on one that ships its
// encrypted log to S3 and moves mail there after TRIVET_BENCH_AFTER seconds (an hour).
func BenchmarkShipAndTier(b *testing.B) {
	s, s3, where := prepareSystem(b), s3test.Start(b), "s3://"+s3test.Bucket
	s.floors()
	nodes := map[string]*harness.Node{}
	for _, label := range []string{"off", "on"} {
		s.node = harness.SetUp(b, filepath.Join(s.dir, label))
		s.start()
		b.Cleanup(s.node.Stop)
		s.addAccounts()
		nodes[label] = s.node
	}
	on := harness.Office{Node: nodes["on"]}
	recipient := on.Value(on.Run("backup key "+filepath.Join(s.dir, "key")), "recipient")
	on.RunAgainst(s3, fmt.Sprintf("storage tier %s/tier --after %ds", where, harness.Number(b, "TRIVET_BENCH_AFTER", 3600)))
	on.RunAgainst(s3, "backup schedule "+where+"/backup --continuous --recipient "+recipient)
	on.Until("backup schedule", `"from"`)
	s.count *= 100 // the time ends a turn, so that it includes several uploads
	speed, cpu := map[string]float64{}, map[string]float64{}
	for range harness.Number(b, "TRIVET_BENCH_ROUNDS", 3) {
		for _, label := range []string{"off", "on"} {
			s.node, s.label = nodes[label], label+": "
			s.deliver(50)
			r := s.report.Rates[len(s.report.Rates)-1]
			speed[label], cpu[label] = speed[label]+r.PerSecond, cpu[label]+r.ServerCPU
		}
		on.ShippedSecond() // so that the last upload does not slow the other node
	}
	s.report.finish(b)
	b.ReportMetric(speed["on"]/speed["off"], "speed-on/off")
	b.ReportMetric(cpu["off"]/cpu["on"], "cpu-off/on")
}
