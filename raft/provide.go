package raft

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	hraft "github.com/hashicorp/raft"
)

// stateTransfer sends snapshots to nodes that are far behind or damaged, and receives them.
type stateTransfer struct {
	node *Node

	// The optional methods of the state machine. Each field is nil if the machine lacks them.
	provider Provider
	mendable Mendable

	repairing atomic.Bool
	// sender is the node that is about to send a snapshot. A joining node has no configuration in
	// which to look up its address.
	sender atomic.Pointer[change]
}

func newStateTransfer(n *Node, sm StateMachine) *stateTransfer {
	st := &stateTransfer{node: n}
	st.provider, _ = sm.(Provider)
	st.mendable, _ = sm.(Mendable)
	return st
}

// prepare asks a follower to fetch the immutable parts of the state, and waits for that while this
// node is the leader. It holds neither a read transaction nor the log meanwhile.
func (st *stateTransfer) prepare(id hraft.ServerID) error {
	if st.provider == nil {
		return nil
	}

	ctx, cancel := context.WithCancel(st.node.stop)
	defer cancel()

	go func() {
		for ctx.Err() == nil {
			st.node.transport.pause(refusedPause)
			if !st.node.transport.isLeader(id) {
				cancel()
			}
		}
	}()

	body, err := json.Marshal(change{st.node.cfg.NodeID, st.node.port.address()})
	if err != nil {
		return err
	}

	began := time.Now()
	if _, err = st.node.rpc.call(ctx, nodeURL(string(id), pathPrepare), body, maxControlBody); err != nil {
		return &Error{Op: "send state", Kind: ErrUnavailable, Cause: fmt.Errorf("node %q failed to prepare for the snapshot: %w", id, err)}
	}

	st.node.cfg.Logger.Debug("raft: follower is prepared for the snapshot", "node", id, "took", time.Since(began))
	return nil
}

// servePrepare fetches the immutable parts of the state from the calling node.
func (st *stateTransfer) servePrepare(w http.ResponseWriter, r *http.Request) {
	const op = "prepare for a snapshot"
	var from change
	raw, err := readBody(r.Body, r.ContentLength, maxControlBody)
	if err == nil {
		err = json.Unmarshal(raw, &from)
	}

	if err == nil && (st.provider == nil || from.ID != PeerID(r)) {
		err = errors.New("snapshot preparation is unsupported, or the request names another sender")
	}
	if err == nil {
		st.sender.Store(&from)
		err = st.provider.Prepare(r.Context(), func(ctx context.Context, query string) (io.ReadCloser, error) {
			return st.askProvider(ctx, from.ID, query)
		})
	}
	if err != nil {
		if r.Context().Err() == nil {
			st.node.cfg.Logger.Warn("preparing for a snapshot failed; retrying", "from", from.ID, "error", err)
		}
		encodeError(w, &Error{Op: op, Kind: ErrUnavailable, Cause: err})
	}
}

// askProvider sends a query to another node's Provider. The caller closes the response.
func (st *stateTransfer) askProvider(ctx context.Context, id, query string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, nodeURL(id, pathProvide)+"?q="+url.QueryEscape(query), nil)
	if err != nil {
		return nil, err
	}

	response, err := st.node.rpc.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		raw, _ := readBody(response.Body, response.ContentLength, maxControlBody)
		return nil, errors.Join(decodeError(response.StatusCode, raw), response.Body.Close())
	}
	return response.Body, nil
}

// serveProvide handles askProvider.
func (st *stateTransfer) serveProvide(w http.ResponseWriter, r *http.Request) {
	if st.provider == nil {
		http.NotFound(w, r)
		return
	}

	counted := &begunWriter{w: w}
	err := st.provider.Provide(r.Context(), r.URL.Query().Get("q"), counted)
	switch {
	case err == nil:
	case counted.begun:
		panic(http.ErrAbortHandler) // the client sees a truncated response
	default:
		encodeError(w, &Error{Op: "provide", Kind: ErrUnavailable, Cause: err})
	}
}

// begunWriter records whether anything was written.
type begunWriter struct {
	w     io.Writer
	begun bool
}

func (b *begunWriter) Write(p []byte) (int, error) {
	b.begun = true
	return b.w.Write(p)
}
