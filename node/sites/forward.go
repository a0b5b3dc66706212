package sites

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"trivet/hosting/forward"
	"trivet/internal/base/httplog"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/storage"
	"trivet/web"
)

const (
	settingForward = "forward-proxy"
	upkeepInterval = time.Minute
	defaultLogDays = 7
	maxLogDays     = 3650
	maxLogLines    = 10_000
)

// ProxySettings holds the settings of the forward proxy.
type ProxySettings struct {
	On      bool   `json:"on"`
	Rules   string `json:"rules"`
	LogDays int    `json:"log_days"` // 0: no log
	// Listens lists the proxy's addresses on the responding node. It is not a stored setting.
	Listens []string `json:"listens,omitempty"`
}

// ProxyChange is a change of [ProxySettings]. Nil fields stay unchanged.
type ProxyChange struct {
	On      *bool   `json:"on"`
	Rules   *string `json:"rules"`
	LogDays *int    `json:"log_days"`
}

// ProxyLogQuery asks for the last requests, of one account or of all.
type ProxyLogQuery struct {
	Address string `json:"address"`
	Limit   int    `json:"limit"`
}

// ProxyLog holds the merged proxy logs of all nodes.
type ProxyLog struct {
	Entries []forward.Entry `json:"entries"`
	Silent  []string        `json:"silent"` // nodes that did not answer
}

// forwarder is the forward proxy of this node.
type forwarder struct {
	*Service
	server   *forward.Server
	requests forward.Log
	warned   atomic.Bool // a log failure has been reported
	parsed   atomic.Pointer[proxyState]
	loading  sync.Mutex // serialises loading the lists
}

// proxyState holds the parsed settings of one catalogue version.
type proxyState struct {
	ProxySettings
	of     *storage.SiteCatalogue
	policy *forward.Policy // nil: off
}

func newForwarder(s *Service) *forwarder {
	f := &forwarder{Service: s, requests: forward.Log{Dir: s.Dir.Path("local/proxy")}}
	f.server = forward.New(forward.Config{Store: s.Store, Now: s.Now, Login: s.Server.Login, Auth: s.parts.Auth,
		Trusted: s.upstreams.dialTrusted, Untrusted: s.upstreams.dialUntrusted, Own: f.dialOwn, Record: f.record,
		Policy: func(ctx context.Context) *forward.Policy {
			state, _ := f.state(ctx) // off if the state is unreadable
			return state.policy
		}})
	return f
}

// ForwardProxy returns a server for a listener of the forward proxy.
func (s *Service) ForwardProxy() *http.Server {
	return &http.Server{
		Handler:             s.forwarder.server,
		ReadHeaderTimeout:   web.ReadHeaderTimeout,
		ReadTimeout:         web.ReadTimeout,
		WriteTimeout:        web.WriteTimeout,
		IdleTimeout:         web.IdleTimeout,
		MaxHeaderBytes:      web.MaxHeaderBytes,
		MaxHeaderValueCount: web.MaxHeaderBytes, // only the size limits a header
		ErrorLog:            httplog.New(s.Log),
	}
}

func (f *forwarder) state(ctx context.Context) (state proxyState, err error) {
	if state.of, err = f.Store.Sites.Catalogue(ctx); err != nil {
		return state, err
	}
	if known := f.parsed.Load(); known != nil && known.of == state.of {
		return *known, nil
	}
	state.LogDays = defaultLogDays
	text := cmp.Or(state.of.Settings[settingForward], "{}")
	if err = json.Unmarshal([]byte(text), &state.ProxySettings); err == nil && state.On {
		state.policy, err = forward.ParsePolicy(state.Rules)
	}
	if err == nil {
		f.parsed.Store(new(state))
	}
	return state, err
}

func (f *forwarder) settings(ctx context.Context, _ control.Nothing) (ProxySettings, error) {
	state, err := f.state(ctx)
	for _, name := range []string{config.ListenProxy, config.ListenProxyTLS} {
		if l := f.Listeners[name]; l != nil {
			state.Listens = append(state.Listens, name+"="+l.Addr().String())
		}
	}
	return state.ProxySettings, cmp.Or(f.requireAdministrator(ctx, "manage the proxy"), err)
}

func (f *forwarder) change(ctx context.Context, in ProxyChange) (ProxySettings, error) {
	next, err := f.settings(ctx, control.Nothing{})
	if err != nil {
		return next, err
	}
	control.Assign(&next.On, in.On)
	control.Assign(&next.Rules, in.Rules)
	control.Assign(&next.LogDays, in.LogDays)
	if err := f.save(ctx, next); err != nil {
		return next, err
	}
	f.upkeep(ctx)
	AskPeers[struct{}](ctx, f.Service, peerProxyChanged, struct{}{})
	return next, nil
}

func (f *forwarder) save(ctx context.Context, s ProxySettings) error {
	if s.LogDays < 0 || s.LogDays > maxLogDays {
		return control.Invalid("log retention", "must be between 0 and 3650 days")
	}
	f.loading.Lock()
	defer f.loading.Unlock()
	policy, err := forward.ParsePolicy(s.Rules)
	if err == nil && s.On {
		err = f.server.LoadLists(ctx, policy)
	}
	if err != nil {
		return control.Invalid("read the rules", "%w", err)
	}
	s.Listens = nil
	text, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return f.Store.Sites.SetSetting(ctx, settingForward, string(text))
}

// follow applies a change made on another node, and continues even if that node stops waiting.
func (f *forwarder) follow(ctx context.Context, _ struct{}) (struct{}, error) {
	err := f.ReadBarrier(ctx)
	f.upkeep(context.WithoutCancel(ctx))
	return struct{}{}, err
}

// upkeep prunes the log and refreshes the lists.
func (f *forwarder) upkeep(ctx context.Context) {
	f.loading.Lock()
	defer f.loading.Unlock()
	state, err := f.state(ctx)
	if err != nil {
		return
	}
	policy := cmp.Or(state.policy, &forward.Policy{})
	f.server.ForgetLists(policy)
	if state.LogDays == 0 || f.Store.MayExpire() {
		err = f.requests.Prune(f.Now(), state.LogDays)
	}
	err = errors.Join(err, f.server.LoadLists(ctx, policy))
	if err != nil && ctx.Err() == nil {
		f.Log.Warn("the forward proxy's lists or log are not up to date", "error", err)
	}
}

func (f *forwarder) record(e forward.Entry) {
	if state, _ := f.state(context.Background()); state.LogDays == 0 {
		return
	}
	err := f.Room()
	if err == nil {
		err = f.requests.Add(e)
	}
	if !f.warned.Swap(err != nil) && err != nil {
		f.Log.Warn("requests are missing from the forward proxy's log", "error", err)
	}
}

func (f *forwarder) allRequests(ctx context.Context, in ProxyLogQuery) (ProxyLog, error) {
	if err := f.requireAdministrator(ctx, "read the proxy's log"); err != nil {
		return ProxyLog{}, err
	}
	own, err := f.ownRequests(ctx, in)
	others, silent := AskPeers[[]forward.Entry](ctx, f.Service, peerProxyLog, in)
	all := slices.Concat(append(others, own)...)
	slices.SortFunc(all, func(a, b forward.Entry) int { return a.Time.Compare(b.Time) })
	return ProxyLog{last(all, in.Limit), silent}, err
}

func (f *forwarder) ownRequests(_ context.Context, in ProxyLogQuery) ([]forward.Entry, error) {
	return f.requests.Last(strings.ToLower(in.Address), min(in.Limit, maxLogLines))
}
