package pop3

import (
	"context"
	"io"
	"sync"

	"trivet/storage"
)

const (
	measuredMessages = 1000 // per inbox
	cachedSizes      = 1 << 18
)

// sizeCache remembers the sizes that messages have when they are sent.
//
// That is the stored size, except for a message that an IMAP client has appended with bare LF or
// without a last line end. Only its text shows this, and reading a large inbox would take too long.
// So only the newest messages are measured, and only if they are small and on this node's disk.
// LIST may understate the others. RETR always states the exact size.
type sizeCache struct {
	store Store

	mu    sync.Mutex
	sizes map[int64]int64 // by content id
}

func newSizeCache(store Store) *sizeCache {
	return &sizeCache{store: store, sizes: map[int64]int64{}}
}

// correct replaces the stored sizes of the newest messages, up to one that cannot be read.
func (c *sizeCache) correct(ctx context.Context, messages []message) {
	for i := len(messages) - 1; i >= max(0, len(messages)-measuredMessages); i-- {
		size, err := c.measure(ctx, messages[i])
		if err != nil {
			return // RETR reports it
		}
		messages[i].size = size
	}
}

func (c *sizeCache) measure(ctx context.Context, m message) (int64, error) {
	c.mu.Lock()
	size, known := c.sizes[m.content]
	c.mu.Unlock()
	if known {
		return size, nil
	}
	bodies, err := c.store.OpenItems(ctx, []storage.Item{{MessageID: m.content, Size: m.size}})
	if err != nil || bodies[0] == nil { // nil: large, or in S3
		return m.size, err
	}
	defer bodies[0].Close()
	if size, err = encode(io.Discard, bodies[0], allLines); err != nil {
		return 0, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.sizes) >= cachedSizes {
		clear(c.sizes)
	}
	c.sizes[m.content] = size
	return size, nil
}
