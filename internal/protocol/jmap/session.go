package jmap

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/http"
	"slices"

	"trivet/auth"
	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
	"trivet/storage"
)

// User is an authenticated user, with the session as it was at the start of a request.
type User struct {
	Account  storage.Account
	Identity auth.Identity
	Origin   string // the scheme and host by which the client reached this node

	budget       *memory.Budget
	modules      []*Module
	capabilities Record
	accounts     map[int64]*account
}

// account is the Account object of a session.
type account struct {
	Name         string `json:"name"`
	IsPersonal   bool   `json:"isPersonal"`
	IsReadOnly   bool   `json:"isReadOnly"`
	Capabilities Record `json:"accountCapabilities"`
}

// User returns the current session of an identity.
func (s *Server) User(ctx context.Context, who auth.Identity, origin string) (*User, error) {
	own, err := s.cfg.Store.Account(ctx, who.AccountID)
	if err != nil {
		return nil, err
	}
	u := &User{Account: own, Identity: who, Origin: origin, budget: s.cfg.Memory, capabilities: Record{},
		accounts: map[int64]*account{own.ID: {own.Address, true, false, Record{}}}}
	for _, m := range s.modules {
		if !u.Allows(m.Scope) {
			continue
		}
		if err := u.addModule(ctx, m); err != nil {
			return nil, err
		}
	}
	for id, a := range u.accounts {
		if !a.IsPersonal {
			owner, err := s.cfg.Store.Account(ctx, id)
			if err != nil {
				return nil, err
			}
			a.Name = owner.Address
		}
	}
	return u, nil
}

func (u *User) addModule(ctx context.Context, m *Module) (err error) {
	u.modules = append(u.modules, m)
	if m.Describe != nil {
		u.capabilities[m.URI], err = m.Describe(ctx, u)
	}
	u.capabilities[m.URI] = orEmpty(u.capabilities[m.URI])
	if err != nil || m.Accounts == nil {
		return err
	}
	all, err := m.Accounts(ctx, u)
	for _, access := range all {
		a := u.accounts[access.Account]
		if a == nil {
			a = &account{IsReadOnly: true, Capabilities: Record{}}
			u.accounts[access.Account] = a
		}
		a.IsReadOnly = a.IsReadOnly && access.ReadOnly
		a.Capabilities[m.URI] = orEmpty(access.Value)
	}
	return err
}

func orEmpty(v any) any {
	if v == nil {
		return struct{}{}
	}
	return v
}

// Allows reports whether the login covers an OAuth scope. Every login covers the empty scope.
func (u *User) Allows(scope string) bool { return scope == "" || u.Identity.Allows(scope) }

// Accounts returns the accounts of the session, in order.
func (u *User) Accounts() []int64 { return slices.Sorted(maps.Keys(u.accounts)) }

// Lookup returns the account of the session that has an id, or 0.
func (u *User) Lookup(id string) int64 {
	if n := ParseID("A", id); u.accounts[n] != nil {
		return n
	}
	return 0
}

// Has reports whether the user has a capability in an account. That proves no right to a record.
func (u *User) Has(account int64, capability string) bool {
	a := u.accounts[account]
	return a != nil && (capability == Core || a.Capabilities[capability] != nil)
}

// States returns the current states in an account, by type. nil stands for all types.
func (u *User) States(ctx context.Context, account int64, types []string) (map[string]string, error) {
	states := map[string]string{}
	for _, m := range u.modules {
		for name, read := range m.States {
			if !u.Has(account, m.URI) || types != nil && !slices.Contains(types, name) {
				continue
			}
			var err error
			if states[name], err = read(ctx, u, account); err != nil {
				return nil, err
			}
		}
	}
	return states, nil
}

// session returns the Session object (RFC 8620 section 2). Its state is a hash of the rest.
func (u *User) session() (Record, error) {
	accounts, primary := Record{}, Record{}
	for id, a := range u.accounts {
		accounts[AccountID(id)] = a
	}
	for uri := range u.accounts[u.Account.ID].Capabilities {
		primary[uri] = AccountID(u.Account.ID)
	}
	session := Record{
		"capabilities": u.capabilities, "accounts": accounts, "primaryAccounts": primary,
		"username":       u.Account.Address,
		"apiUrl":         u.Origin + APIPath,
		"uploadUrl":      u.Origin + UploadPath,
		"downloadUrl":    u.Origin + DownloadPath + "?type={type}",
		"eventSourceUrl": u.Origin + EventSourcePath + "?types={types}&closeafter={closeafter}&ping={ping}",
	}
	state, err := HashState(session)
	session["state"] = state
	return session, err
}

// HashState returns a state that is derived from a value's JSON.
func HashState(v any) (string, error) {
	data, err := jsonstream.Marshal(v)
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8]), err
}

func serveSession(w http.ResponseWriter, _ *http.Request, u *User) error {
	session, err := u.session()
	if err != nil {
		return err
	}
	return WriteJSON(w, http.StatusOK, session)
}
