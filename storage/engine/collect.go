package engine

import (
	"context"

	"zombiezen.com/go/sqlite"
)

type (
	collect struct {
		Before  int64     `cbor:"1,keyasint"` // Unix milliseconds
		Garbage []garbage `cbor:"2,keyasint"`
	}
	// garbage is an unreferenced body or, if Message is 0, a chunk of an incomplete upload.
	garbage struct {
		Message int64   `cbor:"1,keyasint,omitempty"`
		Hash    []byte  `cbor:"2,keyasint"`
		Chunks  []int64 `cbor:"3,keyasint"`
	}
)

// collectGarbage deletes unreferenced bodies, and unused chunks that were uploaded up to an index.
func (h *housekeeper) collectGarbage(ctx context.Context, through uint64) error {
	before := h.engine.cfg.Now().Add(-CollectAfter).UnixMilli()
	for {
		var found []garbage
		err := h.engine.Snapshot(ctx, func(c *Conn) error {
			err := c.Rows(`SELECT id, hash, chunks FROM message WHERE refs = 0 AND unreferenced < ?
				ORDER BY unreferenced LIMIT ?`, func(st *sqlite.Stmt) bool {
				id := st.ColumnInt64(0)
				found = append(found,
					garbage{id, ColumnBytes(st, 1), decodeChunks(id, ColumnBytes(st, 2))})
				return true
			}, before, collectBatch)
			if err != nil {
				return err
			}

			return c.Rows("SELECT hash, chunk FROM part WHERE chunk < ? LIMIT ?",
				func(st *sqlite.Stmt) bool {
					found = append(found,
						garbage{0, ColumnBytes(st, 0), []int64{st.ColumnInt64(1)}})
					return true
				}, FirstID(through+1), collectBatch)
		})
		if err != nil || len(found) == 0 {
			return ReadError("find garbage", err)
		}
		if err := h.engine.Decide(ctx, kindCollect, collect{before, found}); err != nil {
			return err
		}
	}
}

// Collected is emitted when an unreferenced message has been deleted.
type Collected struct{ Message int64 }

// applyCollect deletes what is still garbage. A message may have gained a reference since the
// leader listed it.
func applyCollect(t *Tx, b collect) (any, error) {
	for _, g := range b.Garbage {
		if len(g.Chunks) == 0 {
			return nil, Fail("collect", KindInvalid, "the command lists a message without its chunks")
		}

		// A moved body may have returned, with other chunks.
		current, err := ChunksOf(t.DB, g.Message)
		if err != nil {
			return nil, err
		}

		if current != nil {
			g.Chunks = current
		}

		sql := "DELETE FROM message WHERE id = ? AND refs = 0"
		args := []any{g.Message}
		if g.Message == 0 {
			sql = "DELETE FROM part WHERE hash = ? AND chunk = ?"
			args = []any{g.Hash, g.Chunks[0]}
		}

		n, err := t.DB.Exec(sql, args...)
		if err != nil {
			return nil, err
		}

		if n > 0 {
			t.dropped = append(t.dropped, g.Chunks...)
			if err := Emit(t, Collected{g.Message}); err != nil {
				return nil, err
			}
		}
	}
	return nil, nil
}
