package backups

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"trivet/backup"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/health"
	"trivet/node/nodetest"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// shipping is a node with an encrypted continuous schedule, whose loops the test runs by hand.
type shipping struct {
	*shipper
	t      *testing.T
	reader *backup.Repository // has the secret key
}

func newShipping(t *testing.T, change ...func(*config.Settings)) *shipping {
	need.FullRun(t)
	s, f := New(nodetest.Replica(t, change...), nil, nil), &shipping{t: t}
	identity, recipient, err := backup.NewIdentity()
	f.must(err, os.WriteFile(s.Dir.SettingsFile(), nil, 0o600),
		s.Store.SetSetting(t.Context(), cluster.SettingAuthority, []byte("authority")))
	keys, err := backup.ParseIdentities(identity)
	f.must(err)
	_, err = s.scheduleBackups(t.Context(), Plan{Schedule: Schedule{Where: t.TempDir(), Continuous: true,
		Every: config.Duration(time.Hour), Keep: backup.Keep{Days: 1}, Recipients: []string{recipient}}})
	f.must(err)
	f.shipper = s.currentShipper(t.Context(), nil)
	t.Cleanup(func() { f.close() })
	f.reader, err = Open(f.schedule.Where, nil, keys)
	f.must(err)
	f.flush()
	f.must(s.backUp(t.Context()))
	f.flush()
	return f
}

func (f *shipping) must(errs ...error) {
	f.t.Helper()
	if err := errors.Join(errs...); err != nil {
		f.t.Fatal(err)
	}
}

func (f *shipping) flush() {
	await.True(f.t, "the log is shipped", func() bool {
		f.round(f.t.Context())
		return f.recorded.chainID == f.at.chainID && f.at.Index == f.Raft.Status().Applied
	})
}

// failOver forgets what a new leader would not know.
func (f *shipping) failOver() {
	f.close()
	f.shipper = f.currentShipper(f.t.Context(), nil)
}

func (f *shipping) write(size int) {
	f.must(f.Store.SetSetting(f.t.Context(), "filler", make([]byte, size+1)))
}

func (f *shipping) status() Status {
	status, err := f.Status(f.t.Context())
	f.must(err)
	return status
}

func (f *shipping) finds(want health.Status, key string) {
	f.t.Helper()
	if got := f.Judge(f.t.Context(), f.status()); got.Status != want || got.Found.Key != "finding."+key {
		f.t.Errorf("finding %+v, want %v %s", got, want, key)
	}
}

func (f *shipping) checksum() storage.Checksum {
	sum, err := f.Store.Checksum(f.t.Context())
	f.must(err)
	return sum
}

func (f *shipping) restores(at string, want storage.Checksum) {
	f.t.Helper()
	ctx := f.t.Context()
	point, err := f.reader.Locate(ctx, at)
	f.must(err)
	contents, err := f.reader.Read(ctx, point.Backup, f.t.TempDir())
	f.must(err)
	store, err := storage.Open(storage.Config{Dir: f.t.TempDir()})
	f.must(err)
	f.must(store.Machine().Restore(contents), Replay(ctx, f.reader, point, store, func(int64, int64) {}))
	found, err := store.Verify(ctx, nil)
	f.must(err, contents.Close(), store.Close())
	if found.Checksum.Sum != want.Sum || found.Checksum.Index != want.Index || len(found.Problems) > 0 {
		f.t.Errorf("%q: another state than that of index %d, at %d: %v", at, want.Index, found.Checksum.Index, found.Problems)
	}
}

// randomSteps returns changes to the state, mixed with backups, shipping and failovers.
func (f *shipping) randomSteps(random *rand.Rand) []func() {
	ctx, sql := f.t.Context(), &nodetest.SQLFixture{T: f.t, Store: f.Store}
	admin, err := f.Store.AccountByAddress(ctx, "admin@example.org")
	f.must(err, storagetest.ErrorOf(f.Store.CreateDatabase(ctx, "shop", admin.Address, 0)))
	sql.Shown("shop", "CREATE TABLE t (b BLOB)")
	deliver := func() {
		raw := storagetest.RawMessage(random.IntN(1e9), 1000<<random.IntN(11))
		content, err := f.Store.Prepare(ctx, bytes.NewReader(raw))
		f.must(err)
		_, err = f.Store.Deliver(ctx, storage.Delivery{Content: content, Received: time.Now(),
			Transaction: sha256.Sum256(raw), Recipients: []int64{admin.ID}})
		f.must(err, content.Close())
	}
	return []func(){deliver, deliver, f.flush, f.failOver,
		func() { sql.Shown("shop", fmt.Sprintf("INSERT INTO t VALUES (randomblob(%d))", random.IntN(20_000))) },
		func() { sql.Shown("shop", fmt.Sprint("DELETE FROM t WHERE rowid % 3 = ", random.IntN(3))) },
		func() { // refused if it exists
			_, _ = f.Store.CreateAccount(ctx, storage.NewAccount{Address: fmt.Sprint(random.IntN(5), "@example.org")})
		},
		func() { f.must(f.Store.Housekeep(ctx)) },
		func() {
			if random.IntN(4) == 0 {
				f.must(f.backUp(ctx))
			}
		},
	}
}

func TestRestoreToRandomMoments(t *testing.T) {
	random := seeds.Rand(1)
	f := newShipping(t, func(s *config.Settings) { s.PackSize = 100_000 })
	steps, moments := f.randomSteps(random), map[string]storage.Checksum{}
	for i := range 8 {
		for range 1 + random.IntN(20) {
			steps[random.IntN(len(steps))]()
		}
		f.must(f.Raft.Barrier(t.Context())) // an entry without a command
		sum := f.checksum()
		if i%2 == 0 {
			moments[fmt.Sprint(sum.Index)] = sum
		} else {
			moments[time.Now().Format(time.RFC3339Nano)] = sum
		}
	}
	f.write(1)
	f.flush()
	moments[""] = f.checksum()
	for at, sum := range moments {
		f.restores(at, sum)
	}
	point, err := f.repository.Locate(t.Context(), "")
	f.must(err)
	if err := f.repository.Replay(t.Context(), point, nil, nil); !errors.Is(err, backup.ErrKey) {
		t.Errorf("reading the log without the key: %v", err)
	}
}

func TestIdleLogAdvances(t *testing.T) {
	f := newShipping(t)
	sum, at := f.checksum(), time.Now().Format(time.RFC3339Nano)
	if _, err := f.reader.Locate(t.Context(), at); !errors.Is(err, backup.ErrRange) {
		t.Errorf("before a heartbeat: %v", err)
	}
	f.at.Until = f.at.Until.Add(-heartbeatAfter)
	await.Success(t, "a heartbeat is stored", func() error { return f.catchUp(t.Context()) })
	f.restores(at, sum)
}

func TestOutageAndGap(t *testing.T) {
	// This replica retains nothing, like one whose limit is exceeded.
	f := newShipping(t, func(s *config.Settings) { s.LogKeep, s.LogSnapshot = 1, 64<<10 })
	tmp := filepath.Join(f.schedule.Where, "tmp")
	f.must(os.RemoveAll(tmp), os.WriteFile(tmp, nil, 0o600))
	f.write(1)
	f.failingSince = time.Now().Add(-maxLag)
	f.round(t.Context())
	f.finds(health.Warn, "log-failed")
	f.at.Until = f.at.Until.Add(-staleAfter)
	f.round(t.Context())
	f.finds(health.Fail, "log-failed")

	for range 5 {
		f.write(64 << 10)
	}
	f.must(f.Raft.Snapshot(t.Context()), os.Remove(tmp))
	f.flush()
	f.finds(health.Warn, "log-no-base")
	if _, err := f.reader.Locate(t.Context(), ""); !errors.Is(err, backup.ErrRange) || f.status().Next.After(time.Now()) {
		t.Errorf("behind a gap: %v; the next backup is at %v", err, f.status().Next)
	}
	f.must(f.backUp(t.Context()))
	f.flush()
	f.restores("", f.checksum())

	f.must(os.RemoveAll(filepath.Join(f.schedule.Where, "log")))
	f.finds(health.OK, "backup-age")
	f.must(f.surveyLog(t.Context(), f.status()))
	f.finds(health.Warn, "log-no-base")
}

func TestRollbackBeginsAnotherLog(t *testing.T) {
	for _, lost := range []uint64{1, 100} { // the state has reused the lost indexes, or not yet
		f := newShipping(t)
		before := f.at
		_, err := f.repository.PutSegment(t.Context(), backup.Segment{Lineage: before.Lineage,
			After: before.Index, Last: before.Index + lost, Until: time.Unix(1, 0)}, nil)
		f.must(err)
		f.write(1)
		await.True(t, "the lineage changes", func() bool {
			f.failOver()
			f.round(t.Context())
			return f.at.Lineage != before.Lineage
		})
		f.finds(health.Fail, "backup-ahead")
	}
}
