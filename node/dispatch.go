package node

import (
	"context"
	"net/http"
	"slices"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/node/sites"
)

// operations returns the operations of all features by name. Commands, forms, the API and the steps of a
// settings file call these.
func (n *Node) operations() map[string]control.Operation {
	all := map[string]control.Operation{}
	for _, f := range n.features {
		for name := range f.Operations {
			all[name] = n.dispatched(f, name)
		}
	}
	return all
}

// dispatched returns an operation with the protections that its feature declares.
func (n *Node) dispatched(f feature.Part, name string) control.Operation {
	do := f.Operations[name]
	if effect, has := f.Effects[name]; has {
		do = n.gated(name, effect, do)
	}

	switch {
	case !slices.Contains(f.Changes, name), slices.Contains(f.Repairs, name):
		return do
	case !slices.Contains(f.Once, name):
		do = n.repeated(do)
	}
	return n.caughtUp(n.reach().Reporting(name, do))
}

func (n *Node) caughtUp(do control.Operation) control.Operation {
	return func(ctx context.Context, body []byte) (any, error) { return do(n.Dispatcher.Begin(ctx), body) }
}

// repeated returns an operation that starts again after a concurrent change.
func (n *Node) repeated(do control.Operation) control.Operation {
	return func(ctx context.Context, body []byte) (result any, err error) {
		err = n.Dispatcher.Edit(ctx, func(ctx context.Context) (err error) {
			result, err = do(ctx, body)
			return err
		})
		return result, err
	}
}

// gated returns an operation that is refused while the gate holds its effect.
func (n *Node) gated(name string, effect work.Effect, do control.Operation) control.Operation {
	return func(ctx context.Context, body []byte) (any, error) {
		if err := n.Gate.Check(effect); err != nil {
			return nil, control.Invalid(name, "%w", err)
		}
		return do(ctx, body)
	}
}

const (
	peerYield = "/changes/yield"
	// yieldTimeout keeps a silent node from using up the time for which the others yield.
	yieldTimeout = 150 * time.Millisecond
)

func (n *Node) dispatcherFeature() feature.Part {
	yield := func(_ context.Context, none control.Nothing) (control.Nothing, error) {
		n.Dispatcher.Yield()
		return none, nil
	}
	return feature.Part{
		Name:  "dispatcher",
		Peers: map[string]http.Handler{peerYield: sites.PeerHandler(yield)},
		None:  feature.Operations | feature.Pages | feature.Findings | feature.Jobs,
	}
}

func (n *Node) askToYield(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, yieldTimeout)
	defer cancel()
	sites.AskPeers[control.Nothing](ctx, n.sites, peerYield, control.Nothing{})
}
