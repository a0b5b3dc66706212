package route

import "slices"

// WithoutOutside returns the route without the outside addresses that it reaches only through a forward which is
// [Step.LocalOnly]. With fromStart, the message comes from such a source itself.
//
// If disabled Kim forwards to an alias for her private address and Bob, the alias leads only to Bob. His own
// forward applies, since the message is then his.
func (r Route) WithoutOutside(fromStart bool) Route {
	if len(r) == 0 || !fromStart && !slices.ContainsFunc(r, func(s Step) bool { return s.LocalOnly }) {
		return r
	}

	var sources Step
	for i, s := range r {
		if s.isAccount() || i == 0 && !fromStart {
			sources.Next = append(sources.Next, s.Address)
		}
	}

	mayLeave := map[string]bool{}
	for _, s := range append(Route{sources}, r...).Until(func(s Step) bool { return s.LocalOnly }) {
		mayLeave[s.Address] = !s.LocalOnly
	}

	left := slices.Clone(r)
	for i, s := range left {
		if !mayLeave[s.Address] && len(s.Remote) > len(s.Colleagues) {
			left[i] = s.withoutOutside()
		}
	}
	return left
}

func (s Step) withoutOutside() Step {
	s.Skipped = slices.DeleteFunc(slices.Clone(s.Remote), func(address string) bool { return slices.Contains(s.Colleagues, address) })
	s.Remote = s.Colleagues
	s.Leaves = len(s.Remote) > 0 || s.Twin
	return s
}

// Skips reports whether [Route.WithoutOutside] has left out an address.
func (r Route) Skips() bool { return slices.ContainsFunc(r, Step.skips) }

func (s Step) skips() bool { return len(s.Skipped) > 0 }
