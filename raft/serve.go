package raft

import (
	"context"
	"net/http"
	"strings"
	"time"
)

// peerServer answers the requests of other nodes.
type peerServer struct {
	node *Node
	own  map[string]http.Handler // by path
}

// serveHTTP authorises and routes a request on the cluster port. Config.Public needs no
// certificate, a join request needs a valid one, and everything else is for members. A removed node
// gets only ErrRemoved.
func (ps *peerServer) serveHTTP(w http.ResponseWriter, r *http.Request) {
	peer := PeerID(r)
	if peer != "" && ps.node.members.refuses(peer) {
		w.Header().Set("Connection", "close")
		encodeError(w, &Error{Op: "call", Kind: ErrRemoved})
		return
	}

	if h := route(ps.node.cfg.Public, r.URL.Path); h != nil {
		control := http.NewResponseController(w)
		_ = control.SetReadDeadline(time.Now().Add(publicTimeout))
		_ = control.SetWriteDeadline(time.Now().Add(publicTimeout))
		ctx, cancel := context.WithTimeout(r.Context(), publicTimeout)
		defer cancel()
		r.Body = http.MaxBytesReader(w, r.Body, maxPublicBody)
		h.ServeHTTP(w, r.WithContext(ctx))
		return
	}

	if peer == "" {
		http.Error(w, errNoCertificate.Error(), http.StatusForbidden)
		return
	}

	if h := route(ps.own, r.URL.Path); h != nil {
		if _, known := ps.node.member(peer); !known && r.URL.Path != pathLearner && !ps.joining(r.URL.Path) {
			encodeError(w, &Error{Op: "call", Kind: ErrNotMember, Hint: "join this node to the cluster"})
			return
		}
		h.ServeHTTP(w, r)
		return
	}

	if h := route(ps.node.cfg.Handlers, r.URL.Path); h != nil {
		if _, known := ps.node.member(peer); !known {
			encodeError(w, &Error{Op: "call", Kind: ErrNotMember})
			return
		}
		h.ServeHTTP(w, r)
		return
	}

	http.NotFound(w, r)
}

// joining reports whether this node has no configuration yet and path is one that any node may then
// call: to get its report, or to prepare it for a snapshot.
func (ps *peerServer) joining(path string) bool {
	return (path == pathReport || path == pathPrepare) && len(ps.node.servers()) == 0
}

// route returns the handler for the exact path, or for its longest prefix that ends in a slash.
func route(handlers map[string]http.Handler, path string) http.Handler {
	if h := handlers[path]; h != nil {
		return h
	}

	for i := strings.LastIndexByte(path, '/'); i >= 0; i = strings.LastIndexByte(path[:i], '/') {
		if h := handlers[path[:i+1]]; h != nil {
			return h
		}
	}
	return nil
}

// ownHandlers returns the handlers of this package's RPCs.
func (ps *peerServer) ownHandlers() map[string]http.Handler {
	return map[string]http.Handler{
		pathPropose:   http.HandlerFunc(ps.servePropose),
		pathReadIndex: http.HandlerFunc(ps.serveReadIndex),
		pathReport:    http.HandlerFunc(ps.node.members.serveReport),
		pathMembers:   http.HandlerFunc(ps.node.members.serveMembers),
		pathPrepare:   http.HandlerFunc(ps.node.states.servePrepare),
		pathProvide:   http.HandlerFunc(ps.node.states.serveProvide),
		pathState:     http.HandlerFunc(ps.node.states.serveState),
		pathStanding:  http.HandlerFunc(ps.node.copy.serveStanding),
		pathTrust:     http.HandlerFunc(ps.node.copy.serveTrust),
		pathLearner:   ps.node.members.control("add learner", ps.node.members.serveLearner),
		pathRemove: ps.node.members.control("remove",
			func(ctx context.Context, _ string, c change) error {
				return ps.node.members.remove(ctx, c.ID)
			}),
		pathTransfer: ps.node.members.control("transfer",
			func(ctx context.Context, _ string, c change) error {
				return ps.node.members.transfer(ctx, c.ID)
			}),
	}
}

// Client returns a client for calling Config.Handlers on other nodes, over mutual TLS; see PeerURL. It is nil on a node
// without a Listener.
func (n *Node) Client() *http.Client {
	if n.rpc == nil {
		return nil
	}
	return n.rpc.client
}

// PeerURL returns the URL of path on the node named id.
func (n *Node) PeerURL(id, path string) string { return nodeURL(id, path) }
