package replica

import (
	"context"
	"errors"
	"io"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/storage/dispatch"
	"trivet/internal/storage/precondition"
	"trivet/raft"
	"trivet/storage"
)

// stateMachine adapts [storage.Machine] to the interfaces of package raft.
type stateMachine struct{ machine *storage.Machine }

var (
	_ raft.StateMachine = stateMachine{}
	_ raft.Provider     = stateMachine{}
	_ raft.Mendable     = stateMachine{}
)

func (s stateMachine) Apply(entries []raft.Entry) ([][]byte, error) {
	converted := make([]storage.Entry, len(entries))
	for i, e := range entries {
		converted[i] = storage.Entry{Index: e.Index, Term: e.Term, Data: e.Data}
	}
	return s.machine.Apply(converted)
}

func (s stateMachine) Applied() uint64                             { return s.machine.Applied() }
func (s stateMachine) Newest() uint64                              { return s.machine.Newest() }
func (s stateMachine) Persist(ctx context.Context) (uint64, error) { return s.machine.Persist(ctx) }
func (s stateMachine) Restore(r io.Reader) error                   { return s.machine.Restore(r) }

func (s stateMachine) Stream(ctx context.Context) (raft.State, error) {
	state, err := s.machine.Stream(ctx)
	if err != nil {
		return nil, err
	}
	return state, nil
}

func (s stateMachine) Provide(ctx context.Context, query string, w io.Writer) error {
	return s.machine.Provide(ctx, query, w)
}

func (s stateMachine) Prepare(
	ctx context.Context, get func(context.Context, string) (io.ReadCloser, error),
) error {
	return s.machine.Prepare(ctx, get)
}

func (s stateMachine) Damaged() error      { return s.machine.Damaged() }
func (s stateMachine) Abandon(cause error) { s.machine.Abandon(cause) }

// proposeTimeout covers several elections, and is shorter than any client's timeout.
const proposeTimeout = 5 * time.Second

// electionBackoff paces the retries during an election. It adds to the failover time.
var electionBackoff = work.Backoff{First: 10 * time.Millisecond, Max: 50 * time.Millisecond}

// replicatedLog implements [storage.Log] with Raft.
type replicatedLog struct {
	node     proposer
	retryFor time.Duration // no attempt starts after this long
	observe  func(took time.Duration, err error)
}

// proposer is the part of [raft.Node] that replicatedLog needs.
type proposer interface {
	Propose(ctx context.Context, command []byte) (raft.Result, error)
	ProposeInTerm(ctx context.Context, term uint64, command []byte) (raft.Result, error)
	AwaitLeader(ctx context.Context)
}

var _ storage.Log = replicatedLog{}

func (l replicatedLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	dispatch.BeforeWrite(ctx)

	begun := time.Now()
	result, err := l.propose(ctx, command, begun.Add(l.retryFor))
	l.observe(time.Since(begun), err)
	if errors.Is(err, raft.ErrTermEnded) {
		return nil, precondition.ErrTermEnded
	}
	if err != nil {
		return nil, serviceError(err)
	}
	return result.Value, nil
}

// propose proposes a command, and retries while leadership changes. The request ID in the command
// ensures that it is applied only once.
func (l replicatedLog) propose(
	ctx context.Context, command []byte, deadline time.Time,
) (raft.Result, error) {
	maybeCommitted := false
	for tries := 1; ; tries++ {
		result, err := l.proposeOnce(ctx, command)
		if err == nil || errors.Is(err, raft.ErrTermEnded) {
			return result, err
		}
		maybeCommitted = maybeCommitted || errors.Is(err, raft.ErrUnknown)
		pause := electionBackoff.After(tries)
		if !leadershipMoved(err) || time.Now().Add(pause).After(deadline) ||
			!awaitLeader(ctx, l.node, pause) {
			if maybeCommitted && !errors.Is(err, raft.ErrUnknown) { // an earlier attempt may have been committed
				err = &raft.Error{Op: "propose", Kind: raft.ErrUnknown, Cause: err}
			}
			return raft.Result{}, err
		}
	}
}

func (l replicatedLog) proposeOnce(ctx context.Context, command []byte) (raft.Result, error) {
	if term := precondition.Term(ctx); term != 0 {
		return l.node.ProposeInTerm(ctx, term, command)
	}
	return l.node.Propose(ctx, command)
}

// awaitLeader waits for a new leader, but at most d. It returns false if ctx has ended.
func awaitLeader(ctx context.Context, node proposer, d time.Duration) bool {
	short, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	node.AwaitLeader(short)
	return ctx.Err() == nil
}

// leadershipMoved reports whether err comes from a leader change, so that a prompt retry may
// succeed. Faults of a node do not count, since they may last.
func leadershipMoved(err error) bool {
	for _, lasting := range []error{raft.ErrDiskFull, raft.ErrClosed, raft.ErrCorrupt,
		raft.ErrTooLarge, raft.ErrUnavailable} {
		if errors.Is(err, lasting) {
			return false
		}
	}
	return errors.Is(err, raft.ErrUnknown) || errors.Is(err, raft.ErrNotLeader) ||
		errors.Is(err, raft.ErrNoQuorum)
}

// HintDiskFull is the next step when the disk is full.
const HintDiskFull = "delete something, or make room on the disk of the data directory; " +
	"the node goes on by itself"

// kindsOfLog maps raft errors to storage error kinds. The first match wins: an error may match
// several, and an unknown outcome matters most.
var kindsOfLog = [...]struct {
	log     error
	storage storage.Kind
	hint    string
}{
	{raft.ErrUnknown, storage.KindUnknown, "the change may have been made: check that before you repeat it"},
	{raft.ErrTooLarge, storage.KindTooLarge, ""},
	{raft.ErrDiskFull, storage.KindDiskFull, HintDiskFull},
	{raft.ErrNoQuorum, storage.KindNoQuorum, "wait until a majority of the nodes is in contact"},
	{raft.ErrRemoved, storage.KindUnavailable, "ask another node"},
	{raft.ErrNotMember, storage.KindNotFound, "see 'trivet cluster status'"},
	{raft.ErrNotLeader, storage.KindUnavailable, "try again in a moment"},
	{raft.ErrUnavailable, storage.KindUnavailable, "try again in a moment"},
	{raft.ErrClosed, storage.KindUnavailable, "the node is stopping; try again in a moment"},
}

// serviceError is like [StorageError] for a read or a write, which names no node. A missing member then
// means that this node cannot serve, and not that the user's object is missing.
func serviceError(err error) error {
	converted := StorageError(err)
	if errors.Is(err, raft.ErrNotMember) && storage.KindOf(converted) == storage.KindNotFound {
		return &storage.Error{Op: "reach the cluster", Kind: storage.KindUnavailable, Hint: "ask another node", Err: err}
	}
	return converted
}

// StorageError converts a raft error to a [storage.Error] with a matching kind and hint.
func StorageError(err error) error {
	for _, k := range kindsOfLog {
		if errors.Is(err, k.log) {
			if k.storage == storage.KindUnavailable && storage.IsDiskFull(err) {
				continue // report the underlying full disk instead
			}
			return &storage.Error{Op: "write", Kind: k.storage, Hint: k.hint, Err: err}
		}
	}
	if storage.IsDiskFull(err) {
		return &storage.Error{Op: "write", Kind: storage.KindDiskFull, Hint: HintDiskFull, Err: err}
	}
	return &storage.Error{Op: "write", Kind: storage.KindInternal, Err: err}
}
