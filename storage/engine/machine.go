package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/klauspost/compress/zstd"
)

// Machine applies committed commands to the files. It is deterministic: the commands alone, in
// order, decide the logical state.
//
// Apply, Persist and the checkpointer take mu in turn, so there is one writer. Readers share swap,
// which Restore takes alone while it replaces the files.
type Machine struct {
	registry

	mu      sync.Mutex
	swap    sync.RWMutex
	dir     string // DATA/state
	files   *files
	readers int
	shut    bool // files are closed: a replacement of the state failed half way; guarded by mu
	feed    *feed
	log     *slog.Logger
	disk    *disk
	syncing sync.Mutex  // held while files are made durable beside mu, and taken before it
	short   func() bool // of room on the disk

	mailApplied uint64        // last command in mail.db; guarded by mu
	applied     atomic.Uint64 // last command in all files
	level       atomic.Int64  // of the state, see Level
	written     atomic.Int64  // bytes since the last checkpoint, roughly
	checkpoint  chan struct{} // wakes the checkpointer
	audits      audits
	skips       *skips

	behind atomic.Pointer[map[int64]BehindCopy] // as of the last batch

	// committing is held from a commit until the caches know of it, see [Engine.Settled].
	committing sync.RWMutex

	damage    damage
	decoder   *zstd.Decoder
	preparing sync.Mutex // held while packs are got, or a state arrives
	prepared  map[int64]prepared
}

const (
	// checkpointBytes is how much the WAL files may grow, roughly, before they are copied into the
	// databases in the background.
	checkpointBytes = 32 << 20
	// shortCheckpointBytes is the same while the disk is short of room: the databases need some for
	// what is in the WAL files.
	shortCheckpointBytes = 1 << 20
	// pagesWritten is what one command adds to the WAL files besides its own bytes, roughly: a page
	// of each B-tree it touches.
	pagesWritten = 24 << 10
)

// use makes f the files of the machine.
func (m *Machine) use(f *files) error {
	m.files = f
	for _, c := range m.caches {
		c.Clear()
	}
	var err error
	m.mailApplied, err = ReadApplied(f.mail)
	m.applied.Store(min(m.mailApplied, f.packs.applied, f.databases.applied(m.mailApplied)))
	if err != nil {
		return err
	}
	level, err := readLevel(f.mail)
	m.level.Store(int64(level))
	m.noteBehind()
	return err
}

// Applied returns the index of the last command that the files contain.
func (m *Machine) Applied() uint64 { return m.applied.Load() }

// Apply applies entries in log order, in one transaction, and returns one answer for each; an entry
// that the files contain already gets nil. An error is this machine's (a full or failing disk, a
// damaged file, a command of a newer release): nothing of the batch was applied, or only what
// Applied says, and the caller hands over the same entries again once that may have passed. It is
// called from one goroutine at a time.
func (m *Machine) Apply(entries []Entry) ([][]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.reopen(); err != nil {
		return nil, err
	}
	answers := make([][]byte, 0, len(entries))
	for rest := entries; len(rest) > 0; {
		n, after := m.nextBatch(rest)
		some, err := m.applyBatch(rest[:n])
		m.skips.note(err)
		if err != nil {
			return nil, err
		}
		if after != nil {
			after(m, rest[n-1].Index)
		}
		answers, rest = append(answers, some...), rest[n:]
	}
	return answers, nil
}

// nextBatch returns how many entries go into the next transaction, and what is to follow it.
func (r *registry) nextBatch(entries []Entry) (n int, after func(*Machine, uint64)) {
	for i, e := range entries {
		h, err := decodeCommand(e.Data)
		if c := r.command(h); err == nil && c != nil && c.after != nil {
			return i + 1, c.after
		}
	}
	return len(entries), nil
}

// applyBatch applies entries in one transaction. The caller holds mu.
func (m *Machine) applyBatch(entries []Entry) ([][]byte, error) {
	b := &batch{m: m, touched: map[int64]int64{}, level: int(m.level.Load())}
	answers, err := b.run(entries)
	var fault *copyFault
	if errors.Is(err, errRefusedLate) || errors.As(err, &fault) {
		// Savepoints copy every page that a command changes; so they are taken only for the batches
		// that need them.
		b.rollback()
		b = &batch{m: m, touched: map[int64]int64{}, level: int(m.level.Load()), savepoints: true}
		answers, err = b.run(entries)
	}
	if err != nil {
		if !m.disk.lost(err) {
			b.rollback()
		}
		return nil,
			m.noted(fmt.Errorf("apply %d..%d: %w", entries[0].Index, entries[len(entries)-1].Index,
				err))
	}
	m.level.Store(int64(b.level))
	m.tell(b.changed...)
	m.feed.publish(b.touched)
	if written := m.written.Add(b.written); written > checkpointBytes ||
		m.short() && (written > shortCheckpointBytes || b.freed) {
		select {
		case m.checkpoint <- struct{}{}:
		default:
		}
	}
	return answers, nil
}

func (m *Machine) fail(site string) error {
	return m.disk.failpoint(site)
}

// Persist makes all commands up to the index it returns durable: after it, a power cut takes none
// of them from the files, and the log may forget them.
//
// Committed transactions are in the WAL files or, after a checkpoint that synced, in the databases;
// so syncing the WAL files is all that is missing.
func (m *Machine) Persist(ctx context.Context) (uint64, error) {
	if err := ctx.Err(); err != nil {
		return 0, err
	}
	if err := m.fail("storage.persist.before"); err != nil {
		return 0, err
	}
	m.syncing.Lock()
	defer m.syncing.Unlock()
	m.mu.Lock()
	if err := m.reopen(); err != nil {
		m.mu.Unlock()
		return 0, fmt.Errorf("persist: %w", err)
	}
	index := m.mailApplied
	if m.applied.Load() < index { // still replaying into the packs
		index = m.applied.Load()
	}
	err := m.files.packs.mark(index)
	changed, synced := m.files.databases.changed()
	paths := append(append(m.files.packs.unsynced(), changed...), mailFile(m.files.dir))
	m.mu.Unlock()
	if err != nil {
		return 0, fmt.Errorf("persist: %w", err)
	}
	for _, p := range paths {
		if err := cmp.Or(m.disk.writeBack(p), m.disk.wal(p)); err != nil {
			return 0, fmt.Errorf("persist: %w", err)
		}
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := m.disk.check(); err != nil {
		// a batch was told of it; whoever asked next was not
		return 0, fmt.Errorf("persist: %w", err)
	}
	synced()
	return index, m.fail("storage.persist.after")
}
