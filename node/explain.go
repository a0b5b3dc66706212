package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/node/control"
	"trivet/storage"
)

// explained returns the operations with errors for the command line. Pages translate the original ones.
func (n *Node) explained(operations map[string]control.Operation) map[string]control.Operation {
	for name, do := range operations {
		operations[name] = func(ctx context.Context, body []byte) (any, error) {
			result, err := do(ctx, body)
			if e, plain := err.(*storage.Error); plain { // a wrapped error tells of other steps too
				err = n.explain(ctx, control.SubjectOf(body), e)
			}
			return result, err
		}
	}
	return operations
}

// explain rewords the errors that the state and the log give in their own terms. The kind stays.
func (n *Node) explain(ctx context.Context, subject string, e *storage.Error) error {
	switch {
	case e.Kind == storage.KindNoQuorum && e.Op == "write":
		return &storage.Error{Kind: e.Kind, Err: errors.New("no leader is known to this node"), Hint: e.Hint}
	case e.Kind == storage.KindNotFound && e.Op == "find account":
		if noun, command := n.holderOf(ctx, subject); noun != "" {
			return &storage.Error{Kind: e.Kind, Err: fmt.Errorf("%s is %s, not an account", subject, noun),
				Hint: "name an account, or change who gets its mail with 'trivet " + command + " set'"}
		}
	case e.Kind == storage.KindExists && strings.HasPrefix(e.Hint, "the address is in use"):
		if _, command := n.holderOf(ctx, subject); command == "group" {
			return &storage.Error{Op: e.Op, Kind: e.Kind, Hint: "the address is in use; see 'trivet group list'"}
		}
	}
	return e
}

// holderOf says whether an address is a group's or an alias, and names the command for that.
func (n *Node) holderOf(ctx context.Context, address string) (noun, command string) {
	if _, err := n.Store.Group(ctx, address); err == nil {
		return "a group", "group"
	}

	aliases, _ := n.Store.Aliases(ctx) // without them, the first error stays
	if slices.ContainsFunc(aliases, func(a storage.Alias) bool { return strings.EqualFold(a.Address, address) }) {
		return "an alias", "alias"
	}
	return "", ""
}
