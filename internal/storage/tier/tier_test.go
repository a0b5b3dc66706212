package tier_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/internal/storage/tier"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/storagetest"
)

const large = 300_000 // three chunks

func TestOldMailMovesAndReturns(t *testing.T) {
	f := newFixture(t)
	f.MustAppend(f.inbox, storagetest.RawMessage(-1, 500), 0)
	ids := f.addOld(500, large)
	f.later(time.Minute) // seals the pack
	f.addOld(20_000, large)
	reading, err := f.OpenBody(f.ctx, ids[1])
	f.Must(err)
	defer reading.Close()
	f.Must(f.work())
	f.awaitSmallPacks()
	f.has(4, 1, 1)
	var read bytes.Buffer
	if err := reading.WriteRange(&read, 0, reading.Size()); err != nil || !bytes.Equal(read.Bytes(), f.want[ids[1]]) {
		t.Errorf("a body that was opened before its move: %v", err)
	}
	for _, data := range f.cloud.objects() {
		if bytes.Contains(data[:100], []byte("\x28\xb5\x2f\xfd")) {
			t.Error("the object starts with a zstd frame, so it is not encrypted")
		}
	}
	f.intact()

	f.Must(f.Tier.Configure(f.ctx, policy("second")))
	f.Must(f.work())
	f.has(4, 1, 2)
	f.Must(f.Tier.Configure(f.ctx, tier.Policy{}))
	f.Must(f.work())
	f.has(0, 9, 2)
	f.later(day + time.Minute)
	f.Must(f.work())
	if len(f.cloud.files) > 0 || f.Count("SELECT count(*) FROM tier_place") > 0 {
		t.Errorf("%d files or the credentials are left", len(f.cloud.files))
	}
	f.intact()
	if f.Replayed(7).Sum != f.Tables() {
		t.Error("a replay of the log gives another state")
	}
	f.remove(ids...)
	f.has(0, 5, 0)
}

func TestPacksShrinkAfterAReader(t *testing.T) {
	f := newFixture(t)
	f.addOld(500, large)
	f.later(time.Minute) // seals the pack
	backup, err := f.Machine().StreamWhole(f.ctx, nil)
	f.Must(err)
	f.Must(f.work())
	f.Must(backup.Close())
	f.addOld(500)
	f.Must(f.work()) // starts the next checkpoint at once
	f.awaitSmallPacks()
}

func TestNothingIsDeletedBeforeItWasReadBack(t *testing.T) {
	for name, fault := range map[string]func(f *fixture, data []byte){
		"damaged upload": func(_ *fixture, data []byte) { data[len(data)-1]++ },
		"failed upload":  func(f *fixture, _ []byte) { f.cloud.with(func() { f.cloud.down = true }) },
		"turned off":     func(f *fixture, _ []byte) { f.Must(f.Tier.Configure(f.ctx, tier.Policy{})) },
		"another leader has given up on it": func(f *fixture, _ []byte) {
			f.cloud.with(func() { f.cloud.down = true })
			_ = f.work()
			f.cloud.with(func() { f.cloud.down = false })
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.addOld(500, large)
			f.cloud.putting = func(data []byte) { fault(f, data) }
			if _, err := f.Tier.NewMover().Step(f.ctx); err == nil {
				t.Error("no failure is reported")
			}
			f.has(0, 4, len(f.cloud.objects()))
			f.cloud.with(func() { f.cloud.down = false })
			f.Must(f.Tier.Configure(f.ctx, policy("first")))
			f.later(day + time.Minute)
			f.Must(f.work())
			f.has(2, 0, 1) // the orphan is gone
			f.intact()
		})
	}
}

func TestLeaderDiesBeforeReleasing(t *testing.T) {
	f := newFixture(t)
	f.addOld(500)
	f.Must(f.work())
	g := open(t, storagetest.EmptyState(t), f.cloud)
	f.Must(storagetest.ErrorOf(g.Machine().Apply(f.Log.Entries[:len(f.Log.Entries)-1])))
	g.has(1, 1, 1)
	f.Must(g.work())
	g.has(1, 0, 1)
}

func TestOutage(t *testing.T) {
	f := newFixture(t)
	ids := f.addOld(500, large)
	f.Must(f.work())
	f.cloud.with(func() { f.cloud.down = true })
	if v, _ := f.Verify(f.ctx, nil); len(v.Problems) == 0 {
		t.Error("verify succeeds without having read the moved bodies")
	}
	for _, id := range ids {
		_, err := f.OpenBody(f.ctx, id)
		if storage.KindOf(err) != storage.KindUnavailable || strings.Contains(err.Error(), "secret") {
			t.Errorf("open: %v", err)
		}
		f.MustAppend(f.inbox, f.want[id], 0) // new mail with the same hash keeps its bytes
	}
	f.intact()
	f.cloud.with(func() { f.cloud.down = false })
	f.Must(f.work())
	f.has(0, 4, 1)
}

func TestUnmountedVolume(t *testing.T) {
	f := newFixture(t)
	id := f.addOld(500)[0]
	f.Must(f.work())
	f.addOld(500)
	f.cloud.with(func() { f.cloud.files = map[string][]byte{} })
	_, err := f.OpenBody(f.ctx, id)
	if storage.KindOf(err) != storage.KindUnavailable || f.work() == nil || f.Tier.Examine(f.ctx) == nil ||
		f.Tier.Configure(f.ctx, policy("first")) == nil {
		t.Errorf("the empty mount point is taken for the destination: %v", err)
	}
	f.has(1, 1, 0)
}

func TestCache(t *testing.T) {
	f := newFixture(t)
	ids := f.addOld(append(slices.Repeat([]int{12_000}, 200), large)...)
	f.Must(f.work())
	f.cloud.reads = 0
	var readers sync.WaitGroup
	for range 8 {
		readers.Go(func() { f.Body(ids[200]) })
	}
	readers.Wait()
	if f.cloud.reads != 1 {
		t.Errorf("%d requests for one message", f.cloud.reads)
	}
	for _, id := range slices.Backward(ids) {
		f.Body(id)
	}
	if size := f.bytesIn("local/tier/*"); f.cloud.reads > 15 || size == 0 || size > 1<<20 {
		t.Errorf("%d requests for 200 messages, and %d bytes in the cache", f.cloud.reads, size)
	}
	f.Must(os.RemoveAll(filepath.Join(f.Dir, "local/tier")))
	f.Body(ids[0])
}

func TestCollection(t *testing.T) {
	f := newFixture(t)
	ids := f.addOld(500, 500, 500, 9000)
	f.cloud.putting = func([]byte) { f.remove(ids[0]) } // during the upload
	f.Must(f.work())
	f.has(3, 0, 1)
	f.remove(ids[3])
	f.Must(f.work())
	f.has(2, 0, 2)
	f.later(day + time.Minute)
	f.Must(f.work())
	f.has(2, 0, 1)
	f.intact()
}

func TestSmallObjectsAreMerged(t *testing.T) {
	f := newFixture(t)
	for i := range 16 {
		date := f.Clock.Now().Add(time.Duration(i) * day)
		f.Must(storagetest.ErrorOf(f.Append(f.ctx, f.inbox.ID, f.Content(storagetest.RawMessage(-i, 500)), 0, nil, date)))
	}
	f.addOld(500)
	for range 17 {
		f.later(day + 61*time.Minute)
		f.Must(f.work())
	}
	if n := f.Count("SELECT count(*) FROM tier_object WHERE bodies > 0"); n > 2 {
		t.Errorf("%d objects", n)
	}
	f.intact()
}

func TestErasureRewritesObjects(t *testing.T) {
	f := newFixture(t)
	f.MustAppend(f.Inbox(f.AddAccount("bob@example.org")), storagetest.RawMessage(-1, 500), 0)
	f.addOld(large)
	f.later(2 * day)
	f.Must(f.work())
	f.has(2, 0, 1)
	before := f.cloud.objects()
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(f.ctx, "bob@example.org", "", false)))
	for _, purging := range []bool{true, true, false} {
		f.later(11 * time.Minute)
		if all, err := f.Erasures.List(f.ctx); err != nil || all[0].Purging != purging || all[0].Collected == purging {
			t.Fatalf("%+v, %v; want purging %v", all, err, purging)
		}
		f.Must(f.work())
	}
	for path := range f.cloud.objects() {
		if before[path] != nil || f.Count("SELECT count(*) FROM tier_object") != 1 {
			t.Error("the object with the erased body, or its key, is left")
		}
	}
	f.intact()
}

func TestLossAndRepair(t *testing.T) {
	for name, damage := range map[string]func([]byte) []byte{
		"flipped bit": func(data []byte) []byte { data[len(data)-1] ^= 1; return data },
		"truncated":   func(data []byte) []byte { return data[:len(data)-1] },
		"missing":     func([]byte) []byte { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			ids := f.addOld(500, large)
			f.Must(f.work())
			backup := f.backUp()
			f.Body(ids[0]) // is cached
			for path, data := range f.cloud.objects() {
				f.cloud.files[path] = damage(data)
			}
			if _, err := f.OpenBody(f.ctx, ids[1]); storage.KindOf(err) != storage.KindUnavailable {
				t.Errorf("open: %v", err)
			}
			if v, _ := f.Verify(f.ctx, nil); !strings.Contains(strings.Join(v.Problems, ""), "INBOX UID 2") {
				t.Errorf("verify finds %q", v.Problems)
			}
			f.Must(f.Tier.Examine(f.ctx))
			if lost, _ := f.Tier.LostMessages(f.ctx); !slices.Equal(lost, []string{"ann@example.org INBOX UID 2"}) {
				t.Errorf("lost: %q", lost)
			}
			f.AddAccount("bob@example.org")
			f.Must(storagetest.ErrorOf(f.Erasures.Erase(f.ctx, "bob@example.org", "", false)))
			f.later(11 * time.Minute)
			if all, err := f.Erasures.List(f.ctx); err != nil || !all[0].AwaitsScrub() || !all[0].Purging {
				t.Errorf("an erasure beside a lost object: %+v, %v", all, err)
			}
			if _, left, err := f.Tier.Repair(f.ctx, nil); left != 1 {
				t.Errorf("a backup without the object leaves %d: %v", left, err)
			}
			if repaired, _, err := f.Tier.Repair(f.ctx, backup.copies); repaired != 1 || f.Count("SELECT sum(lost) FROM tier_object") > 0 {
				t.Errorf("repaired %d: %v", repaired, err)
			}
			f.intact()
		})
	}
}

// TestRestoreAcrossMoves replays a log that moves, rewrites, returns and deletes bodies onto a backup.
func TestRestoreAcrossMoves(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t)
	ids := f.addOld(500, 500, large)
	f.Must(f.work())
	f.addOld(large)
	backup := f.backUp()
	f.addOld(500)
	f.MustAppend(f.inbox, f.want[ids[0]], 0)
	f.remove(ids[2])
	for range 2 {
		f.Must(f.work())
		f.later(2 * day)
	}
	original := f.cloud.objects()
	for name, c := range map[string]struct {
		tier.Adoption
		*cloud
		moved, chunks int
	}{
		"onto the disk":   {tier.Adoption{}, &cloud{down: true}, 0, 6},
		"to a new bucket": {tier.Adoption{To: tier.Destination{Location: "first"}}, &cloud{files: map[string][]byte{}}, 4, 0},
		"in place":        {tier.Adoption{Keep: true}, f.cloud, 4, 0},
	} {
		t.Log(name)
		g := open(t, f.unpack(backup, c.cloud, func(s *storage.Store) {
			s.Tier.UseBackup(backup.copies)
			f.Must(storagetest.ErrorOf(s.Machine().Apply(f.Log.Entries)))
			if sum, _ := s.Checksum(f.ctx); sum.Sum != f.Tables() {
				t.Error("the replay gives another checksum")
			}
			f.Must(storagetest.ErrorOf(s.Tier.Adopt(f.ctx, c.Adoption, func(_, _ int64) {})))
			f.Must(storagetest.ErrorOf(s.StandAlone(f.ctx)))
		}), c.cloud)
		g.want = f.want
		g.intact()
		for range 3 {
			g.later(3 * day)
			f.Must(g.work())
		}
		g.has(c.moved, c.chunks, len(c.objects()))
		g.intact()
		if g.Count("SELECT count(*) FROM tier_place WHERE owner <> 'self'") > 0 {
			t.Error("the copy still depends on the original")
		}
	}
	for path := range original {
		if f.cloud.objects()[path] == nil {
			t.Errorf("a copy has deleted the original's %s", path)
		}
	}
	f.intact()
}

// TestPowerCut pairs mail.db with an open pack from before or after moves in both directions.
func TestPowerCut(t *testing.T) {
	f := newFixture(t)
	ids := f.addOld(500, 500, large)
	early := f.backUp()
	f.Must(f.work())
	f.MustAppend(f.inbox, f.want[ids[1]], 0)
	f.MustAppend(f.inbox, f.want[ids[2]], 0)
	late := f.backUp()
	for _, pair := range [][2]snapshot{{early, late}, {late, early}} {
		dir, other := f.unpack(pair[0], f.cloud, func(*storage.Store) {}), f.unpack(pair[1], f.cloud, func(*storage.Store) {})
		f.Must(os.Rename(filepath.Join(other, "state/packs/1.db"), filepath.Join(dir, "state/packs/1.db")))
		g := open(t, dir, f.cloud)
		f.Must(storagetest.ErrorOf(g.Machine().Apply(f.Log.Entries)))
		g.want = f.want
		g.has(1, 4, 1)
		g.intact()
	}
}

// TestPositionSurvivesAMove removes the newest chunk, by which the open pack knew its last command.
func TestPositionSurvivesAMove(t *testing.T) {
	f := newFixture(t)
	f.addOld(500)
	durable, err := f.Machine().Persist(f.ctx)
	f.Must(err)
	f.Must(f.work())
	c, err := sqlite.OpenConn(filepath.Join(f.Dir, "state/packs/1.db"), sqlite.OpenReadWrite)
	f.Must(err)
	defer c.Close()
	if at, err := sqlitex.ResultInt64(c.Prep(`SELECT "index" FROM applied`)); uint64(at) < durable {
		t.Errorf("the pack is at %d, but the log may be cut at %d: %v", at, durable, err)
	}
}

func TestScrubOfAnOlderPack(t *testing.T) {
	f := newFixture(t)
	f.addOld(500, large)
	f.later(time.Minute)
	nothing := func(*storage.Store) {}
	early := f.unpack(f.backUp(), f.cloud, nothing)
	f.Must(f.work())
	f.Must(f.Tier.Configure(f.ctx, tier.Policy{}))
	f.Must(f.work())
	if n := f.Count("SELECT count(*) FROM pack"); n != 3 {
		t.Errorf("%d packs: returning bodies must seal a full one", n)
	}
	f.addOld(500)
	dir := f.unpack(f.backUp(), f.cloud, nothing)
	f.Must(os.Rename(filepath.Join(early, "state/packs/1.db"), filepath.Join(dir, "state/packs/1.db")))
	g := open(t, dir, f.cloud)
	g.want = f.want
	g.has(0, 9, 1)
	await.Success(t, "scrubbed", func() error { return g.Engine().Scrub(g.ctx) })
	g.has(0, 5, 1)
	g.intact()
}
