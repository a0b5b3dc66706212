package identity

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"regexp"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Token admits a program to the provisioning API.
type Token struct {
	Name    string    `json:"name"`
	Roles   []string  `json:"roles"`
	Domain  string    `json:"domain,omitempty"` // empty: all
	Expires time.Time `json:"expires,omitzero"`
}

type setToken struct {
	Name    string `cbor:"1,keyasint"`
	Hash    []byte `cbor:"2,keyasint,omitempty"` // empty: it is revoked
	Roles   string `cbor:"3,keyasint,omitempty"`
	Domain  string `cbor:"4,keyasint,omitempty"`
	Expires int64  `cbor:"5,keyasint,omitempty"`
}

var validName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$`)

func checkName(name string) error {
	if validName.MatchString(name) {
		return nil
	}
	return engine.Fail("name "+engine.Quote(name), engine.KindInvalid,
		"use 1 to 64 letters, digits, dots, hyphens and underscores")
}

func newSecret(prefix string) (secret string, hash []byte) {
	secret = prefix + rand.Text()
	return secret, digest(secret)
}

func digest(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

// AddToken creates a token and returns its secret, which cannot be retrieved later.
func (s *Store) AddToken(ctx context.Context, token Token) (secret string, err error) {
	if err := checkName(token.Name); err != nil {
		return "", err
	}
	b := setToken{Name: token.Name, Roles: strings.Join(token.Roles, " ")}
	if token.Domain != "" {
		if b.Domain, err = directory.CanonicalDomain(token.Domain); err != nil {
			return "", err
		}
	}
	if !token.Expires.IsZero() {
		b.Expires = token.Expires.UnixMilli()
	}
	secret, b.Hash = newSecret("trivet_admin_")
	return secret, s.engine.Decide(ctx, kindSetToken, b)
}

// RemoveToken revokes a token.
func (s *Store) RemoveToken(ctx context.Context, name string) error {
	return s.engine.Decide(ctx, kindSetToken, setToken{Name: name})
}

const selectTokens = `SELECT t.name, t.roles, ifnull(d.name, ''), t.expires FROM api_token t
	LEFT JOIN domain d ON d.id = t.domain_id `

// Tokens lists the API tokens by name.
func (s *Store) Tokens(ctx context.Context) ([]Token, error) {
	return engine.List(ctx, s.engine, selectTokens+"ORDER BY t.name", scanToken)
}

// Token returns the valid token with a secret; the zero value if there is none.
func (s *Store) Token(ctx context.Context, secret string) (Token, error) {
	return first(engine.List(ctx, s.engine,
		selectTokens+"WHERE t.hash = ? AND (t.expires = 0 OR t.expires > ?)",
		scanToken, digest(secret), s.engine.Now().UnixMilli()))
}

func scanToken(st *sqlite.Stmt) Token {
	token := Token{Name: st.ColumnText(0), Roles: strings.Fields(st.ColumnText(1)),
		Domain: st.ColumnText(2)}
	if at := st.ColumnInt64(3); at != 0 {
		token.Expires = engine.Millis(at)
	}
	return token
}

func applySetToken(t *engine.Tx, b setToken) (_ any, err error) {
	op, hint := "token "+engine.Quote(b.Name), "see 'trivet api token list'"
	if len(b.Hash) == 0 {
		return nil, t.ExecOr(engine.Fail(op, engine.KindNotFound, hint),
			"DELETE FROM api_token WHERE name = ?", b.Name)
	}
	var domain int64
	if b.Domain != "" {
		if domain, err = directory.DomainID(t, op, b.Domain); err != nil {
			return nil, err
		}
	}
	return nil, t.ExecOr(engine.Fail(op, engine.KindExists, hint),
		"INSERT OR IGNORE INTO api_token VALUES (?, ?, ?, ?, ?)",
		b.Name, b.Hash, b.Roles, domain, b.Expires)
}
