package site

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"time"

	"trivet/storage/engine"
)

// maxTokens bounds the tokens of a site.
const maxTokens = 100

// Token lets a program deploy to one site.
type Token struct {
	Name    string    `json:"name"`
	Account int64     `json:"-"` // the account that created the token; 0 for the operator
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires,omitzero"`

	hash []byte
}

// Token returns the unexpired token with the given secret.
func (s *Site) Token(secret string, now time.Time) (Token, bool) {
	hash := sha256.Sum256([]byte(secret))
	for _, t := range s.Tokens {
		if bytes.Equal(t.hash, hash[:]) && (t.Expires.IsZero() || now.Before(t.Expires)) {
			return t, true
		}
	}
	return Token{}, false
}

type (
	addSiteToken struct {
		Site    int64  `cbor:"1,keyasint"`
		Name    string `cbor:"2,keyasint"`
		Hash    []byte `cbor:"3,keyasint"`
		Account int64  `cbor:"4,keyasint"`
		Expires int64  `cbor:"5,keyasint"`
	}
	revokeSiteToken struct {
		Site int64  `cbor:"1,keyasint"`
		Name string `cbor:"2,keyasint"`
	}
)

// AddToken creates a token and returns its secret. Only a hash of the secret is stored.
func (s *Store) AddToken(ctx context.Context, site int64, t Token) (string, error) {
	if !validName.MatchString(t.Name) {
		return "", engine.Fail("add token "+engine.Quote(t.Name), engine.KindInvalid, nameHint)
	}
	secret := "trivet_site_" + rand.Text()
	hash := sha256.Sum256([]byte(secret))
	return secret, s.engine.Decide(ctx, kindAddToken,
		addSiteToken{site, t.Name, hash[:], t.Account, engine.MillisOrZero(t.Expires)})
}

// RevokeToken revokes a token.
func (s *Store) RevokeToken(ctx context.Context, site int64, name string) error {
	return s.engine.Decide(ctx, kindRevoke, revokeSiteToken{site, name})
}

func applyAddToken(t *engine.Tx, b addSiteToken) (any, error) {
	if err := Require(t, b.Site, Production); err != nil {
		return nil, err
	}
	op := "add token " + engine.Quote(b.Name)
	count, err := integer(t.DB, "SELECT count(*) FROM site_token WHERE site_id = ?", b.Site)
	if err != nil {
		return nil, err
	}
	if count >= maxTokens {
		return nil, engine.Fail(op, engine.KindTooLarge,
			fmt.Sprintf("a site can have at most %d tokens", maxTokens))
	}
	n, err := t.DB.Exec("INSERT OR IGNORE INTO site_token VALUES (?, ?, ?, ?, ?, ?)",
		b.Site, b.Name, b.Hash, b.Account, t.At, b.Expires)
	if err == nil && n == 0 {
		err = engine.Fail(op, engine.KindExists, "remove it first, or choose another name")
	}
	return nil, err
}

func applyRevoke(t *engine.Tx, b revokeSiteToken) (any, error) {
	n, err := t.DB.Exec("DELETE FROM site_token WHERE site_id = ? AND name = ?", b.Site, b.Name)
	if err == nil && n == 0 {
		err = engine.Fail("remove token "+engine.Quote(b.Name), engine.KindNotFound,
			"see 'trivet site show'")
	}
	return nil, err
}
