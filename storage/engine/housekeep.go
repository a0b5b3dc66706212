package engine

import (
	"context"
	"slices"
	"sync"
	"time"

	"zombiezen.com/go/sqlite"
)

const (
	// CollectAfter is how long a body is kept after its last reference is gone, so that running
	// reads can finish.
	CollectAfter = 10 * time.Minute
	// collectBatch limits the bodies that one command deletes, and ForgetBatch the rows that one
	// command expires, because both delay other commands.
	collectBatch = 500
	ForgetBatch  = 5000
)

type (
	forget struct {
		Before int64 `cbor:"1,keyasint"` // Unix milliseconds
	}
	forgetOld struct {
		Through uint64 `cbor:"1,keyasint"` // requests up to this index may be deleted
	}
	rollPack struct {
		ID int64 `cbor:"1,keyasint"` // the pack to seal
	}
)

// Housekeep proposes the deletion of expired data: requests older than [TransactionWindow], bodies
// unreferenced for [CollectAfter], unused chunks, and whatever each [Part] expires. It also seals
// the open pack when that is full. The leader calls it about once a minute. Expiry by wall-clock
// age is suspended for a while after the clock has jumped, and unless [Engine.MayExpire].
func (e *Engine) Housekeep(ctx context.Context) error { return e.housekeeper.run(ctx) }

// housekeeper tracks elapsed time between calls of Housekeep.
type housekeeper struct {
	engine *Engine
	ages   ages
	clock  clockCheck
}

func (h *housekeeper) run(ctx context.Context) error {
	old := h.ages.note(h.engine.machine.Applied(), h.engine.cfg.Uptime())
	if err := h.forgetRequests(ctx, old); err != nil {
		return err
	}

	sinceJump := h.clock.note(h.engine.cfg.Now(), h.engine.cfg.Uptime())
	if sinceJump > CollectAfter { // nobody can reach garbage, so it need not wait for MayExpire
		if err := h.collectGarbage(ctx, old); err != nil {
			return err
		}
	}

	for _, p := range h.engine.machine.parts {
		if p.Housekeep == nil {
			continue
		}
		if err := p.Housekeep(ctx, sinceJump > TrustAgain && h.engine.MayExpire()); err != nil {
			return err
		}
	}
	return h.rollFullPack(ctx)
}

// ages maps log indexes to the monotonic time at which they were applied. Wall clocks may be wrong,
// and a request that is forgotten too early would be applied twice on a retry.
type ages struct {
	mu    sync.Mutex // protects marks
	marks []mark     // the oldest first
}

// mark is the applied index at some time.
type mark struct {
	index  uint64
	uptime time.Duration
}

// agesKept limits the marks within one [TransactionWindow].
const agesKept = 60

// note records the current applied index, and returns the latest index that is older than
// [TransactionWindow], or 0.
func (a *ages) note(index uint64, uptime time.Duration) (old uint64) {
	a.mu.Lock()
	defer a.mu.Unlock()

	if n := len(a.marks); n == 0 || uptime-a.marks[n-1].uptime >= TransactionWindow/agesKept {
		a.marks = append(a.marks, mark{index, uptime})
	}

	for len(a.marks) > 1 && uptime-a.marks[1].uptime > TransactionWindow {
		a.marks = slices.Delete(a.marks, 0, 1)
	}

	if uptime-a.marks[0].uptime > TransactionWindow {
		return a.marks[0].index
	}
	return 0
}

// forgetRequests deletes the rows of the table request up to a log index, in batches. It keeps the
// newest row.
func (h *housekeeper) forgetRequests(ctx context.Context, through uint64) error {
	for {
		n := 0
		err := h.engine.Read(ctx, func(c *Conn) error {
			_, err := c.Row(`SELECT count(*) FROM (SELECT 1 FROM request WHERE "index" <= ?
				AND "index" < (SELECT max("index") FROM request) LIMIT 1)`,
				func(st *sqlite.Stmt) { n = st.ColumnInt(0) }, int64(through))
			return err
		})
		if err != nil || n == 0 {
			return ReadError("find old requests", err)
		}
		if err := h.engine.Decide(ctx, kindForgetOld, forgetOld{through}); err != nil {
			return err
		}
	}
}

func applyForgetOld(t *Tx, b forgetOld) (any, error) {
	_, err := t.DB.Exec(`DELETE FROM request WHERE "index" IN (SELECT "index" FROM request
		WHERE "index" <= ? ORDER BY "index" LIMIT ?)
		AND "index" < (SELECT max("index") FROM request)`, int64(b.Through), ForgetBatch)
	return nil, err
}

// applyForget deletes old rows of the table request. Only releases of feature level 1 proposed this
// command; it remains so that their logs replay.
func applyForget(t *Tx, b forget) (any, error) {
	_, err := t.DB.Exec(`DELETE FROM request WHERE "index" IN (SELECT "index" FROM request
		ORDER BY "index" LIMIT ?) AND at < ?
		AND "index" < (SELECT max("index") FROM request)`, ForgetBatch, b.Before)
	return nil, err
}

// rollFullPack proposes to seal the open pack and start the next, if it has reached Config.PackBytes.
func (h *housekeeper) rollFullPack(ctx context.Context) error {
	id, size, err := h.openPack(ctx)
	if err != nil || size < h.engine.cfg.PackBytes {
		return ReadError("measure the open pack", err)
	}
	return h.engine.Decide(ctx, kindRollPack, rollPack{id})
}

// openPack returns the ID and the used size of the pack that receives new chunks.
func (h *housekeeper) openPack(ctx context.Context) (id, size int64, err error) {
	h.engine.machine.swap.RLock()
	defer h.engine.machine.swap.RUnlock()

	last := h.engine.machine.files.packs.last()
	err = last.pool.with(ctx, func(c *Conn) error {
		_, err := c.Row(`SELECT (page_count - freelist_count) * page_size
			FROM pragma_page_count, pragma_freelist_count, pragma_page_size`,
			func(st *sqlite.Stmt) { size = st.ColumnInt64(0) })
		return err
	})
	return last.id, size, err
}

// applyRollPack lists a new pack for the chunks from this command on. The files change when the batch
// accepts the command.
func applyRollPack(t *Tx, b rollPack) (any, error) {
	var last int64
	if _, err := t.DB.Row("SELECT max(id) FROM pack",
		func(st *sqlite.Stmt) { last = st.ColumnInt64(0) }); err != nil {
		return nil, err
	}
	if last != b.ID {
		return nil, nil // rolled already
	}

	t.rollTo = last + 1
	_, err := t.DB.Exec("INSERT INTO pack (id, first_chunk) VALUES (?, ?)",
		t.rollTo, FirstID(t.Index))
	return nil, err
}

// SealFullPack seals the open pack if it is full, for writers that run without housekeeping.
func SealFullPack(ctx context.Context, e *Engine) error { return e.housekeeper.rollFullPack(ctx) }
