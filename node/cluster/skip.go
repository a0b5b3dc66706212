package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"trivet/node/control"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage"
)

// Paths of the peer requests about a log entry that cannot be applied. Both take ?index=N.
const (
	pathBlocked = "/blocked" // report the node's status for the entry
	pathSkip    = "/skip"    // skip the entry
)

const skipTimeout = 10 * time.Second // for each node's answer

type (
	EntryRequest struct {
		Index uint64 `json:"index"`
	}
	// SkippedEntry is the JSON output of `trivet cluster skip`.
	SkippedEntry struct {
		storage.Blocked
		Nodes []string `json:"nodes"`
		File  string   `json:"file"` // on each node, in its data directory
	}
	// blockedNode is one node's status for a log entry.
	blockedNode struct {
		storage.Blocked
		Applied uint64 `json:"applied"`
		Skipped bool   `json:"skipped"`
	}
)

// skipEntry makes all nodes skip an entry that none of them can apply. It can be repeated after an
// interruption.
func (m *Membership) skipEntry(ctx context.Context, in EntryRequest) (SkippedEntry, error) {
	done := SkippedEntry{File: fmt.Sprintf("skipped/%d", in.Index)}
	members, err := m.Raft.Members(ctx)
	if err != nil {
		return done, replica.StorageError(err)
	}
	for _, member := range members {
		status, err := m.askBlocked(ctx, member, in.Index)
		if err == nil {
			err = status.mayBeSkipped(in.Index, &done.Blocked)
		}
		if err != nil {
			return done, &storage.Error{
				Op:   fmt.Sprintf("skip entry %d", in.Index),
				Kind: storage.KindInvalid,
				Err:  fmt.Errorf("node %s: %w", member.ID, err),
				Hint: "nothing was left out; every node has to be in contact, " +
					"and held up by this entry",
			}
		}
	}
	for _, member := range members {
		if err := m.askSkip(ctx, member, in.Index); err != nil {
			return done, &storage.Error{
				Op:   fmt.Sprintf("skip entry %d", in.Index),
				Kind: storage.KindUnknown,
				Err:  fmt.Errorf("node %s: %w", member.ID, err),
				Hint: "some nodes have skipped it already: repeat the command until it succeeds",
			}
		}
		done.Nodes = append(done.Nodes, member.ID)
	}
	done.Index = in.Index // unset so far if all nodes had already skipped it
	m.Log.Warn("an entry that no node could apply is left out", "index", done.Index, "kind",
		done.What, "reason", done.Reason)
	return done, nil
}

// mayBeSkipped checks that the node is blocked by the entry for the same reason as the nodes
// checked before it. The first blocked node sets *agreed.
func (b blockedNode) mayBeSkipped(index uint64, agreed *storage.Blocked) error {
	switch {
	case b.Skipped:
		return nil // by an earlier attempt
	case b.Applied >= index:
		return errors.New("the node could apply the entry, so the other nodes are at fault: " +
			"restore their state from this node")
	case b.Index != index:
		return fmt.Errorf("the node is not held up by this entry; it has applied %d", b.Applied)
	case agreed.Index == 0:
		*agreed = b.Blocked
	case agreed.Reason != b.Reason:
		return fmt.Errorf("the node is blocked for a different reason than the other nodes: %s", b.Reason)
	}
	return nil
}

func (m *Membership) askBlocked(
	ctx context.Context, member raft.Member, index uint64,
) (status blockedNode, err error) {
	if member.ID == m.ID() {
		return m.blocked(index), nil
	}
	ctx, cancel := context.WithTimeout(ctx, skipTimeout)
	defer cancel()
	response, err := m.GetFromPeer(ctx, member.ID, fmt.Sprintf("%s?index=%d", pathBlocked, index))
	if err != nil {
		return status, err
	}
	defer response.Body.Close()
	return status, json.NewDecoder(io.LimitReader(response.Body, control.MaxRequest)).Decode(&status)
}

func (m *Membership) askSkip(ctx context.Context, member raft.Member, index uint64) error {
	if member.ID == m.ID() {
		return m.Store.Machine().Skip(index)
	}
	ctx, cancel := context.WithTimeout(ctx, skipTimeout)
	defer cancel()
	response, err := m.GetFromPeer(ctx, member.ID, fmt.Sprintf("%s?index=%d", pathSkip, index))
	if err != nil {
		return err
	}
	return response.Body.Close()
}

func (m *Membership) blocked(index uint64) blockedNode {
	machine := m.Store.Machine()
	status := blockedNode{Applied: machine.Applied(), Skipped: machine.Skipped(index)}
	status.Blocked, _ = machine.Blocked()
	return status
}

func (m *Membership) serveBlocked(w http.ResponseWriter, r *http.Request) {
	index, err := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	if err != nil {
		http.Error(w, "index is not a number", http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(m.blocked(index)) // fails only when the other node has gone away
}

// serveSkip skips an entry at another node's request, but only if the entry blocks this node too.
func (m *Membership) serveSkip(w http.ResponseWriter, r *http.Request) {
	index, err := strconv.ParseUint(r.URL.Query().Get("index"), 10, 64)
	if err == nil {
		err = m.Store.Machine().Skip(index)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
	}
}

// IsRepairPath reports whether a peer request serves to skip an entry, which may block the log at any level.
func IsRepairPath(path string) bool { return path == pathBlocked || path == pathSkip }

// PeerHandlers answer other nodes that ask about an entry that blocks the log.
func (m *Membership) PeerHandlers() map[string]http.Handler {
	return map[string]http.Handler{
		pathBlocked: http.HandlerFunc(m.serveBlocked),
		pathListen:  control.PeerHandler(m.serveListen),
		pathSkip:    http.HandlerFunc(m.serveSkip),
	}
}
