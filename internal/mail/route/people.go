package route

import (
	"cmp"
	"maps"
	"slices"
)

func (s Step) isAccount() bool { return s.Kind == Account }

// Members returns the accounts and remote addresses that the first address stands for. Rights follow
// these, and not the places to which the accounts forward their mail.
func (r Route) Members() (accounts []Step, remote []string) {
	for _, s := range r.Until(Step.isAccount) {
		if s.isAccount() {
			accounts = append(accounts, s)
		} else {
			remote = append(remote, s.Remote...)
		}
	}
	return accounts, remote
}

// Names reports whether the first address is a name of one account alone.
func (r Route) Names(account int64) bool {
	accounts, remote := r.Members()
	shared := func(s Step) bool { return s.Kind != Account && s.Kind != Alias && s.Kind != Spelling && s.Kind != "" }
	return len(accounts) == 1 && accounts[0].Account == account && len(remote) == 0 &&
		!slices.ContainsFunc(r.Until(Step.isAccount), shared)
}

// Group returns the group of which the first address is a name, or "".
func (r Route) Group() string {
	for _, s := range r.Until(func(s Step) bool { return s.Kind == Group }) {
		if s.Kind == Group {
			return s.Address
		}
		if s.Kind != Alias && s.Kind != Spelling || len(s.Next) != 1 || s.Leaves {
			break
		}
	}
	return ""
}

// Forwarder returns the address that answers for the mail which the step passes on: an account for all
// that its forward sends, and otherwise the alias or group.
func (s Step) Forwarder() string {
	if s.Kind == Account || s.Kind == Group {
		return s.Address
	}
	return cmp.Or(s.Behind, s.Address)
}

// Forwarders returns the [Step.Forwarder] of each way to each remote address.
func (r Route) Forwarders() map[string][]string {
	all := map[string][]string{}
	for _, s := range r {
		for _, target := range s.Remote {
			all[target] = append(all[target], s.Forwarder())
		}
	}
	return all
}

// Readers returns the accounts that get a copy of what an address passes on: its own, and those of the
// aliases and groups that lead to it. An account's forward has only its own.
func (r Route) Readers(address string) (readers []Step) {
	lists := slices.DeleteFunc(slices.Clone(r), Step.isAccount)
	tops := lists.leadingTo(func(s Step) bool { return s.Address == address })
	tops[address] = true

	whole := append(Route{{Next: slices.Sorted(maps.Keys(tops))}}, r...)
	for _, s := range whole.From("") {
		if s.Keeps {
			readers = append(readers, s)
		}
	}
	return readers
}

// RefusedBy returns the route that is left if an address on it refuses the message. A group that is a member
// of another group is not asked there, so its members stay.
func (r Route) RefusedBy(address string) Route {
	left := r.Until(func(s Step) bool { return s.Address == address })
	for _, s := range left {
		if s.Kind == Group && s.Address != address && left.From(s.Address).Until(Step.isAccount).Find(address).Address != "" {
			return r
		}
	}
	return left
}

// Find returns the step of an address, or the zero Step.
func (r Route) Find(address string) Step {
	if i := slices.IndexFunc(r, func(s Step) bool { return s.Address == address }); i >= 0 {
		return r[i]
	}
	return Step{}
}

// Stranded returns the accounts that keep no copy, although their forward reaches nobody, is refused by
// a group, or skips an outside address.
func (r Route) Stranded() (addresses []string) {
	onlyForwards := func(s Step) bool { return s.isAccount() && !s.Keeps }
	if !slices.ContainsFunc(r, onlyForwards) {
		return nil
	}

	refused := map[string]bool{}
	for _, s := range r {
		if len(s.Closed) > 0 {
			refused[s.Forwarder()] = true
		}
	}

	reaching := r.leadingTo(func(s Step) bool { return s.Keeps || s.Leaves || s.isAccount() && refused[s.Address] })
	skipping := r.leadingTo(Step.skips)
	for _, s := range r {
		if onlyForwards(s) && (refused[s.Address] || !reaching[s.Address] || s.LocalOnly && skipping[s.Address]) {
			addresses = append(addresses, s.Address)
		}
	}
	return addresses
}

// leadingTo returns the addresses of some steps, and of all that lead to them.
func (r Route) leadingTo(isEnd func(Step) bool) map[string]bool {
	var ends []string
	sources := map[string][]string{}
	for _, s := range r {
		if isEnd(s) {
			ends = append(ends, s.Address)
		}
		for _, next := range s.Next {
			sources[next] = append(sources[next], s.Address)
		}
	}

	found := map[string]bool{}
	for queue := ends; len(queue) > 0; queue = queue[1:] {
		if !found[queue[0]] {
			found[queue[0]] = true
			queue = append(queue, sources[queue[0]]...)
		}
	}
	return found
}
