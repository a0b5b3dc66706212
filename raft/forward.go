package raft

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"io"
	"net/http"
	"time"

	hraft "github.com/hashicorp/raft"
)

// FollowsLeader reports whether another node is known to be the leader.
func (n *Node) FollowsLeader() bool {
	leader, _ := n.remoteLeader()
	return leader != ""
}

// remoteLeader returns the leader's ID if that is another node, and a context that ends when the
// leader changes.
func (n *Node) remoteLeader() (leader string, tenure context.Context) {
	if n.rpc == nil || n.raft.State() == hraft.Leader {
		return "", nil
	}

	leader, tenure = n.leader.current()
	if leader == n.cfg.NodeID {
		return "", nil
	}
	return leader, tenure
}

// callLeader calls an RPC on the leader, until ctx ends or the leader changes. A *dialError means that
// nothing was sent. If the response announces a commit, it passes that to the library.
func (n *Node) callLeader(ctx context.Context, leader string, tenure context.Context, path string, body []byte, limit int64) ([]byte, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(tenure, func() { cancel(errLeaderLost) })()

	if path != pathMembers {
		n.leaderCalls.Add(1)
	}
	answer, header, err := n.rpc.exchange(ctx, nodeURL(leader, path), body, limit)
	if err != nil && context.Cause(ctx) == errLeaderLost {
		err = errors.Join(errLeaderLost, err)
	}

	announced, _ := hex.DecodeString(header.Get(headerCommitted))
	if position, _, ok := decodePosition(announced); ok {
		n.learn(ctx, leader, position)
	}
	return answer, err
}

// headerCommitted carries a commitPosition in the response of one of Config.Handlers.
const headerCommitted = "Raft-Committed"

// Announce returns this node's applied index, and marks that index as committed in the header of a
// response to [Node.AskLeader]. The follower would otherwise learn of the commit only after a
// delay.
func (n *Node) Announce(ctx context.Context, answer http.Header) (applied uint64) {
	position := n.positionOf(ctx, n.applier.applied.Load())
	answer.Set(headerCommitted, hex.EncodeToString(position.encode()))
	return position.Index
}

// formerLeaderGrace is how long a former leader may take to answer [Node.AskLeader]. After a
// transfer it first learns from its successor what became of the request.
const formerLeaderGrace = 3 * time.Second

// AskLeader calls one of Config.Handlers on the leader, and returns a response of at most limit
// bytes. asked is false if no request was sent, because this node is the leader or the leader is
// unknown or unreachable. After ErrUnknown the leader may have executed the request.
func (n *Node) AskLeader(ctx context.Context, path string, body []byte, limit int64) (answer []byte, asked bool, err error) {
	leader, tenure := n.remoteLeader()
	if leader == "" {
		return nil, false, nil
	}

	graceCtx, cancel := context.WithCancel(context.Background())
	defer cancel()
	defer context.AfterFunc(tenure, func() { time.AfterFunc(formerLeaderGrace, cancel) })()

	answer, err = n.callLeader(ctx, leader, graceCtx, path, body, limit)
	var unsent *dialError
	if errors.As(err, &unsent) {
		return nil, false, nil
	}

	if err != nil {
		err = forwardError("ask the leader", err, ErrUnknown)
	}
	return answer, true, err
}

var errLeaderLost = errors.New("the leader was lost")

// forward sends a proposal to the leader, and waits until this node has applied it.
func (n *Node) forward(ctx context.Context, op, leader string, tenure context.Context, data []byte) (Result, error) {
	answer, err := n.callLeader(ctx, leader, tenure, pathPropose, data, maxAnswer)
	if err != nil {
		return Result{}, forwardError(op, err, ErrUnknown)
	}

	position, value, ok := decodePosition(answer)
	if !ok {
		return Result{}, &Error{Op: op, Kind: ErrUnknown, Cause: io.ErrUnexpectedEOF}
	}

	n.learn(ctx, leader, position)
	result := Result{Index: position.Index, Value: value}
	if err := n.WaitApplied(ctx, result.Index); err != nil {
		return Result{}, &Error{Op: op, Kind: ErrUnknown, Cause: err, Hint: "committed, but not yet applied on this node"}
	}
	return result, nil
}

// forwardError classifies the error of an RPC to the leader. It keeps a kind that the leader sent,
// uses ErrNoQuorum if the leader was unreachable, and the given kind in all other cases.
func forwardError(op string, err, otherwise error) error {
	var typed *Error
	var unsent *dialError
	switch {
	case errors.As(err, &typed):
		return &Error{Op: op, Kind: typed.Kind, Cause: typed.Cause, Hint: typed.Hint}
	case errors.As(err, &unsent):
		return &Error{Op: op, Kind: ErrNoQuorum, Cause: err}
	}

	return &Error{Op: op, Kind: otherwise, Cause: err}
}

// servePropose handles a proposal that a follower forwarded.
func (ps *peerServer) servePropose(w http.ResponseWriter, r *http.Request) {
	data, err := readBody(r.Body, r.ContentLength, MaxProposalBytes)
	if err != nil {
		kind := ErrUnavailable
		if errors.Is(err, ErrTooLarge) {
			kind = ErrTooLarge
		}
		encodeError(w, &Error{Op: "propose", Kind: kind, Cause: err})
		return
	}

	before := ps.node.leaderTerm()
	result, err := ps.node.proposeWith(r.Context(), data, ps.node.groups.add)
	if err != nil {
		encodeError(w, err)
		return
	}

	// The entry's term is known only if this node was leader in the same term throughout.
	position := commitPosition{Index: result.Index, Term: before, Leader: before}
	if ps.node.leaderTerm() != before {
		position.Leader = 0
	}
	_, _ = w.Write(append(position.encode(), result.Value...))
}

// serveReadIndex handles a follower's read index request.
func (ps *peerServer) serveReadIndex(w http.ResponseWriter, r *http.Request) {
	index, err := ps.node.confirmedIndex(r.Context())
	if err != nil {
		encodeError(w, err)
		return
	}
	_, _ = w.Write(ps.node.positionOf(r.Context(), index).encode())
}

// leaderTerm returns the current term if this node is the leader, otherwise 0.
func (n *Node) leaderTerm() uint64 {
	term := n.raft.CurrentTerm()
	if n.raft.State() != hraft.Leader || n.raft.CurrentTerm() != term {
		return 0
	}
	return term
}

// positionOf waits until the entry at index is applied and returns its position. The terms are 0
// unless this node was leader throughout.
func (n *Node) positionOf(ctx context.Context, index uint64) commitPosition {
	position := commitPosition{Index: index}
	leaderTerm := n.leaderTerm()
	var entry hraft.Log
	if leaderTerm == 0 || n.WaitApplied(ctx, index) != nil || n.leaderTerm() != leaderTerm {
		return position
	}

	if n.log.read(index, &entry) == nil {
		position.Term, position.Leader = entry.Term, leaderTerm
	}
	return position
}

const positionBytes = 24

func (c commitPosition) encode() []byte {
	raw := binary.BigEndian.AppendUint64(make([]byte, 0, positionBytes), c.Index)
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(raw, c.Term), c.Leader)
}

func decodePosition(raw []byte) (c commitPosition, rest []byte, ok bool) {
	if len(raw) < positionBytes {
		return c, nil, false
	}
	c = commitPosition{binary.BigEndian.Uint64(raw), binary.BigEndian.Uint64(raw[8:]), binary.BigEndian.Uint64(raw[16:])}
	return c, raw[positionBytes:], true
}

// learn passes a commit position from the leader to the library, once this node has stored that
// entry. It does nothing if the position is incomplete or already known to be committed.
func (n *Node) learn(ctx context.Context, leader string, position commitPosition) {
	address, known := n.addressOf(leader)
	if !known || position.Leader == 0 || position.Leader != n.raft.CurrentTerm() {
		return
	}
	if !n.log.awaitIndex(ctx, position.Index, n.cfg.commitTimeout) {
		return
	}

	if n.raft.CommitIndex() < position.Index {
		n.transport.learn(leader, address, position)
	}
}

// leaderIndex asks the leader for its read index.
func (n *Node) leaderIndex(ctx context.Context) (uint64, error) {
	const op = "read index"
	leader, tenure := n.remoteLeader()
	if leader == "" {
		return 0, &Error{Op: op, Kind: ErrNoQuorum}
	}

	answer, err := n.callLeader(ctx, leader, tenure, pathReadIndex, nil, positionBytes)
	if err != nil {
		return 0, forwardError(op, err, ErrUnavailable)
	}

	position, _, ok := decodePosition(answer)
	if !ok {
		return 0, &Error{Op: op, Kind: ErrUnavailable, Cause: io.ErrUnexpectedEOF}
	}

	n.learn(ctx, leader, position)
	return position.Index, nil
}
