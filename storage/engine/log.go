package engine

import (
	"context"
	"sync"
)

// Log is the replicated log through which an [Engine] writes. Propose returns the machine's answer
// once the command is durable on a majority and applied on this node. Its error is an [Error] of
// kind Unavailable, DiskFull, NoQuorum or TooLarge if nothing was stored, or Unknown if the outcome
// is not known. The same command may then be proposed again, and is applied once.
type Log interface {
	Propose(ctx context.Context, command []byte) (result []byte, err error)
}

// Entry is a committed command for the [Machine] to apply.
type Entry struct {
	Index uint64 // position in the log, never 0
	Term  uint64
	Data  []byte // as proposed
}

// instantLog applies each command at once, without Raft. It serves tests and the creation of the
// first state.
type instantLog struct {
	mu sync.Mutex // serializes proposals, so that each gets the next index
	m  *Machine
}

// NewInstantLog returns a log that applies each command at once, on m only. Nothing is written
// except the state's own files. It raises the state to the newest feature level.
func NewInstantLog(m *Machine) Log {
	l := &instantLog{m: m}
	if m.level.Load() >= Level {
		return l
	}

	raise, err := encodeCommand(kindRaiseLevel.kind, nil, 0, raiseLevel{Level})
	if err != nil {
		return l
	}
	if _, err := l.Propose(context.Background(), raise); err != nil {
		m.log.Error("raising the feature level failed", "error", err)
	}
	return l
}

func (l *instantLog) Propose(_ context.Context, data []byte) ([]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	answers, err := l.m.Apply([]Entry{{Index: l.m.Applied() + 1, Term: 1, Data: data}})
	if err != nil {
		kind := KindUnavailable
		if IsDiskFull(err) {
			kind = KindDiskFull
		}
		return nil, &Error{Op: "apply", Kind: kind, Err: err}
	}
	return answers[0], nil
}
