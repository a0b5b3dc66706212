package tier

import (
	"container/list"
	"context"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"trivet/internal/base/concurrent"
	"trivet/storage/engine"
)

const (
	// The first miss in an object fetches only its body. Each further one also fetches the aligned
	// window around it, which quadruples from minWindow to maxWindow.
	minWindow = 64 << 10
	maxWindow = 4 << 20
	// minCharge is the least that an extent counts for, which bounds the number of files.
	minCharge = 16 << 10
	// keptExtents is the number of extents that stay whatever their size, because IMAP opens a large
	// message once for each block.
	keptExtents = 3
	// maxFetches limits the concurrent downloads, and fetchTimeout the wait for one.
	maxFetches   = 32
	fetchTimeout = 2 * time.Minute
)

// cache keeps recently read ranges of objects in files, still encrypted. It starts empty.
type cache struct {
	dir     string
	ctx     context.Context // ends the downloads, which outlive the reader that started them
	cancel  context.CancelFunc
	fetches *semaphore.Weighted

	mu      sync.Mutex
	created bool                 // dir has been emptied and made
	extents map[string][]*extent // by object name
	recent  list.List            // of *extent, the most recently used first
	stats   CacheStats
}

// CacheStats describes a node's reads of moved bodies since it started.
type CacheStats struct{ Bytes, Hits, Misses, Failures int64 }

// extent is a cached range of an object.
type extent struct {
	object     string
	start, end int64
	path       string
	element    *list.Element  // nil once evicted
	checked    concurrent.Map // IDs of the messages whose records are intact
	done       chan struct{}  // closed when the download has ended
	err        error
}

func (x *extent) charge() int64 { return max(x.end-x.start, minCharge) }

type fetchFunc func(ctx context.Context, o object, start, length int64, w io.Writer) error

func newCache(dir string) *cache {
	ctx, cancel := context.WithCancel(context.Background())
	return &cache{dir: dir, ctx: ctx, cancel: cancel, fetches: semaphore.NewWeighted(maxFetches),
		extents: map[string][]*extent{}}
}

// cachedBody holds its file open, so eviction does not affect it.
type cachedBody struct {
	*recordReader
	io.Closer
}

// open returns a verified body. Concurrent readers share one download.
func (c *cache) open(ctx context.Context, l location, limit int64, fetch fetchFunc) (engine.RemoteBody, error) {
	x, file, err := c.acquire(l, limit, fetch)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var r *recordReader
	select {
	case <-ctx.Done():
		err = ctx.Err()
	case <-x.done:
		if r, err = x.record(file, l); err != nil {
			c.discard(x)
		}
	}
	if err != nil {
		file.Close()
		return nil, err
	}
	return cachedBody{r, file}, nil
}

func (x *extent) record(file *os.File, l location) (*recordReader, error) {
	if x.err != nil {
		return nil, x.err
	}
	if _, ok := x.checked.Load(l.Message); !ok {
		if err := checkRecord(file, l.Start-x.start, l); err != nil {
			return nil, err
		}
		x.checked.Store(l.Message, true)
	}
	return openRecord(file, l.Start-x.start, l)
}

// acquire opens the extent that covers l, and starts its download if there is none.
func (c *cache) acquire(l location, limit int64, fetch fetchFunc) (*extent, *os.File, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, x := range c.extents[l.name] {
		if x.start > l.Start || x.end < l.Start+l.Length {
			continue
		}
		if file, err := os.Open(x.path); err == nil {
			c.stats.Hits++
			c.recent.MoveToFront(x.element)
			return x, file, nil
		}
		c.evict(x) // somebody has deleted the file
		break
	}
	to, err := c.createFile()
	if err != nil {
		return nil, nil, err
	}
	x := &extent{object: l.name, path: to.Name(), done: make(chan struct{})}
	x.start, x.end = window(l, len(c.extents[l.name]), limit)
	x.element, c.extents[l.name] = c.recent.PushFront(x), append(c.extents[l.name], x)
	c.stats.Misses++
	for c.stats.Bytes += x.charge(); c.stats.Bytes > limit && c.recent.Len() > keptExtents; {
		c.evict(c.recent.Back().Value.(*extent))
	}
	go c.download(x, l.object, to, fetch)
	file, err := os.Open(x.path)
	return x, file, err
}

// window returns the range to fetch for l, given the number of cached extents of its object.
func window(l location, cached int, limit int64) (start, end int64) {
	start, end = l.Start, l.Start+l.Length
	if cached == 0 || l.lost {
		return start, end
	}
	size := max(min(minWindow<<min(2*(cached-1), 16), maxWindow, limit/8), 1)
	return start / size * size, min((end+size-1)/size*size, l.size)
}

func (c *cache) createFile() (*os.File, error) {
	if !c.created {
		if err := os.RemoveAll(c.dir); err != nil {
			return nil, err
		}
		c.created = true
	}
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return nil, err
	}
	return os.CreateTemp(c.dir, "")
}

func (c *cache) download(x *extent, o object, to *os.File, fetch fetchFunc) {
	defer close(x.done)
	defer to.Close() // checkRecord finds a failed write
	ctx, cancel := context.WithTimeout(c.ctx, fetchTimeout)
	defer cancel()
	if x.err = c.fetches.Acquire(ctx, 1); x.err == nil {
		x.err = fetch(ctx, o, x.start, x.end-x.start, to)
		c.fetches.Release(1)
	}
	if x.err != nil {
		c.discard(x)
	}
}

// discard evicts an extent that could not be read.
func (c *cache) discard(x *extent) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if x.element != nil {
		c.stats.Failures++
		c.evict(x)
	}
}

func (c *cache) evict(x *extent) {
	c.recent.Remove(x.element)
	x.element = nil
	c.stats.Bytes -= x.charge()
	c.extents[x.object] = slices.DeleteFunc(c.extents[x.object], func(y *extent) bool { return y == x })
	if len(c.extents[x.object]) == 0 {
		delete(c.extents, x.object)
	}
	_ = os.Remove(x.path) // the next start removes what is left
}

func (c *cache) clear() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for c.recent.Len() > 0 {
		c.evict(c.recent.Back().Value.(*extent))
	}
	return os.RemoveAll(c.dir)
}

func (c *cache) close() {
	c.cancel()
	_ = c.clear() // the next start removes what is left
}
