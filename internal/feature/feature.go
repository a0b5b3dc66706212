// Package feature defines how a feature declares itself to the node, which loops over the
// declarations. CONTRIBUTING.md shows how to add one.
package feature

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"trivet/internal/base/work"
	"trivet/internal/feature/gate"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/web"
)

// Part declares a feature.
type Part struct {
	Name string

	// Operations serve the command line and the administration pages. Each is named in either Reads or
	// Changes; the audit log records the latter.
	Operations     map[string]control.Operation
	Reads, Changes []string
	// A change first catches up with the leader, and starts again if a related change comes before its
	// first write. Once names the Changes that never start again: they act outside the state, take long,
	// or store nothing that they have read. Repairs run once too, and do not wait for the leader.
	Once, Repairs []string
	// Effects names the operations that are refused while the gate holds their effect. Those that reach
	// the outside only through the replica's resolver and dialer need no entry.
	Effects map[string]work.Effect
	// Streams adds routes to the control socket, for what does not fit into an operation.
	Streams func(*http.ServeMux)
	// Peers answer other nodes, by path.
	Peers map[string]http.Handler

	// Pages mounts web pages.
	Pages func(*web.Shell) error
	// Handlers returns the routes of HTTP protocols that do their own authentication.
	Handlers func() map[string]http.Handler

	// Findings declares the feature's checks. A finding that lasts becomes an alert.
	Findings []Check
	// Holds declares the work that can wait, as after a restore or a move.
	Holds []gate.Hold
	// NodeRemoved cleans up after a node. It adds to report what it has done, and what is left to do.
	NodeRemoved func(ctx context.Context, node, host string, report *control.Mentions) error
	// NodeReplaced, if set, takes the place of NodeRemoved for a member that has lost its data and returns
	// under a new ID. It runs on the new node, which takes over what was chosen for the old one.
	NodeReplaced func(ctx context.Context, old string) error

	// Jobs returns the background work, which starts with the mail services. EarlyJobs start before the
	// node is ready.
	Jobs, EarlyJobs func() []work.Job

	// Data describes what the feature stores for an account. It is the result of [Declare].
	Data []Data

	// None names what the feature does without, so that nothing is left out by oversight.
	None Aspect
}

// Aspect is a set of the fields of [Part] that every feature must consider.
type Aspect int

// The aspects. A test of the node finds missing Data by the tables.
const (
	Operations Aspect = 1 << iota
	Pages
	Findings
	Jobs
)

// WithPages returns p with pages that the node builds from several features.
func (p Part) WithPages(mount func() error) Part {
	p.Pages = func(*web.Shell) error { return mount() }
	return p
}

// Loop returns the Jobs of a feature that has one loop, which runs on every node until its context ends.
func Loop(name string, effect work.Effect, run func(context.Context)) func() []work.Job {
	return func() []work.Job {
		return []work.Job{{Name: name, Effect: effect, EveryNode: true, Run: work.Func(run)}}
	}
}

// Check returns an error for each question that the declaration leaves open.
func (p Part) Check() (err error) {
	need := func(answered bool, question string) {
		if !answered {
			err = errors.Join(err, fmt.Errorf("the feature %q must declare %s", p.Name, question))
		}
	}
	need(p.Name != "", "its Name")
	need((p.Operations == nil) == (p.None&Operations != 0), "either Operations or None")
	need((p.Pages == nil) == (p.None&Pages != 0), "either Pages or None")
	need((p.Findings == nil) == (p.None&Findings != 0), "either Findings or None")
	need((p.Jobs == nil && p.EarlyJobs == nil) == (p.None&Jobs != 0), "either Jobs or None")
	for _, name := range slices.Sorted(maps.Keys(p.Operations)) {
		need(slices.Contains(p.Reads, name) != slices.Contains(p.Changes, name), name+" in either Reads or Changes")
	}
	for _, name := range slices.Concat(p.Reads, p.Changes, slices.Sorted(maps.Keys(p.Effects))) {
		need(p.Operations[name] != nil, name+" in Operations")
	}
	for _, name := range slices.Concat(p.Once, p.Repairs) {
		need(slices.Contains(p.Changes, name), name+" in Changes")
	}
	for _, c := range p.Findings {
		kind, _ := c.Topic.Split()
		need(slices.Contains(health.Kinds, kind), "a kind of alert for each of its Findings")
	}
	for _, d := range p.Data {
		need(d.Lock != nil, "Lock for "+d.Kind)
		need(d.Removal != 0, "Removal for "+d.Kind)
		need(d.Departure != "", "Departure for "+d.Kind)
		need(d.Restore != nil, "Restore for "+d.Kind)
		need(d.List != nil, "List for "+d.Kind)
	}
	return err
}
