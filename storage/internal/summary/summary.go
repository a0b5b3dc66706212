// Package summary caches the fields of a mailbox's messages that never change, so that questions
// about many messages need not read and parse each of them again.
//
// The cache follows no commands. Each read checks its block against mail.db, which is cheap because
// a mailbox only gains messages above its highest UID.
package summary

import (
	"context"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"unsafe"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

const (
	blockUIDs     = 1024    // a power of two
	blockBytes    = 128     // the memory of a block without its rows
	maxBlockBytes = 1 << 20 // a hostile message can have megabytes in From
)

// Row summarises a message in a mailbox.
type Row struct {
	UID      uint32
	Size     int64
	Message  int64
	Received int64   // Unix seconds
	Author   *Author // may be nil unless it was asked for
}

// Cache holds summaries up to a limit, and then starts afresh. It implements [engine.Cache].
type Cache struct {
	engine  *engine.Engine
	limit   int64
	current atomic.Pointer[generation]
}

// generation holds the blocks that were read since the cache was cleared, and their authors.
type generation struct {
	mu      sync.Mutex
	blocks  map[blockKey]block
	authors map[string]*Author
	bytes   atomic.Int64
}

type blockKey struct {
	mailbox int64
	first   uint32 // a multiple of blockUIDs
}

// version tells whether a block may have changed.
type version struct {
	last    uint32 // the highest UID in the block
	removed int64  // how many UIDs the mailbox has assigned and no longer holds
}

// block holds the messages within blockUIDs consecutive UIDs.
type block struct {
	version
	rows       []Row // immutable; nil if the authors are too large
	hasAuthors bool
}

// New returns a cache of about limit bytes.
func New(e *engine.Engine, limit int64) *Cache {
	c := &Cache{engine: e, limit: limit}
	c.Clear()
	return c
}

// Clear forgets everything.
func (c *Cache) Clear() {
	c.current.Store(&generation{blocks: map[blockKey]block{}, authors: map[string]*Author{}})
}

// Follow ignores the changes, which Read detects.
func (*Cache) Follow([]any) {}

// Read returns the next messages of a mailbox from UID first, up to UID last. The caller must not
// change them. It returns none at the end, and also if the next ones are too large to summarise.
func (c *Cache) Read(ctx context.Context, mailbox int64, first, last uint32, authors bool) ([]Row, error) {
	if c.current.Load().bytes.Load() > c.limit {
		c.Clear()
	}
	var rows []Row
	err := c.engine.Snapshot(ctx, func(conn *engine.Conn) error {
		now, err := nextVersion(conn, mailbox, first)
		if err != nil || now.last == 0 {
			return err
		}
		key := blockKey{mailbox, now.last / blockUIDs * blockUIDs}
		rows, err = c.current.Load().rows(conn, key, now, authors)
		return err
	})
	rows = rows[sort.Search(len(rows), func(i int) bool { return rows[i].UID >= first }):]
	rows = rows[:sort.Search(len(rows), func(i int) bool { return rows[i].UID > last })]
	return rows, engine.ReadError("summarise messages", err)
}

// nextVersion returns the version of the block that has the next message from a UID. Its last UID
// is 0 if there is no such message or mailbox.
func nextVersion(c *engine.Conn, mailbox int64, uid uint32) (v version, err error) {
	const query = `SELECT (SELECT max(uid) FROM mailbox_message WHERE mailbox_id = ?1
		AND uid <= (SELECT min(uid) FROM mailbox_message WHERE mailbox_id = ?1 AND uid >= ?2) | ?3),
		uidnext - messages FROM mailbox WHERE id = ?1`
	_, err = c.Row(query, func(st *sqlite.Stmt) {
		v = version{uint32(st.ColumnInt64(0)), st.ColumnInt64(1)}
	}, mailbox, uid, blockUIDs-1)
	return v, err
}

// rows returns the rows that a block has in a version, and keeps them.
func (g *generation) rows(c *engine.Conn, key blockKey, now version, authors bool) ([]Row, error) {
	b := g.find(key)
	current, err := b.isCurrent(c, key, now)
	if err != nil {
		return nil, err
	}
	if !current || authors && !b.hasAuthors {
		b.hasAuthors = authors
		if b.rows, err = g.load(c, key, now.last, authors); err != nil {
			return nil, err
		}
	}
	b.version = now
	g.keep(key, b)
	return b.rows, nil
}

const inBlock = " WHERE mailbox_id = ? AND uid BETWEEN ? AND ?"

// isCurrent reports whether the block has the rows of a version.
func (b block) isCurrent(c *engine.Conn, key blockKey, now version) (same bool, err error) {
	if b.last != now.last || b.removed == now.removed {
		return b.version == now, nil
	}
	_, err = c.Row("SELECT count(*) FROM mailbox_message"+inBlock, func(st *sqlite.Stmt) {
		same = st.ColumnInt(0) == len(b.rows)
	}, key.mailbox, key.first, now.last)
	return same, err
}

// load reads the rows of a block from mail.db. It returns none if their authors are too large.
func (g *generation) load(c *engine.Conn, key blockKey, last uint32, authors bool) ([]Row, error) {
	source := " FROM mailbox_message i"
	if authors {
		source = ", envelope" + source + " CROSS JOIN message m ON m.id = message_id"
	}
	rows := make([]Row, 0, last-key.first+1)
	reader := authorReader{known: g, conn: c}
	err := c.Rows("SELECT uid, i.size, message_id, internal_date"+source+inBlock+" ORDER BY uid",
		func(st *sqlite.Stmt) bool {
			r := Row{UID: uint32(st.ColumnInt64(0)), Size: st.ColumnInt64(1),
				Message: st.ColumnInt64(2), Received: st.ColumnInt64(3)}
			if authors {
				r.Author, reader.err = reader.read(r.Message, engine.ColumnBytes(st, 4))
			}
			rows = append(rows, r)
			return reader.err == nil && reader.bytes <= maxBlockBytes
		}, key.mailbox, key.first, last)
	if err != nil || reader.bytes > maxBlockBytes {
		return nil, err
	}
	return slices.Clone(rows), reader.err // without spare capacity
}

func (g *generation) find(key blockKey) block {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.blocks[key]
}

func (g *generation) keep(key blockKey, b block) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if old, found := g.blocks[key]; found {
		g.bytes.Add(-old.size())
	}
	g.blocks[key] = b
	g.bytes.Add(b.size())
}

func (b block) size() int64 { return blockBytes + int64(cap(b.rows))*int64(unsafe.Sizeof(Row{})) }
