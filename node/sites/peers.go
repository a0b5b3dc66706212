package sites

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"
)

// Paths of the requests between nodes.
const (
	peerCatchUp      = "/site/catch-up"
	peerLog          = "/site/log"
	peerProxyChanged = "/proxy/changed"
	peerProxyLog     = "/proxy/log"
)

const (
	// peerTimeout is how long to wait for a node that may be down.
	peerTimeout = 2 * time.Second
	// catchUpTimeout is longer than an election.
	catchUpTimeout = 5 * time.Second
	maxPeerAnswer  = 64 << 20
)

// PeerHandlers returns the handlers for requests from other nodes.
func (s *Service) PeerHandlers() map[string]http.Handler {
	return map[string]http.Handler{
		peerCatchUp: PeerHandler(func(ctx context.Context, _ struct{}) (struct{}, error) {
			return struct{}{}, s.ReadBarrier(ctx)
		}),
		peerLog:          PeerHandler(s.localLog),
		peerProxyChanged: PeerHandler(s.forwarder.follow),
		peerProxyLog:     PeerHandler(s.forwarder.ownRequests),
	}
}

// PeerHandler adapts a function to serve requests from [AskPeers].
func PeerHandler[In, Out any](answer func(context.Context, In) (Out, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var in In
		var out Out
		err := json.Unmarshal([]byte(r.URL.Query().Get("q")), &in)
		if err == nil {
			out, err = answer(r.Context(), in)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = json.NewEncoder(w).Encode(out) // fails only when the other node has gone away
	})
}

// AskPeers sends a request to all other nodes. It returns their answers and the names of those that
// did not answer.
func AskPeers[Out any](
	ctx context.Context, s *Service, path string, in any,
) (answers []Out, silent []string) {
	members, _ := s.Raft.Members(ctx) // none while the node stops
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, m := range members {
		if m.ID == s.ID() {
			continue
		}
		asking.Go(func() {
			var out Out
			err := s.askPeer(ctx, m.ID, path, in, &out)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				silent = append(silent, m.ID)
			} else {
				answers = append(answers, out)
			}
		})
	}
	asking.Wait()
	return answers, silent
}

func (s *Service) askPeer(ctx context.Context, id, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	question, err := json.Marshal(in)
	if err != nil {
		return err
	}
	response, err := s.GetFromPeer(ctx, id, path+"?q="+url.QueryEscape(string(question)))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	return json.NewDecoder(io.LimitReader(response.Body, maxPeerAnswer)).Decode(out)
}

// Spread waits until the reachable nodes have applied a change, unless err is not nil. It returns
// err.
func (s *Service) Spread(ctx context.Context, err error) error {
	if err == nil {
		AskPeers[struct{}](ctx, s, peerCatchUp, struct{}{})
	}
	return err
}

// CatchUp implements [trivet/hosting.Node]. Visitors can trigger it, so concurrent calls share one
// read barrier. A shared barrier may have started too early, so the caller then waits for a second
// one.
func (s *Service) CatchUp(ctx context.Context) {
	for range 2 {
		_, err, shared := s.catchingUp.Do("", func() (any, error) {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), catchUpTimeout)
			defer cancel()
			return nil, s.ReadBarrier(ctx)
		})
		if err != nil || !shared {
			return
		}
	}
}
