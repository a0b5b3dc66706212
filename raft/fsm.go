package raft

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	hraft "github.com/hashicorp/raft"
)

// Entry is one command in the replicated log.
type Entry struct {
	Index uint64 // increasing, with gaps for Raft's own entries
	Term  uint64 // the leader's term in which it was proposed
	Data  []byte // the proposed bytes; must not be changed
}

// StateMachine is the replicated state. It keeps its own files; this package keeps only the log.
type StateMachine interface {
	// Apply applies entries in order, in one transaction that also records the last index, and
	// returns one result for each. It is called from one goroutine, never concurrently with
	// Restore, with at most 512 entries and 8 MiB; a single entry may be larger. The machine may
	// keep the entries.
	//
	// Apply must skip entries at or below Applied and return nil results for them. They are passed
	// again after a restart, and after an error if the transaction did commit. Results must depend
	// only on the preceding entries.
	//
	// An error is a fault of this node (full disk, I/O error, corruption), never the result of a
	// command. Nothing of the batch may be kept, and the same entries are retried until they
	// succeed. Meanwhile the node refuses proposals and is not Ready.
	Apply(entries []Entry) ([][]byte, error)

	// Applied returns the index of the last applied entry, or 0. It must be cheap and safe for
	// concurrent use.
	Applied() uint64

	// Persist fsyncs the state, at least up to what was applied when it was called, and returns the
	// durable index. It runs concurrently with Apply and may take seconds. ctx ends when the node
	// closes.
	Persist(ctx context.Context) (uint64, error)

	// Stream opens a consistent copy of the whole state for another node. It runs concurrently with
	// Apply. ctx ends when the node closes.
	Stream(ctx context.Context) (State, error)

	// Restore replaces the state, durably and atomically, by the output of State.WriteTo on another
	// node. It verifies its input first, and an error or a crash leaves either the old state or the
	// new one. It never runs concurrently with Apply or another Restore.
	Restore(r io.Reader) error
}

// Provider is a StateMachine whose state has immutable parts. Stream leaves them out: a node that
// needs a snapshot first fetches the parts that it lacks, and can resume after an interruption. The
// state machine defines the queries.
type Provider interface {
	// Provide answers a query from Prepare on another node. It runs concurrently with itself and
	// with Apply.
	Provide(ctx context.Context, query string, w io.Writer) error
	// Prepare fetches the immutable parts that the next Restore needs from the node that will send
	// the snapshot. It does not change the state. It runs concurrently with Apply, without a time
	// limit, until ctx ends.
	Prepare(ctx context.Context, get func(ctx context.Context, query string) (io.ReadCloser, error)) error
}

// Mendable is a StateMachine that can detect damaged or missing files. In a cluster the node then
// restores the state from the leader automatically, and keeps its log and its vote.
type Mendable interface {
	// Damaged returns the reason why the state is unusable, or nil. Until Restore repairs it,
	// Apply, Persist and Stream fail and nothing can be read. Damaged is called often.
	Damaged() error
	// Abandon marks the state as damaged, with cause. It is called when the state lacks entries
	// that the log no longer has.
	Abandon(cause error)
}

// State is a consistent copy of a StateMachine's state.
type State interface {
	Size() int64   // exactly how many bytes WriteTo writes
	Index() uint64 // the last entry applied in it
	WriteTo(w io.Writer) (int64, error)
	Close() error
}

// These errors replace a result that the state machine did not return.
var (
	errHalted  = errors.New("the node is closing")
	errSkipped = errors.New("applied, but its result was lost with a fault")
)

// applier adapts the state machine to the Raft library. Its methods run on the library's FSM
// goroutine.
type applier struct {
	machine   StateMachine
	failpoint func(string) error
	faults    *faults
	stop      context.Context // done once the node is closing
	replacing *sync.RWMutex   // locked exclusively during a restore; see markerStore
	// configured is signalled when the membership has changed.
	configured chan struct{}
	halted     atomic.Bool // a batch was abandoned, so no later one may be applied

	applied  atomic.Uint64 // the last proposal applied by this process or found in the state
	progress broadcaster
	working  stopwatch // runs while a batch is being applied
}

var _ hraft.BatchingFSM = (*applier)(nil)

// ApplyBatch implements raft.BatchingFSM. Each answer is a []byte result or an error.
func (a *applier) ApplyBatch(logs []*hraft.Log) []any {
	answers := make([]any, len(logs))
	entries := make([]Entry, 0, len(logs))
	places := make([]int, 0, len(logs))
	size := 0

	flush := func() {
		for i, answer := range a.apply(entries) {
			answers[places[i]] = answer
		}
		entries = entries[:0:0]
		places = places[:0]
		size = 0
	}

	for i, l := range logs {
		if l.Type != hraft.LogCommand {
			select { // a configuration entry, which the library handles
			case a.configured <- struct{}{}:
			default:
			}
			continue
		}

		if len(entries) == maxApplyEntries || len(entries) > 0 && size+len(l.Data) > maxApplyBytes {
			flush()
		}

		entries = append(entries, Entry{Index: l.Index, Term: l.Term, Data: l.Data})
		places = append(places, i)
		size += len(l.Data)
	}

	if len(entries) > 0 {
		flush()
	}
	return answers
}

// Apply implements raft.FSM.
func (a *applier) Apply(l *hraft.Log) any { return a.ApplyBatch([]*hraft.Log{l})[0] }

// apply retries entries until the state machine accepts them or the node closes.
func (a *applier) apply(entries []Entry) []any {
	answers := make([]any, len(entries))
	var wait backoff
	for !a.halted.Load() {
		before := a.machine.Applied()
		results, err := a.attempt(entries)
		if err == nil {
			for i, e := range entries {
				answers[i] = results[i]
				if e.Index <= before {
					answers[i] = errSkipped
				}
			}

			a.faults.clear(partApply)
			a.advance(entries[len(entries)-1].Index)
			return answers
		}

		a.faults.set(partApply, err)
		a.halted.Store(!wait.wait(a.stop))
	}

	for i := range answers {
		answers[i] = errHalted
	}
	return answers
}

// attempt calls the state machine once, between the failpoints.
func (a *applier) attempt(entries []Entry) ([][]byte, error) {
	results, err := a.applyOnce(entries)
	if err != nil {
		return nil, err
	}
	if len(results) != len(entries) {
		return nil, fmt.Errorf("state machine returned %d results for %d entries", len(results), len(entries))
	}
	return results, a.failpoint(siteApplyAfter)
}

func (a *applier) applyOnce(entries []Entry) ([][]byte, error) {
	a.replacing.RLock() // blocks while a snapshot is being received
	defer a.replacing.RUnlock()
	defer a.working.begin()()

	if err := a.failpoint(siteApplyBefore); err != nil {
		return nil, err
	}
	return a.machine.Apply(entries)
}

// advance raises the applied index, never lowering it, and wakes those who wait for it.
func (a *applier) advance(index uint64) {
	a.applied.Store(max(index, a.applied.Load()))
	a.progress.wake()
}

// Snapshot implements raft.FSM. It is taken between two batches, so everything up to applied is in the state.
func (a *applier) Snapshot() (hraft.FSMSnapshot, error) {
	if a.halted.Load() {
		return nil, errHalted
	}
	return &durableState{machine: a.machine, replacing: a.replacing, stop: a.stop, need: a.applied.Load()}, nil
}

// Restore implements raft.FSM. markerStore.replace has already streamed the snapshot into the state
// machine.
func (a *applier) Restore(io.ReadCloser) error {
	if a.halted.Load() {
		return errHalted
	}
	a.advance(a.machine.Applied())
	return nil
}

// durableState is a snapshot in progress. It is complete when the state's files are fsynced up to
// need.
type durableState struct {
	machine   StateMachine
	replacing *sync.RWMutex
	stop      context.Context
	need      uint64
}

// Persist implements raft.FSMSnapshot. The library may truncate the log up to the sink's index once this returns nil.
func (d *durableState) Persist(sink hraft.SnapshotSink) error {
	d.replacing.RLock()
	durable, err := d.machine.Persist(d.stop)
	d.replacing.RUnlock()

	if err != nil {
		return err
	}
	if durable < d.need {
		return fmt.Errorf("state is durable only up to entry %d, but entry %d was applied", durable, d.need)
	}

	to, ok := sink.(*markerSink)
	if !ok {
		return fmt.Errorf("snapshot sink %T is not a marker", sink)
	}

	to.marker.State = d.need
	return nil
}

// Release implements raft.FSMSnapshot.
func (d *durableState) Release() {}

// broadcaster wakes goroutines that wait for a change. It allocates nothing while none waits.
// It is safe for concurrent use. mu protects changed.
type broadcaster struct {
	mu      sync.Mutex
	changed chan struct{} // nil while nobody waits
}

func (p *broadcaster) wake() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changed != nil {
		close(p.changed)
		p.changed = nil
	}
}

// next returns a channel that is closed at the next wake.
func (p *broadcaster) next() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.changed == nil {
		p.changed = make(chan struct{})
	}
	return p.changed
}
