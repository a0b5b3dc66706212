package control

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"time"

	"trivet/paging"
	"trivet/storage"
)

// Operation handles one kind of request. It takes the JSON body and returns a result to encode.
type Operation func(ctx context.Context, body []byte) (any, error)

// Op adapts a typed function to an [Operation]. Lists in the result are paged as the context
// requests.
//
// Inlining would compile its closure several times for each [Spec], in each package that uses one.
//
//go:noinline
func Op[In, Out any](do func(ctx context.Context, in In) (Out, error)) Operation {
	return func(ctx context.Context, body []byte) (any, error) {
		var in In
		if err := json.Unmarshal(body, &in); err != nil {
			return nil, &storage.Error{Op: "read the request", Kind: storage.KindInvalid, Err: err}
		}
		out, err := do(ctx, in)
		return WithLists(paging.Apply(paging.From(ctx), out)), err
	}
}

// PagedOp is like [Op] for a function that does its own searching and paging.
//
//go:noinline
func PagedOp[In, Out any](do func(context.Context, In, paging.Request) (Out, error)) Operation {
	return func(ctx context.Context, body []byte) (any, error) {
		page := paging.From(ctx)
		whole := Op(func(ctx context.Context, in In) (Out, error) { return do(ctx, in, page) })
		return whole(paging.With(ctx, paging.Request{}), body)
	}
}

// SubjectOf returns the address, name or domain in a request body, or "" if it has none.
func SubjectOf(body []byte) string {
	var in struct {
		Address, Name, Domain string
	}
	if json.Unmarshal(body, &in) != nil {
		return "" // the operation itself rejects the body
	}
	return cmp.Or(in.Address, in.Name, in.Domain)
}

// Merge combines maps of operations.
func Merge(sets ...map[string]Operation) map[string]Operation {
	all := map[string]Operation{}
	for _, set := range sets {
		maps.Copy(all, set)
	}
	return all
}

// Nothing is the input or result of an operation that has none.
type Nothing struct{}

// Named is the input of an operation that takes a single name.
type Named struct {
	Name string `json:"name"` // a domain or an address
}

// Removing adapts a function that removes something by name for [Op].
func Removing(
	remove func(context.Context, string) error,
) func(context.Context, Named) (Removed, error) {
	return func(ctx context.Context, in Named) (Removed, error) {
		return Removed{Removed: in.Name}, remove(ctx, in.Name)
	}
}

// Listing adapts a function without input for [Op].
func Listing[T any](
	list func(context.Context) (T, error),
) func(context.Context, Nothing) (T, error) {
	return func(ctx context.Context, _ Nothing) (T, error) { return list(ctx) }
}

// Removed is the result of an operation that removes something.
type Removed struct {
	Removed string `json:"removed"`
	// Mentions is nil unless an address or a domain was removed that other places named.
	Mentions *Mentions `json:"mentions,omitempty"`
	// The removal of an account, a domain or a site sets one of these.
	KeptUntil time.Time `json:"kept_until,omitzero" help:"until when an administrator can restore it"`
	Final     bool      `json:"final,omitempty" help:"it cannot be restored"`
}

// SetKept records the result of looking for what was removed among the things that can be restored.
// It returns err unless that is of KindNotFound.
func (r *Removed) SetKept(until time.Time, err error) error {
	r.KeptUntil, r.Final = until, storage.KindOf(err) == storage.KindNotFound
	if r.Final {
		return nil
	}
	return err
}

// Mentions describes the places that named a removed address or domain.
type Mentions struct {
	Cleared   []string `json:"cleared" help:"places from which the name was removed"`
	Remaining []string `json:"remaining" help:"places that pass to the next holder of the name"`
	Lost      []string `json:"lost,omitempty" help:"what other people and programs have lost with an account"`
	Passed    []string `json:"passed,omitempty" help:"the calendars and address books of a leaver that colleagues now hold"`
}

// Assign copies *value to *field unless value is nil.
func Assign[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}
