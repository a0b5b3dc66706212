package identity

import (
	"context"
	"crypto/subtle"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/auth/oauth"
	"trivet/internal/base/memo"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Client is an application that uses Trivet as its OpenID provider.
type Client struct {
	Name      string   `json:"client_id" cbor:"1,keyasint"`
	Redirects []string `json:"redirect_uris" cbor:"2,keyasint"`
	Mail      bool     `json:"mail" cbor:"3,keyasint"` // the client's tokens are valid for IMAP and SMTP
	Hash      []byte   `json:"-" cbor:"4,keyasint"`
	Public    bool     `json:"public" cbor:"-"` // the client has no secret
	ID        int64    `json:"-" cbor:"-"`      // distinguishes it from a removed client of the same name
}

// Authenticates reports whether a secret is the client's.
func (c Client) Authenticates(secret string) bool {
	return c.Public || subtle.ConstantTimeCompare(c.Hash, digest(secret)) == 1
}

// AddClient registers a client and returns its secret, which cannot be retrieved later.
func (s *Store) AddClient(ctx context.Context, c Client) (secret string, err error) {
	if err := checkName(c.Name); err != nil {
		return "", err
	}
	if len(c.Redirects) == 0 {
		return "", engine.Fail("add client "+c.Name, engine.KindInvalid, "give a redirect URI")
	}
	if !c.Public {
		secret, c.Hash = newSecret("trivet_client_")
	}
	return secret, s.engine.Decide(ctx, kindSetClient, c)
}

// SetOpenClient adds or removes the client that stands for all mail programs. It can be repeated.
func (s *Store) SetOpenClient(ctx context.Context, on bool) error {
	c := Client{Name: oauth.OpenClient, Mail: true}
	if on {
		c.Redirects = oauth.LoopbackRedirects
	}
	err := s.engine.Decide(ctx, kindSetClient, c)
	if kind := engine.KindOf(err); kind == engine.KindExists || kind == engine.KindNotFound {
		return nil
	}
	return err
}

// RemoveClient removes a client and its devices.
func (s *Store) RemoveClient(ctx context.Context, name string) error {
	return s.engine.Decide(ctx, kindSetClient, Client{Name: name})
}

const selectClients = "SELECT name, redirects, mail, hash, id FROM oauth_client "

// Clients lists the clients by name. The result is shared and must not be modified.
func (s *Store) Clients(ctx context.Context) ([]Client, error) {
	return memo.Get(&s.clients, s.generation.Load(), struct{}{}, func() ([]Client, error) {
		return engine.List(ctx, s.engine, selectClients+"ORDER BY name", scanClient)
	})
}

// Client returns the named client, or the zero value, which no secret authenticates.
func (s *Store) Client(ctx context.Context, name string) (Client, error) {
	return first(engine.List(ctx, s.engine, selectClients+"WHERE name = ?", scanClient, name))
}

func scanClient(st *sqlite.Stmt) Client {
	return Client{st.ColumnText(0), strings.Fields(st.ColumnText(1)), st.ColumnBool(2),
		engine.ColumnBytes(st, 3), st.ColumnLen(3) == 0, st.ColumnInt64(4)}
}

func applySetClient(t *engine.Tx, b Client) (any, error) {
	op, hint := "client "+engine.Quote(b.Name), "see 'trivet sso client list'"
	if len(b.Redirects) == 0 {
		directory.Revoke(t, directory.AllAccounts)
		if _, err := t.DB.Exec(`DELETE FROM oauth_device
			WHERE registration = (SELECT id FROM oauth_client WHERE name = ?)`, b.Name); err != nil {
			return nil, err
		}
		return nil, t.ExecOr(engine.Fail(op, engine.KindNotFound, hint),
			"DELETE FROM oauth_client WHERE name = ?", b.Name)
	}
	return nil, t.ExecOr(engine.Fail(op, engine.KindExists, hint),
		"INSERT OR IGNORE INTO oauth_client VALUES (?, ?, ?, ?, ?)",
		b.Name, t.NewID(), strings.Join(b.Redirects, " "), b.Hash, b.Mail)
}
