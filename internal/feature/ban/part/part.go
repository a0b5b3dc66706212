// Package part declares bans and lock-outs as one list. A ban is stored, and refuses a network's
// connections on all nodes. A lock-out is short, and exists only in the memory of the node that imposed it.
package part

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"

	"trivet/auth"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/manage"
	"trivet/node/replica"
	"trivet/node/sites"
	"trivet/storage"
)

// What nodes ask each other.
const (
	peerList = "/bans/lockouts"
	peerLift = "/bans/lift"
)

// Selection is the input of the operation ban.list.
type Selection struct {
	Lockouts bool `json:"lockouts"` // include them
}

// Entry is a ban or a lock-out.
type Entry struct {
	storage.Ban
	Lockout bool `json:"lockout,omitempty"`
}

// Lifted is the result of the operation ban.lift.
type Lifted struct {
	control.Removed
	Silent []string `json:"silent,omitempty"` // nodes on which a lock-out may go on
}

type bans struct {
	*replica.Replica
	peers *sites.Service
	auth  func() *auth.Authenticator // returns nil while the node starts
}

// Feature declares bans and lock-outs. peers reaches the other nodes, and guard stores automatic bans.
func Feature(peers *sites.Service, authenticator func() *auth.Authenticator, guard func(context.Context)) feature.Part {
	b := bans{peers.Replica, peers, authenticator}
	return feature.Part{
		Name: "bans",
		Operations: map[string]control.Operation{
			"ban.list": control.Op(b.list),
			"ban.add":  control.Op(b.add),
			"ban.lift": control.Op(b.lift),
		},
		Reads:   []string{"ban.list"},
		Changes: []string{"ban.add", "ban.lift"},
		Once:    []string{"ban.add", "ban.lift"},
		Peers: map[string]http.Handler{
			peerList: sites.PeerHandler(func(context.Context, control.Nothing) ([]Entry, error) { return b.local(), nil }),
			peerLift: sites.PeerHandler(func(_ context.Context, n netip.Prefix) (bool, error) { return b.liftLocal(n), nil }),
		},
		Findings: []feature.Check{
			{Topic: health.Account, Run: b.findings},
			{Topic: health.Setup, Scope: feature.Machine, Run: b.proxyFindings},
		},
		EarlyJobs: feature.Loop("update bans", work.Internal, guard),
		None:      feature.Pages,
	}
}

func (b bans) add(ctx context.Context, in manage.BanChange) (storage.Ban, error) {
	return in.Ban, b.Store.AddBan(ctx, in.Ban, in.Force)
}

func (b bans) list(ctx context.Context, in Selection) (all []Entry, _ error) {
	if in.Lockouts {
		all = b.lockouts(ctx)
	}

	stored, err := b.Store.Bans(ctx)
	for _, ban := range stored {
		all = append(all, Entry{Ban: ban})
	}
	return all, err
}

// lockouts returns those of all nodes that answer, by network.
func (b bans) lockouts(ctx context.Context) []Entry {
	others, _ := sites.AskPeers[[]Entry](ctx, b.peers, peerList, control.Nothing{})
	all := slices.Concat(append(others, b.local())...)

	slices.SortFunc(all, func(x, y Entry) int {
		return cmp.Or(x.Network.Compare(y.Network), cmp.Compare(x.Reason, y.Reason), cmp.Compare(x.Node, y.Node))
	})
	return all
}

func (b bans) local() (all []Entry) {
	if a := b.auth(); a != nil {
		for _, ban := range a.Lockouts() {
			ban.Node = b.ID()
			all = append(all, Entry{ban, true})
		}
	}
	return all
}

// lift ends the ban of a network, and the lock-outs within it on all nodes.
func (b bans) lift(ctx context.Context, in storage.Ban) (Lifted, error) {
	others, silent := sites.AskPeers[bool](ctx, b.peers, peerLift, in.Network)
	ended := b.liftLocal(in.Network) || slices.Contains(others, true)

	err := b.Store.LiftBan(ctx, in.Network)
	if ended && storage.KindOf(err) == storage.KindNotFound {
		err = nil
	}
	return Lifted{control.Removed{Removed: in.Network.String()}, silent}, err
}

func (b bans) liftLocal(network netip.Prefix) bool {
	a := b.auth()
	return a != nil && a.Lift(network)
}

// findings warns of the lock-outs in networks from which users log in. Those of strangers need no attention.
func (b bans) findings(ctx context.Context) []health.Finding {
	var causes []string
	for _, e := range b.lockouts(ctx) {
		if used, err := b.Store.HasLoggedIn(ctx, e.Network); used || err != nil {
			causes = append(causes, fmt.Sprintf("%s (%s)", e.Network, e.Reason))
		}
	}

	if len(causes) == 0 {
		return nil
	}
	return []health.Finding{{Check: health.Say("lockouts"), Status: health.Warn,
		Found: health.Say("lockouts-found", health.Listed(causes)), Advice: health.Say("lockouts-advice")}}
}

// proxyFindings warns of the proxies behind which all clients share one address, and so their lock-outs.
func (b bans) proxyFindings(ctx context.Context) (all []health.Finding) {
	for _, proxy := range b.peers.Server.Clients().Hiding(ctx) {
		f := health.Finding{Check: health.Say("hiding-proxy", proxy.Address), Status: health.Warn,
			Found: health.Say("hiding-proxy-found"), Advice: health.Say("hiding-proxy-list", proxy.Address)}
		if proxy.Listed {
			f.Advice = health.Say("hiding-proxy-header")
		}
		all = append(all, f)
	}
	return all
}
