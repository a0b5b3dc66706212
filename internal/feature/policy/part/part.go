// Package part declares the operations and the finding of the cluster's policies.
package part

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"trivet/internal/feature"
	"trivet/internal/node/policy"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/journal"
)

// The operations.
var (
	List = control.Spec[control.Nothing, []Policy]{Name: "policy.list",
		Summary: "List the rules for users, and the nodes that have their own values"}
	Set = control.Spec[Change, Policy]{Name: "policy.set", Args: "NAME VALUE",
		Summary: "Set a rule for users on all nodes, without a restart"}
	Remove = control.Spec[control.Named, Policy]{Name: "policy.remove", Args: "NAME",
		Summary: "Return a rule for users to its default"}
)

// setAll sets the values of a form together, or none of them.
var setAll = control.Spec[[]Change, control.Nothing]{Name: "policy.save"}

// Change is the request of [Set].
type Change struct {
	Name  string `json:"name"`
	Value string `json:"value"`
	Force bool   `json:"force,omitempty" help:"accept a max-message-size under 64KiB"`
}

// leastMessageSize is the limit below which a size probably lacks its unit.
const leastMessageSize config.Size = 64 << 10

// Policy describes one rule for users.
type Policy struct {
	Name      string     `json:"name"`
	Value     string     `json:"value"`
	Default   bool       `json:"default"` // the cluster sets no value
	Overrides []Override `json:"overrides"`
}

// Override is the value in a node's own file or flags, which wins on that node.
type Override struct {
	Node  string `json:"node"`
	Host  string `json:"host"`
	Value string `json:"value"`
}

type part struct{ *cluster.Membership }

// Feature declares the policies. Their form is on the administration's page of settings.
func Feature(members *cluster.Membership) feature.Part {
	p := part{members}
	return feature.Part{
		Name:       "policies",
		Operations: control.Merge(List.Bind(p.list), Set.Bind(p.set), setAll.Bind(p.setAll), Remove.Bind(p.remove)),
		Reads:      []string{List.Name},
		Changes:    []string{Set.Name, setAll.Name, Remove.Name},
		Findings:   feature.Checks(health.Setup, p.findings),
		None:       feature.Pages | feature.Jobs,
	}
}

func (p part) list(ctx context.Context, _ control.Nothing) ([]Policy, error) {
	all, _, err := p.survey(ctx)
	return all, err
}

// survey returns all policies, and the number of nodes.
func (p part) survey(ctx context.Context) (all []Policy, nodes int, _ error) {
	hosts, hostsErr := p.Hosts(ctx)
	shared, err := policy.Load(ctx, p.Store, policy.Setting)
	if err := cmp.Or(hostsErr, err); err != nil {
		return nil, 0, err
	}

	overrides := map[string][]Override{}
	for _, h := range hosts {
		own, err := policy.Load(ctx, p.Store, policy.NodeSetting+h.Node)
		if err != nil {
			return nil, 0, err
		}
		for name, value := range own {
			overrides[name] = append(overrides[name], Override{h.Node, h.Name, value})
		}
	}

	for _, k := range new(config.Default()).Policies() {
		all = append(all, Policy{k.Name, cmp.Or(shared[k.Name], k.Value.String()), shared[k.Name] == "", overrides[k.Name]})
	}
	return all, len(hosts), nil
}

func (p part) set(ctx context.Context, in Change) (Policy, error) {
	if err := in.check(); err != nil {
		return Policy{}, err
	}
	return p.change(ctx, in)
}

func (p part) setAll(ctx context.Context, all []Change) (none control.Nothing, _ error) {
	for _, in := range all {
		if err := in.check(); err != nil {
			return none, err
		}
	}
	if err := p.store(ctx, all...); err != nil {
		return none, err
	}

	for _, in := range all {
		journal.New(p.Replica).NoteChange(journal.Actor(ctx), Set.Name, in.Name, nil)
	}
	return none, nil
}

// check refuses a value that is probably a mistake.
func (in Change) check() error {
	if in.Value == "" && !(in.Force && isOptional(in.Name)) {
		return control.Invalid("set "+in.Name, "the value is empty; 'trivet policy remove' restores the default")
	}

	var size config.Size
	if in.Name == "max-message-size" && !in.Force && size.Set(in.Value) == nil && size < leastMessageSize {
		return control.Invalid("set "+in.Name,
			"a limit of %d bytes would refuse most mail; write at least %s, with a unit, such as 25MiB", size, leastMessageSize)
	}
	return nil
}

// isOptional reports whether a policy has no value by default.
func isOptional(name string) bool {
	return slices.ContainsFunc(new(config.Default()).Policies(), func(k config.Key) bool {
		return k.Name == name && k.Value.String() == ""
	})
}

func (p part) remove(ctx context.Context, in control.Named) (Policy, error) {
	return p.change(ctx, Change{Name: in.Name})
}

// store makes all changes in one write. An empty value restores the default.
func (p part) store(ctx context.Context, changes ...Change) error {
	shared, err := policy.Load(ctx, p.Store, policy.Setting)
	if err != nil {
		return err
	}

	for _, in := range changes {
		value, err := policy.Canonical(in.Name, in.Value)
		if err != nil {
			return control.Invalid("set "+in.Name, "%v", err)
		}

		shared[in.Name] = value
		if value == "" {
			delete(shared, in.Name)
		}
	}
	return p.SaveSetting(ctx, policy.Setting, shared)
}

func (p part) change(ctx context.Context, in Change) (Policy, error) {
	if err := p.store(ctx, in); err != nil {
		return Policy{}, err
	}

	all, _, err := p.survey(ctx)
	if err != nil {
		return Policy{}, err
	}
	return all[slices.IndexFunc(all, func(one Policy) bool { return one.Name == in.Name })], nil
}

// findings names the nodes that depart from the cluster's value, or from each other.
func (p part) findings(ctx context.Context) (found []health.Finding) {
	all, nodes, err := p.survey(ctx)
	if err != nil {
		return nil
	}

	for _, one := range all {
		if departing := one.departing(nodes); departing != nil {
			found = append(found, health.Finding{Check: health.Say("user-policy", one.Name), Status: health.Warn,
				Found:  health.Say("user-policy-differs", one.Value, health.Listed(departing)),
				Advice: health.Say("user-policy-advice", one.Name)})
		}
	}
	return found
}

// departing lists the nodes with another value. All nodes may agree on one while the cluster sets none.
func (p Policy) departing(nodes int) (hosts []string) {
	agreed := p.Default && len(p.Overrides) == nodes
	for _, o := range p.Overrides {
		agreed = agreed && o.Value == p.Overrides[0].Value
		if o.Value != p.Value {
			hosts = append(hosts, fmt.Sprintf("%s (%s)", o.Host, o.Value))
		}
	}

	if agreed {
		return nil
	}
	return hosts
}
