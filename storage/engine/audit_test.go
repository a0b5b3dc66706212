package engine_test

import (
	"context"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// TestAuditIsIndependentOfBatching has machines apply the same log in different batches: their audits
// agree, and one whose state differs does not.
func TestAuditIsIndependentOfBatching(t *testing.T) {
	need.FullRun(t)
	f := storagetest.NewFixture(t)
	ctx := context.Background()
	exercise(f)
	index, err := f.Audit(ctx)
	f.Must(err)
	a, err := f.AccountByAddress(ctx, "alice@example.org")
	f.Must(err)
	f.MustDeliver(storagetest.RawMessage(300, 400), a)

	want := audited(f, index)
	for _, n := range []int{1, 7, 1000} {
		g := storagetest.NewFixture(t)
		for rest := f.Log.Entries; len(rest) > 0; {
			batch := rest[:min(n, len(rest))]
			answers, err := g.Machine().Apply(batch)
			g.Must(err)
			if len(answers) != len(batch) {
				t.Fatalf("%d answers for %d entries", len(answers), len(batch))
			}
			rest = rest[len(batch):]
		}

		if got := audited(g, index); got.Sum != want.Sum || got.Index != index {
			t.Fatalf("batches of %d: the audit differs", n)
		}

		g.Exec("UPDATE account SET used_bytes = used_bytes + 1")
		again, err := g.Audit(ctx)
		f.Must(err)

		if again == index || audited(g, again).Tables["account"] == want.Tables["account"] {
			t.Fatal("the audit is unchanged after a counter was altered")
		}
	}
}

func audited(f *storagetest.Fixture, index uint64) engine.Checksum {
	f.T.Helper()
	f.Machine().AwaitAudits()

	sum, ok := f.AuditResult(index)
	if !ok {
		f.T.Fatalf("there is no audit as of %d", index)
	}
	return sum
}
