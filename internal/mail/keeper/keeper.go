// Package keeper describes what becomes of mail that an address cannot or must not pass on: who has it
// here, and what the people who look after it are told. Package storage/queue stores that.
package keeper

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/mail/route"
)

// Level is the feature level from which notices are collected, kept mail may exceed a quota, and held mail
// has several readers.
const Level = 19

// ViaFailureNotice is in the trace of a notice whose refusal the postmaster hears of; see [Notice.TellsOfFailure].
const ViaFailureNotice = "report of a failure to the keeper"

// Forwarding says how far the notice of a failure has got with the targets of its addressee's forwards.
type Forwarding struct {
	For   string // the addressee
	Taken bool   // by another server
	Open  int    // targets that are still tried, or whose failure has not been handled
}

// Kept mail is stored until an account exceeds its quota by as much again, but at most by these amounts.
const (
	MaxExtraBytes    = 100 << 20
	MaxExtraMessages = 1000
)

// Returns begins the verdict in the trace of another server's bounce. The trace of its message follows, or Unknown.
const (
	Returns = "returns "
	Unknown = "unknown"
)

// Arrival describes the local recipients of a message, as its trace records them.
type Arrival struct {
	Written []string // the recipients, if any of them leads to other addresses
	Copies  []Copy
}

// Copy records how an account has handled a message.
type Copy struct {
	Account int64
	Address string
	By      string // the address that has passed the message on to the account, if any
	Message int64  // the content; 0 if a script has stored none

	Disabled    bool
	Junk, Trash bool // where it was stored
	Rescued     bool // it has been moved from Junk to the inbox
}

// Has reports whether an account has stored the message.
func (a Arrival) Has(account int64) bool {
	return slices.ContainsFunc(a.Copies, func(c Copy) bool { return c.Account == account && c.Message != 0 })
}

// Resolver returns the route of an address.
type Resolver func(ctx context.Context, address string) (route.Route, error)

// RouteTo returns the route of an address that has passed the message on. Unless the sender has written that
// address, it also has the routes that lead there.
func (a Arrival) RouteTo(ctx context.Context, address string, resolve Resolver) (route.Route, error) {
	own, err := resolve(ctx, address)
	if err != nil || slices.ContainsFunc(a.Written, func(w string) bool { return strings.EqualFold(w, address) }) {
		return own, err
	}

	routes := []route.Route{own}
	for _, written := range a.Written {
		r, err := resolve(ctx, written)
		if err != nil {
			return nil, err
		}
		if r.Find(address).Address != "" || a.reached(r)[address] {
			routes = append(routes, r)
		}
	}
	return route.Join(routes...), nil
}

// Along returns the stored copies of the accounts on a route, and of those to whom their filters have
// redirected the message.
func (a Arrival) Along(r route.Route) []Copy {
	reached := a.reached(r)
	return slices.DeleteFunc(slices.Clone(a.Copies), func(c Copy) bool { return !reached[c.Address] || c.Message == 0 })
}

func (a Arrival) reached(r route.Route) map[string]bool {
	reached := map[string]bool{}
	for _, s := range r {
		reached[s.Address] = s.Account != 0
	}

	for _, c := range a.Copies { // a redirect follows the copy that has caused it
		reached[c.Address] = reached[c.Address] || reached[c.By]
	}
	return reached
}
