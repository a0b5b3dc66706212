// Package jmap is the core of the JMAP server (RFC 8620): authentication, the session, requests
// with their references, and the parts that all standard methods share. It knows no data type. The
// packages below it each provide a [Module].
package jmap

import (
	"context"
	"net/http"
)

// The capabilities that several modules refer to.
const (
	Core       = "urn:ietf:params:jmap:core"
	Mail       = "urn:ietf:params:jmap:mail"
	Submission = "urn:ietf:params:jmap:submission"
	Contacts   = "urn:ietf:params:jmap:contacts"
)

// The limits that the session announces. Concurrency is counted for each account on each node.
const (
	MaxSizeUpload         = 50 << 20
	MaxConcurrentUpload   = 4
	MaxSizeRequest        = 10_000_000
	MaxConcurrentRequests = 8
	MaxCallsInRequest     = 64
	MaxObjectsInGet       = 1000
	MaxObjectsInSet       = 1000
)

// Module adds methods, routes and pushed types to a capability. Several modules may have the same
// URI; one of them then sets Describe and Accounts.
type Module struct {
	URI string
	// Scope is the OAuth scope without which the module does not exist for a user. It may be empty.
	Scope string
	// Describe returns the capability's value in the session. If it is nil, the value is {}.
	Describe func(context.Context, *User) (any, error)
	// Accounts returns the accounts in which the user has the capability. It runs for every request,
	// so it must be cheap. [User.Accounts] has those of the modules that were added earlier.
	Accounts func(context.Context, *User) ([]Access, error)
	Methods  map[string]Method
	// States has the types that are pushed, by name. They are read again whenever a command touches
	// the account (engine.Tx.Touch), so they must be cheap.
	States map[string]StateFunc
	// Routes are authenticated endpoints below /jmap/, by the patterns of [http.ServeMux].
	Routes map[string]Route
}

// Access describes a capability in one account.
type Access struct {
	Account  int64
	ReadOnly bool
	Value    any // in accountCapabilities; nil: {}
}

// OwnAccount is a [Module.Accounts] for a capability of the user's own account alone.
func OwnAccount(value any) func(context.Context, *User) ([]Access, error) {
	return func(_ context.Context, u *User) ([]Access, error) {
		return []Access{{Account: u.Account.ID, Value: value}}, nil
	}
}

// Method returns the arguments of a call's response, for package jsonstream. Its context lasts until
// they are written. An error that is no [*Error] is mapped by its storage kind.
type Method func(context.Context, *Call) (any, error)

// StateFunc returns the current state of a type in an account.
type StateFunc func(ctx context.Context, u *User, account int64) (string, error)

// Route serves a request whose context ends when the credential is revoked. It returns an error,
// usually a [*Problem], only if it has written nothing.
type Route func(http.ResponseWriter, *http.Request, *User) error

func coreModule() Module {
	return Module{
		URI: Core,
		Describe: func(context.Context, *User) (any, error) {
			return Record{
				"maxSizeUpload": MaxSizeUpload, "maxConcurrentUpload": MaxConcurrentUpload,
				"maxSizeRequest": MaxSizeRequest, "maxConcurrentRequests": MaxConcurrentRequests,
				"maxCallsInRequest": MaxCallsInRequest, "maxObjectsInGet": MaxObjectsInGet,
				"maxObjectsInSet": MaxObjectsInSet, "collationAlgorithms": SortedKeys(collations),
			}, nil
		},
		Methods: map[string]Method{
			"Core/echo": func(_ context.Context, c *Call) (any, error) { return c.arguments, nil },
		},
	}
}
