// Package jmappush tells JMAP clients that states have changed: by an event source and by push
// subscriptions (RFC 8620 section 7, RFC 9749), and by WebSocket, which also carries requests (RFC
// 8887).
package jmappush

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"trivet/auth"
	"trivet/internal/protocol/jmap"
	"trivet/storage"
	"trivet/webpush"
)

const (
	// maxStreams limits the event sources and WebSockets of an account on one node.
	maxStreams   = 32
	writeTimeout = time.Minute
)

// Config holds the dependencies of a [Service].
type Config struct {
	Server      *jmap.Server
	Store       *storage.Store
	Connections *auth.Connections
	Logger      *slog.Logger
	Now         func() time.Time
	// Sender returns the cluster's sender, whose key never changes.
	Sender func(context.Context) (webpush.Sender, error)
}

// Service pushes state changes.
type Service struct {
	Config
	// EndStreams closes the event sources and WebSockets, for which a shutdown would wait in vain.
	EndStreams func()

	open      context.Context
	streams   jmap.Slots
	creations hourlyLimit
	publicKey atomic.Pointer[string]
}

// New returns a service. [Service.Run] serves its subscriptions.
func New(cfg Config) *Service {
	s := &Service{Config: cfg}
	s.open, s.EndStreams = context.WithCancel(context.Background())
	return s
}

// Modules returns the modules of the three transports.
func (s *Service) Modules() []jmap.Module {
	return []jmap.Module{{
		URI:     jmap.Core,
		Methods: map[string]jmap.Method{"PushSubscription/get": s.get, "PushSubscription/set": s.set},
		Routes:  map[string]jmap.Route{"GET " + jmap.EventSourcePath: s.stream(s.serveEvents)},
	}, {
		URI: "urn:ietf:params:jmap:webpush-vapid", Describe: s.describeKey,
	}, {
		URI: "urn:ietf:params:jmap:websocket",
		Describe: func(_ context.Context, u *jmap.User) (any, error) {
			url := "ws" + strings.TrimPrefix(u.Origin, "http") + socketPath
			return jmap.Record{"url": url, "supportsPush": true}, nil
		},
		Routes: map[string]jmap.Route{"GET " + socketPath: s.stream(s.serveSocket)},
	}}
}

func (s *Service) describeKey(ctx context.Context, _ *jmap.User) (any, error) {
	if s.publicKey.Load() == nil {
		sender, err := s.Sender(ctx)
		if err != nil {
			return nil, err
		}
		s.publicKey.Store(&sender.Key.Public)
	}
	return jmap.Record{"applicationServerKey": s.publicKey.Load()}, nil
}

// stream counts a long-running route against the account's limit, and ends it with the service.
func (s *Service) stream(serve jmap.Route) jmap.Route {
	return func(w http.ResponseWriter, r *http.Request, u *jmap.User) error {
		release := s.streams.Take(u.Account.ID, maxStreams)
		if release == nil {
			return jmap.HTTPError(http.StatusTooManyRequests,
				fmt.Sprintf("the account has %d push connections; close one first", maxStreams))
		}
		defer release()
		ctx, cancel := context.WithCancel(r.Context())
		defer cancel()
		defer context.AfterFunc(s.open, cancel)()
		return serve(w, r.WithContext(ctx), u)
	}
}

// current returns the function that reads a connected user's session anew. It fails on a node that
// is cut off, so that the client moves to another.
func (s *Service) current(u *jmap.User) sessionFunc {
	return func(ctx context.Context) (*jmap.User, error) {
		if err := s.Server.CatchUp(ctx); err != nil {
			return nil, err
		}
		return s.Server.User(ctx, u.Identity, u.Origin)
	}
}
