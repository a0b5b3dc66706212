package auth

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"time"

	"trivet/storage"
)

// reference describes a login's credential without its secret.
type reference struct {
	Service      Service   `json:"service"`
	Kind         string    `json:"kind"`
	Name         string    `json:"name,omitempty"`
	Password     string    `json:"password,omitempty"` // a digest of the stored key
	Device       int64     `json:"device,omitempty"`
	Session      int64     `json:"session,omitempty"`
	Expires      time.Time `json:"expires,omitzero"`
	SingleFactor bool      `json:"single_factor,omitempty"`
	Scope        string    `json:"scope,omitempty"`
}

func keyDigest(storedKey []byte) string {
	if storedKey == nil {
		return ""
	}
	sum := sha256.Sum256(storedKey)
	return hex.EncodeToString(sum[:16])
}

// Reference names the password or OAuth grant of a login, for work that outlasts its connection and
// must end with the credential. It is equal for all logins with that credential, on every node.
func (who Identity) Reference() string {
	p := who.proof
	if p == nil {
		return ""
	}
	text, _ := json.Marshal(reference{p.service, p.Kind, p.Name, keyDigest(p.storedKey), p.Device,
		p.Session, p.Expires.UTC(), p.singleFactor, who.scope}) // plain values
	return string(text)
}

// Resume returns the identity for a stored [Identity.Reference], or [ErrRevoked] if its credential
// would be refused now. A reference is no secret, so it must never come from a client.
func (c *Connections) Resume(ctx context.Context, account int64, text string) (Identity, error) {
	var r reference
	if json.Unmarshal([]byte(text), &r) != nil {
		return Identity{}, revoked("the credential is unknown")
	}
	a, credentials, err := c.read(ctx, account)
	if err != nil {
		return Identity{}, err
	}
	p := proof{service: r.Service, singleFactor: r.SingleFactor, Credential: Credential{
		Kind: r.Kind, Expires: r.Expires,
		Valid: func(ctx context.Context) (bool, error) { return r.exists(ctx, c.cfg.Store, credentials) },
	}}
	if err := p.verify(ctx, credentials, c.cfg.Now()); err != nil {
		return Identity{}, err
	}
	return Identity{AccountID: a.ID, Address: a.Address, scope: r.Scope}, nil
}

func (r reference) exists(ctx context.Context, store *storage.Store, of storage.Credentials) (bool, error) {
	switch {
	case r.Device != 0:
		device, err := store.Identities.Device(ctx, of.AccountID, r.Device)
		return device.ID != 0, err
	case r.Session != 0:
		all, err := store.WebSessions(ctx, of.AccountID)
		return slices.ContainsFunc(all, func(s storage.WebSession) bool { return s.ID == r.Session }), err
	}
	return r.Password == "" || slices.ContainsFunc(knownCredential(of).candidates(r.Service),
		func(p storage.AppPassword) bool { return keyDigest(p.Verifier.StoredKey) == r.Password }), nil
}
