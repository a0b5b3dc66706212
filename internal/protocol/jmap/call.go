package jmap

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/jsonstream"
)

// Call is one call of a method. The node has applied every write that was acknowledged before the
// request began.
type Call struct {
	User *User
	// Account is the account that accountId names. [Call.Decode] sets it.
	Account int64
	// Implicit is set if another method has asked for the call.
	Implicit bool

	ctx        context.Context
	request    *request
	capability string
	arguments  json.RawMessage
	next       []invocation
}

// Decode reads the arguments into a struct, and refuses unknown ones. If the struct embeds
// [AccountArgs] or the arguments of a standard method, Decode validates those too.
func (c *Call) Decode(arguments any) error {
	if err := Unmarshal(c.arguments, arguments); err != nil {
		return InvalidArguments("%v", err)
	}
	if standard, ok := arguments.(interface{ validate(*Call) error }); ok {
		return standard.validate(c)
	}
	return nil
}

// AccountArgs is the argument that nearly every method has.
type AccountArgs struct {
	AccountID string `json:"accountId"`
}

func (a *AccountArgs) validate(c *Call) (err error) {
	c.Account, err = c.lookup("account", a.AccountID)
	return err
}

// FromAccount returns the account that fromAccountId names.
func (c *Call) FromAccount(id string) (int64, error) { return c.lookup("fromAccount", id) }

func (c *Call) lookup(argument, id string) (int64, error) {
	account := c.User.Lookup(id)
	switch {
	case id == "":
		return 0, InvalidArguments("%sId is missing", argument)
	case account == 0:
		return 0, Errorf(argument+"NotFound", "the session has no account %.100q", id)
	case !c.User.Has(account, c.capability):
		return 0, Errorf(argument+"NotSupportedByMethod", "you lack %s in account %s", c.capability, id)
	}
	return account, nil
}

// Writable fails if the call's account is read-only.
func (c *Call) Writable() error {
	if c.User.accounts[c.Account].IsReadOnly {
		return Errorf("accountReadOnly", "the account is shared with you for reading only")
	}
	return nil
}

// Uses reports whether the request names a capability in "using".
func (c *Call) Uses(capability string) bool { return slices.Contains(c.request.using, capability) }

// ID resolves a reference to a creation id. Any other text is returned unchanged, so an unknown
// reference behaves as an id that does not exist.
func (c *Call) ID(id string) string {
	if name, refers := strings.CutPrefix(id, "#"); refers {
		if created, known := c.request.createdIDs[name]; known {
			return created
		}
	}
	return id
}

// Remember maps a creation id to a new record's id, for the rest of the request.
func (c *Call) Remember(creationID, id string) {
	c.request.createdIDs[creationID] = id
	c.request.creations[id] = c.CreationKey(creationID)
}

// CreationKey returns a text that is the same only for this creation in a repetition of the request.
// Another creation id gives another key, and so another message. Only submissions store keys: a
// repeated request that only saves a draft may leave two drafts, and concurrent repeats two copies in
// Sent.
func (c *Call) CreationKey(creationID string) string {
	sum := sha256.Sum256(fmt.Append(nil, c.request.digest, c.request.position, " ", creationID))
	return hex.EncodeToString(sum[:16])
}

// CreationKeyOf returns the [Call.CreationKey] of a record that the request has created, or "".
func (c *Call) CreationKeyOf(id string) string { return c.request.creations[id] }

// Ahead reports whether this call or a later one has a method, and a text in its arguments.
func (c *Call) Ahead(method, text string) bool {
	return slices.ContainsFunc(c.request.calls[c.request.position:], func(call invocation) bool {
		return call.name == method && bytes.Contains(call.arguments, []byte(text))
	})
}

// Later returns the arguments of the later calls of a method, with their references unresolved.
func (c *Call) Later(method string) (arguments []json.RawMessage) {
	for _, call := range c.request.calls[c.request.position+1:] {
		if call.name == method {
			arguments = append(arguments, call.arguments)
		}
	}
	return arguments
}

// Shared returns the variable of type T that the calls of a request share.
func Shared[T any](c *Call) *T {
	var key *T
	if c.request.shared[key] == nil {
		c.request.shared[key] = new(T)
	}
	return c.request.shared[key].(*T)
}

// Then asks for an implicit call, whose response follows this call's.
func (c *Call) Then(method string, arguments any) error {
	if c.request.server.methods[method] == nil {
		return fmt.Errorf("no module has the method %s", method)
	}
	data, err := jsonstream.Marshal(arguments)
	if err == nil {
		c.next = append(c.next, invocation{name: method, arguments: data, implicit: true})
	}
	return err
}

// distinct removes repeated strings in place.
func distinct(all []string) []string {
	seen := make(map[string]bool, len(all))
	return slices.DeleteFunc(all, func(s string) bool {
		repeated := seen[s]
		seen[s] = true
		return repeated
	})
}
