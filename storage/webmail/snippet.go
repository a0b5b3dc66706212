package webmail

import (
	"cmp"
	"context"
	"fmt"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/storage/engine"
)

// Limits of snippets.
const (
	MaxSnippet  = 256 << 10 // bytes
	MaxSnippets = 100       // per account
)

// Snippet is HTML that an account keeps for its messages, such as a template or a logo.
type Snippet struct {
	Account int64  `cbor:"1,keyasint"`
	Kind    string `cbor:"2,keyasint"`
	Name    string `cbor:"3,keyasint"`
	Subject string `cbor:"4,keyasint,omitempty"`
	HTML    string `cbor:"5,keyasint,omitempty"`
}

const opSnippet = "save a template or logo"

// SetSnippet keeps a snippet under its kind and name; without HTML it is removed.
func (s *Store) SetSnippet(ctx context.Context, p Snippet) error {
	if len(p.Name)+len(p.Subject)+len(p.HTML) > MaxSnippet {
		return engine.Fail(opSnippet, engine.KindTooLarge,
			fmt.Sprintf("the limit is %d bytes", MaxSnippet))
	}
	if p.HTML != "" && !printable.IsLine(p.Name) {
		return engine.Fail(opSnippet, engine.KindInvalid,
			"the name must be one line without control characters")
	}
	return s.engine.Decide(ctx, kindSetSnippet, p)
}

func applySetSnippet(t *engine.Tx, b Snippet) (any, error) {
	if err := needAccounts(t, opSnippet, b.Account); err != nil {
		return nil, err
	}
	t.Touch(-b.Account, b.Account)
	_, err := t.DB.Exec("DELETE FROM snippet WHERE account_id = ? AND kind = ? AND name = ?",
		b.Account, b.Kind, b.Name)
	if err != nil || b.HTML == "" {
		return nil, err
	}
	n, err := t.DB.Exec(`INSERT INTO snippet (account_id, kind, name, subject, html)
		SELECT ?1, ?2, ?3, ?4, ?5 WHERE (SELECT count(*) FROM snippet WHERE account_id = ?1) < ?6`,
		b.Account, b.Kind, b.Name, b.Subject, b.HTML, MaxSnippets)
	if err == nil && n == 0 {
		err = engine.Fail(opSnippet, engine.KindTooLarge,
			fmt.Sprintf("an account can have at most %d templates and logos", MaxSnippets))
	}
	return nil, err
}

// SnippetNames lists an account's snippets of a kind.
func (s *Store) SnippetNames(ctx context.Context, account int64, kind string) ([]string, error) {
	return list(ctx, s, "list snippets", engine.FirstText,
		"SELECT name FROM snippet WHERE account_id = ? AND kind = ? ORDER BY name", account, kind)
}

// Snippet returns a snippet by kind and name. HTML is empty if it does not exist.
func (s *Store) Snippet(ctx context.Context, account int64, kind, name string) (Snippet, error) {
	found, err := list(ctx, s, "read a snippet", func(st *sqlite.Stmt) Snippet {
		return Snippet{account, kind, name, st.ColumnText(0), st.ColumnText(1)}
	}, "SELECT subject, html FROM snippet WHERE account_id = ? AND kind = ? AND name = ?",
		account, kind, name)
	return cmp.Or(found...), err
}
