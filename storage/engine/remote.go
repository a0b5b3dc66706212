package engine

import (
	"context"
	"io"
	"slices"

	"zombiezen.com/go/sqlite"
)

// Remote is implemented by the part that keeps bodies outside the packs. The row of such a message
// still lists its former chunks, because a pack from a backup or from another node may have them.
type Remote interface {
	// Holds reports whether a body has been moved. It reads only c, so apply may call it.
	Holds(c *Conn, message int64) (bool, error)
	// Open fetches a moved body. It returns nil if the body is in the packs after all.
	Open(ctx context.Context, message int64) (RemoteBody, error)
	// Returned records that a body is in the packs again.
	Returned(t *Tx, message int64) error
}

// RemoteBody is a fetched body. Reading it needs no network.
type RemoteBody interface {
	// AppendChunk appends the nth [ChunkSize] bytes of the body to plain.
	AppendChunk(plain []byte, n int) ([]byte, error)
	io.Closer
}

// moved reports whether a body is outside the packs.
func (r *registry) moved(c *Conn, message int64) (bool, error) {
	if r.remote == nil {
		return false, nil
	}
	return r.remote.Holds(c, message)
}

// inPacks reports whether the packs have the body with a hash.
func (r *registry) inPacks(c *Conn, hash []byte) (bool, error) {
	var id int64
	known, err := c.Row("SELECT id FROM message WHERE hash = ?",
		func(st *sqlite.Stmt) { id = st.ColumnInt64(0) }, hash)
	if err != nil || !known {
		return false, err
	}

	moved, err := r.moved(c, id)
	return !moved, err
}

// ChunksOf returns the IDs of a message's chunks.
func ChunksOf(c *Conn, message int64) (ids []int64, err error) {
	_, err = c.Row("SELECT chunks FROM message WHERE id = ?",
		func(st *sqlite.Stmt) { ids = decodeChunks(message, ColumnBytes(st, 0)) }, message)
	return ids, err
}

// DropChunks deletes the chunks of moved bodies, and returns their space to the file system.
func (t *Tx) DropChunks(ids []int64) {
	t.dropped = append(t.dropped, ids...)
	t.machine.reclaimDue.Store(true)
}

// DropChunks repeats [Tx.DropChunks].
func (r Replay) DropChunks(ids []int64) error { return r.batch.m.files.packs.drop(r.Index, ids) }

// returnBody stores the bytes of c if its known message has been moved, so that new mail does not
// depend on the [Remote]. The chunks get new IDs, because a sealed pack must never gain a chunk.
func (t *Tx) returnBody(c Record, message, newID int64) error {
	if moved, err := t.machine.moved(t.DB, message); err != nil || !moved {
		return err
	}

	former, err := ChunksOf(t.DB, message)
	if err != nil {
		return err
	}

	t.dropped = append(t.dropped, former...)
	if err := t.storeBody(c, message, newID); err != nil {
		return err
	}
	return t.machine.remote.Returned(t, message)
}

// relocate looks the body up again, and reports whether it was moved or returned since it was opened.
// It points b to the current place.
func (b *Body) relocate() (bool, error) {
	now, err := b.engine.OpenBody(context.Background(), b.id)
	if err != nil {
		return false, err
	}

	changed := now.remote != nil || !slices.Equal(now.chunks, b.chunks)
	b.remote = now.remote
	b.chunks = now.chunks
	return changed, nil
}
