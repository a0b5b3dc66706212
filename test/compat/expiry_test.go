package compat

import (
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// TestNoKindOfDataExpiresByADoubtfulClock uses the newest release's state, because that has data of
// every feature. It compares all tables, so it covers kinds of expiry that are added later.
func TestNoKindOfDataExpiresByADoubtfulClock(t *testing.T) {
	t.Parallel()
	r, trusted := releases[len(releases)-1], false
	n := r.newProbe(t, r.unpack(t, "data"), "data").node
	n.Command("", "verify") // replays the log
	f := storagetest.OpenFixture(t, n.Data, func(c *storage.Config) {
		c.MayExpire = func() bool { return trusted }
	})
	defer f.Close()
	_, err := f.Machine().Apply([]storage.Entry{{Index: 1 << 40}}) // continues after the log, as a restore does
	f.Must(err)
	housekeepAfter := func(d time.Duration) map[string]string {
		f.Clock.Advance(d)
		f.Must(f.Housekeep(t.Context()))
		sum, err := f.Checksum(t.Context())
		f.Must(err)
		delete(sum.Tables, "request") // ages by the monotonic clock
		return sum.Tables
	}
	changed := func(before, after map[string]string) (tables []string) {
		for table := range before {
			if before[table] != after[table] {
				tables = append(tables, table)
			}
		}
		return tables
	}
	housekeepAfter(r.stored.Sub(f.Clock.Now()))
	before := housekeepAfter(2 * time.Hour) // collects the garbage

	if tables := changed(before, housekeepAfter(20*365*24*time.Hour)); tables != nil {
		t.Errorf("a doubtful clock has changed %v", tables)
	}
	trusted = true
	tables := changed(before, housekeepAfter(0))
	t.Logf("a trusted clock changes %v", tables)
	if len(tables) < 10 {
		t.Error("the state has too little that expires")
	}
}
