package tier_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"zombiezen.com/go/sqlite"
	"zombiezen.com/go/sqlite/sqlitex"

	"trivet/internal/storage/tier"
	"trivet/internal/testkit/await"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// cloud holds the objects of all destinations in memory.
type cloud struct {
	mu      sync.Mutex
	files   map[string][]byte
	reads   int
	down    bool
	putting func(data []byte) // called before an object is stored
}

var errDown = errors.New("secret-bucket is down")

func (c *cloud) with(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

// objects returns the files other than markers, by path.
func (c *cloud) objects() (all map[string][]byte) {
	c.with(func() { all = maps.Clone(c.files) })
	maps.DeleteFunc(all, func(path string, _ []byte) bool { return strings.HasSuffix(path, "README") })
	return all
}

type bucket struct {
	*cloud
	prefix string
}

func (b bucket) do(f func() error) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.down {
		return errDown
	}
	return f()
}

func (b bucket) Put(_ context.Context, name string, data []byte) error {
	data = bytes.Clone(data)
	if putting := b.putting; putting != nil {
		b.putting = nil
		putting(data)
	}
	return b.do(func() error { b.files[b.prefix+name] = data; return nil })
}

func (b bucket) Delete(_ context.Context, name string) error {
	return b.do(func() error { delete(b.files, b.prefix+name); return nil })
}

func (b bucket) Read(_ context.Context, name string, start, length int64, w io.Writer) error {
	return b.do(func() error {
		b.reads++
		data := b.files[b.prefix+name]
		if int64(len(data)) < start+length {
			return fs.ErrNotExist
		}
		_, err := w.Write(data[start : start+length])
		return err
	})
}

func (b bucket) Sizes(context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	return sizes, b.do(func() error {
		for path, data := range b.files {
			sizes[strings.TrimPrefix(path, b.prefix)] = int64(len(data))
		}
		return nil
	})
}

// fixture is a state with one account, whose mail moves after a day.
type fixture struct {
	*storagetest.Fixture
	ctx   context.Context
	cloud *cloud
	inbox storage.Mailbox
	want  map[int64][]byte // by message ID
}

const day = 24 * time.Hour

func policy(location string) tier.Policy {
	return tier.Policy{Destination: tier.Destination{Location: location}, After: day, Cache: 1 << 20}
}

func open(t testing.TB, dir string, c *cloud) *fixture {
	f := storagetest.OpenFixture(t, dir, func(c *storage.Config) { c.SearchSettle, c.PackBytes = 1, 100_000 })
	t.Cleanup(func() { f.Close() })
	f.Tier.Connect(func(d tier.Destination) (tier.Bucket, error) { return bucket{c, d.Location + "/"}, nil })
	return &fixture{Fixture: f, ctx: t.Context(), cloud: c, want: map[int64][]byte{}}
}

func newFixture(t *testing.T) *fixture {
	t.Parallel()
	f := open(t, storagetest.EmptyState(t), &cloud{files: map[string][]byte{}})
	f.Must(f.RaiseLevel(f.ctx, storage.Level))
	f.inbox = f.Inbox(f.AddAccount("ann@example.org"))
	f.Must(f.Tier.Configure(f.ctx, policy("first")))
	f.Must(f.Housekeep(f.ctx))
	return f
}

// addOld imports messages of a year ago, and returns their IDs once they are indexed.
func (f *fixture) addOld(sizes ...int) (ids []int64) {
	for _, size := range sizes {
		raw := storagetest.RawMessage(len(f.Log.Entries), size)
		f.Must(storagetest.ErrorOf(f.Append(f.ctx, f.inbox.ID, f.Content(raw), 0, nil, f.Clock.Now().Add(-365*day))))
		id := f.Count("SELECT max(id) FROM message")
		f.want[id], ids = raw, append(ids, id)
	}
	await.True(f.T, "indexed", func() bool { return f.Tier.Index.Mark() >= ids[len(ids)-1] })
	return ids
}

// remove expunges messages and collects their bodies.
func (f *fixture) remove(ids ...int64) {
	for _, it := range f.AllItems(f.inbox, 0) {
		for _, id := range ids {
			if it.MessageID == id {
				uids := []storage.Range{{First: it.UID, Last: it.UID}}
				deleted := storage.FlagChange{UIDs: uids, Op: storage.FlagsAdd, Flags: storage.FlagDeleted}
				f.Must(storagetest.ErrorOf(f.StoreFlags(f.ctx, f.inbox.ID, deleted)))
				f.Must(storagetest.ErrorOf(f.Expunge(f.ctx, f.inbox.ID, uids)))
				delete(f.want, id)
			}
		}
	}
	f.later(11 * time.Minute)
}

func (f *fixture) later(d time.Duration) {
	f.Clock.Advance(d)
	f.Must(f.Housekeep(f.ctx))
}

// work runs a new leader's mover until it has nothing to do.
func (f *fixture) work() error {
	for m := f.Tier.NewMover(); ; {
		if more, err := m.Step(f.ctx); !more {
			return err
		}
	}
}

// intact checks all bodies without the cache.
func (f *fixture) intact() {
	f.T.Helper()
	f.Must(f.Tier.ClearCache())
	for id, raw := range f.want {
		if !bytes.Equal(f.Body(id), raw) {
			f.T.Fatalf("message %d has changed", id)
		}
	}
	f.Sound()
}

// has checks the numbers of moved bodies, of chunks in the packs, and of objects.
func (f *fixture) has(moved, chunks, objects int) {
	f.T.Helper()
	got := [3]int{int(f.Count("SELECT count(*) FROM tier_body")), 0, len(f.cloud.objects())}
	packs, _ := filepath.Glob(filepath.Join(f.Dir, "state/packs/*.db"))
	for _, path := range packs {
		c, err := sqlite.OpenConn(path, sqlite.OpenReadWrite)
		f.Must(err)
		n, err := sqlitex.ResultInt(c.Prep("SELECT count(*) FROM chunk"))
		f.Must(errors.Join(err, c.Close()))
		got[1] += n
	}
	if want := [3]int{moved, chunks, objects}; got != want {
		f.T.Fatalf("moved bodies, chunks and objects: %v, want %v", got, want)
	}
}

func (f *fixture) awaitSmallPacks() {
	f.T.Helper()
	await.True(f.T, "the packs shrink", func() bool {
		return f.bytesIn("state/packs/*.db")+f.bytesIn("state/packs/*-wal") < 100_000
	})
}

func (f *fixture) bytesIn(pattern string) (size int64) {
	paths, _ := filepath.Glob(filepath.Join(f.Dir, pattern))
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil {
			size += info.Size()
		}
	}
	return size
}

// snapshot is a backup.
type snapshot struct {
	stream []byte
	copies tier.Copies
}

func (f *fixture) backUp() snapshot {
	state, err := f.Machine().StreamWhole(f.ctx, nil)
	f.Must(err)
	var stream bytes.Buffer
	_, err = state.WriteTo(&stream)
	f.Must(errors.Join(err, state.Close()))
	objects, err := f.Tier.ObjectsAt(f.ctx, state.Index())
	f.Must(err)
	copies := tier.Copies{}
	for _, o := range objects {
		data, err := f.Tier.ReadObject(f.ctx, o.ID)
		f.Must(err)
		copies[o.Name] = bytes.NewReader(data)
	}
	return snapshot{stream.Bytes(), copies}
}

// unpack writes a snapshot into a new data directory, and calls step before it closes the state.
func (f *fixture) unpack(s snapshot, c *cloud, step func(*storage.Store)) (dir string) {
	g := storagetest.OpenFixture(f.T, storagetest.EmptyState(f.T))
	defer g.Close()
	g.Tier.Connect(func(d tier.Destination) (tier.Bucket, error) { return bucket{c, d.Location + "/"}, nil })
	f.Must(g.Machine().Restore(bytes.NewReader(s.stream)))
	step(g.Store)
	f.Must(storagetest.ErrorOf(g.Machine().Persist(f.ctx)))
	return g.Dir
}
