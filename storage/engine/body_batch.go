package engine

import (
	"context"
	"sync"
	"sync/atomic"

	"zombiezen.com/go/sqlite"
)

// ReadAhead is how many compressed bytes [Engine.OpenRefs] reads at once; it may exceed this by one
// body. It limits the memory that a stalled client holds.
const ReadAhead = 256 << 10

// BodyRef identifies a body and gives its size.
type BodyRef struct{ MessageID, Size int64 }

// OpenRef is like [Engine.OpenBody], but reads a body of one chunk at once.
func (e *Engine) OpenRef(ctx context.Context, ref BodyRef) (*Body, error) {
	if !ref.oneChunk() {
		return e.OpenBody(ctx, ref.MessageID)
	}

	found, err := e.locate(ctx, 1, func(int) BodyRef { return ref })
	if err != nil {
		return nil, err
	}

	data, err := e.chunk(ctx, found[0].chunk, nil)
	if err != nil { // OpenBody distinguishes deleted, moved and damaged bodies
		return e.OpenBody(ctx, ref.MessageID)
	}
	return e.bodyOf(found[0], data), nil
}

func (r BodyRef) oneChunk() bool { return r.Size > 0 && r.Size <= ChunkSize }

// located is a body with the ID of its only chunk, or -1 if it has several or is gone.
type located struct {
	BodyRef
	chunk int64
}

// locateAhead bounds the plain bytes of the bodies that one call of locate looks up.
const locateAhead = 4 * ReadAhead

// locate finds the chunks of at least one of n bodies. Once IDs have skipped, the chunk that has a message's ID is
// another message's.
func (e *Engine) locate(ctx context.Context, n int, ref func(i int) BodyRef) (found []located, _ error) {
	err := e.Read(ctx, func(c *Conn) (err error) {
		found = found[:0]
		for size := int64(0); len(found) < n && size < locateAhead && err == nil; {
			next := located{ref(len(found)), -1}
			if next.oneChunk() {
				_, err = c.Row("SELECT chunks FROM message WHERE id = ?", func(st *sqlite.Stmt) {
					if chunks := decodeChunks(next.MessageID, ColumnBytes(st, 0)); len(chunks) == 1 {
						next.chunk = chunks[0]
					}
				}, next.MessageID)
			}
			found, size = append(found, next), size+next.Size
		}
		return err
	})
	return found, ReadError("read messages", err)
}

// bodyOf returns a body of one chunk, whose compressed bytes have been read already.
func (e *Engine) bodyOf(l located, data []byte) *Body {
	return &Body{engine: e, id: l.MessageID, size: l.Size, chunks: []int64{l.chunk}, loaded: -1, prefetched: data}
}

// OpenRefs opens at least one of n bodies, in order, as many as fit into [ReadAhead]. A nil result
// means that the caller must open that body separately.
func (e *Engine) OpenRefs(ctx context.Context, n int, ref func(i int) BodyRef) ([]*Body, error) {
	found, err := e.locate(ctx, n, ref)
	if err != nil {
		return nil, err
	}

	e.machine.swap.RLock()
	defer e.machine.swap.RUnlock()

	if err := e.machine.Readable(); err != nil {
		return nil, err
	}

	bodies := make([]*Body, 0, len(found))
	a := newArena()
	defer a.release()

	for len(bodies) < len(found) && !a.full() {
		f, ok := e.machine.files.packs.find(found[len(bodies)].chunk)
		if !ok {
			bodies = append(bodies, nil)
			continue
		}

		err := f.pool.snapshot(ctx, func(c *Conn) (err error) {
			bodies, err = e.openFrom(c, f, a, bodies, found)
			return err
		})
		if err != nil {
			return nil, ReadError("read messages", e.machine.checkDamage(err))
		}
	}
	return bodies, nil
}

// openFrom opens consecutive bodies that are in the same pack.
func (e *Engine) openFrom(c *Conn, f packFile, a *arena, bodies []*Body, found []located) ([]*Body, error) {
	for len(bodies) < len(found) && !a.full() {
		next := found[len(bodies)]
		if g, ok := e.machine.files.packs.find(next.chunk); !ok || g.id != f.id {
			break
		}

		var body *Body
		_, err := c.Row("SELECT data FROM chunk WHERE id = ?", func(st *sqlite.Stmt) {
			body = e.bodyOf(next, a.take(st))
			body.arena = a
		}, next.chunk)
		if err != nil {
			return bodies, err
		}
		bodies = append(bodies, body)
	}
	return bodies, nil
}

// arena holds the compressed chunks of bodies that were opened together. It is reused once all of
// them are closed.
type arena struct {
	chunks [ReadAhead]byte
	taken  int // bytes, including those of a last chunk that did not fit
	users  atomic.Int32
}

var arenas = sync.Pool{New: func() any { return new(arena) }}

// newArena returns an empty arena, which the caller must release.
func newArena() *arena {
	a := arenas.Get().(*arena)
	a.taken = 0
	a.users.Store(1)
	return a
}

func (a *arena) full() bool { return a.taken >= ReadAhead }

// take returns a copy of the first column of a row, for one more user of the arena.
func (a *arena) take(st *sqlite.Stmt) []byte {
	start := a.taken
	a.taken += st.ColumnLen(0)
	a.users.Add(1)

	if a.full() {
		return ColumnBytes(st, 0)
	}

	chunk := a.chunks[start:a.taken]
	st.ColumnBytes(0, chunk)
	return chunk
}

func (a *arena) release() {
	if a.users.Add(-1) == 0 {
		arenas.Put(a)
	}
}
