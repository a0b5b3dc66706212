// Package route describes how recipients were resolved. The directory makes a route, and the command
// that delivers the message carries it, so that nothing has to resolve an address a second time.
package route

import "slices"

// KeeperLevel is the feature level from which a destination can fail alone, doubtful mail has a keeper's
// return address, and keepers see held junk.
const KeeperLevel = 17

// Route lists the hosted addresses that a message passes, beginning with one that its sender wrote.
type Route []Step

// Step is one address of a route.
type Step struct {
	Address string   `cbor:"1,keyasint"`
	Next    []string `cbor:"2,keyasint,omitempty"` // the hosted addresses that it leads to
	Leaves  bool     `cbor:"3,keyasint,omitempty"` // it leads to another mail system
	Account int64    `cbor:"4,keyasint,omitempty"` // the account that has this address
	Keeps   bool     `cbor:"5,keyasint,omitempty"` // that account gets a copy
	List    bool     `cbor:"6,keyasint,omitempty"` // the address is an alias or a group
	// Wanted means that the address wants a message which is junk for another address that leaves.
	Wanted bool `cbor:"7,keyasint,omitempty"`

	Kind     Kind     `cbor:"-"`
	Remote   []string `cbor:"-"` // the addresses in other mail systems that it leads to
	Closed   []string `cbor:"-"` // the groups that it would lead to, but which refuse the message
	Behind   string   `cbor:"-"` // the account whose forward has led here, unless a group lies between
	Disabled bool     `cbor:"-"` // nobody can log in to Account
	Masked   bool     `cbor:"-"` // the address is or was a masked one

	LocalOnly  bool     `cbor:"-"` // the forward of Account leads to no outside address
	Colleagues []string `cbor:"-"` // those of Remote that are on a server which shares a hosted domain
	Twin       bool     `cbor:"-"` // Account forwards to its own mailbox on that server
	Skipped    []string `cbor:"-"` // the outside addresses that it would lead to, but for a disabled account
}

// Kind says what a hosted address is. It is empty for one that gets no mail.
type Kind string

// The kinds of address.
const (
	Account  Kind = "account"
	Alias    Kind = "alias"
	Group    Kind = "group"
	Spelling Kind = "spelling" // another name of the next address: a subaddress, or one in an alias domain
	CatchAll Kind = "catch-all"
	Request  Kind = "request" // a subaddress of a group that leads to its owner
)

// Passes reports whether the step leads to another address.
func (s Step) Passes() bool { return len(s.Next) > 0 || s.Leaves }

// Join returns the steps of several routes, each once.
func Join(routes ...Route) (joined Route) {
	if len(routes) == 1 {
		return routes[0]
	}
	seen := map[string]bool{}
	for _, r := range routes {
		for _, s := range r {
			if !seen[s.Address] {
				seen[s.Address] = true
				joined = append(joined, s)
			}
		}
	}
	return joined
}

// From returns the part of the route that begins at an address. It is empty if the route does not
// pass that address.
func (r Route) From(address string) Route { return r.walk(address, func(Step) bool { return false }) }

// Until returns the route without what lies only behind the steps for which last is true.
func (r Route) Until(last func(Step) bool) Route {
	if len(r) == 0 {
		return nil
	}
	return r.walk(r[0].Address, last)
}

func (r Route) walk(address string, last func(Step) bool) (part Route) {
	unvisited := make(map[string]Step, len(r))
	for _, s := range r {
		unvisited[s.Address] = s
	}
	for queue := []string{address}; len(queue) > 0; queue = queue[1:] {
		if s, found := unvisited[queue[0]]; found {
			delete(unvisited, s.Address)
			part = append(part, s)
			if !last(s) {
				queue = append(queue, s.Next...)
			}
		}
	}
	return part
}

// Ends returns the accounts that get a copy, and whether the message goes to another mail system.
func (r Route) Ends() (accounts []int64, leaves bool) {
	for _, s := range r {
		if s.Keeps {
			accounts = append(accounts, s.Account)
		}
		leaves = leaves || s.Leaves
	}
	return accounts, leaves
}

// Wanted reports whether a step is marked as wanted.
func (r Route) Wanted() bool { return slices.ContainsFunc(r, func(s Step) bool { return s.Wanted }) }

// Marked returns a copy of the route in which exactly the steps with some addresses are wanted.
func (r Route) Marked(wanted []string) Route {
	marked := slices.Clone(r)
	for i, s := range r {
		marked[i].Wanted = slices.Contains(wanted, s.Address)
	}
	return marked
}

// Masked reports whether the route begins with a masked address, in any spelling. Whoever writes to it must
// not learn where it leads.
func (r Route) Masked() bool {
	for _, s := range r {
		if s.Masked || s.List || s.Account != 0 {
			return s.Masked
		}
	}
	return false
}

// Assigned reports whether the route's address is somebody's other than by a catch-all.
func (r Route) Assigned() bool {
	for _, s := range r {
		if s.Kind == CatchAll || s.Masked || s.List || s.Account != 0 {
			return s.Kind != CatchAll
		}
	}
	return false
}

// Taken is the event for an accepted message whose route passes from one address to another. It
// precedes the events for the message's copies.
type Taken struct {
	Route          Route
	Trace, Subject string
	Message        int64 // the content
	Junk           bool  // the verdict for the addresses that leave, except the wanted ones
}
