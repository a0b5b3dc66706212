package jmap

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Call is one call of a method. The node has applied every write that was acknowledged before the
// request began.
type Call struct {
	User *User
	// Account is the account that accountId names. [Call.Decode] sets it.
	Account int64

	request    *request
	capability string
	arguments  json.RawMessage
	implicit   []invocation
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
func (c *Call) Remember(creationID, id string) { c.request.createdIDs[creationID] = id }

// Then asks for an implicit call, whose response follows this call's.
func (c *Call) Then(method string, arguments any) error {
	if c.request.server.methods[method] == nil {
		return fmt.Errorf("no module has the method %s", method)
	}
	data, err := marshal(arguments)
	if err == nil {
		c.implicit = append(c.implicit, invocation{name: method, arguments: data})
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
