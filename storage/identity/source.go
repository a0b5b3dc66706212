package identity

import (
	"context"
	"crypto/sha256"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Source is an identity provider that is trusted for the addresses of one domain.
type Source struct {
	Domain   string `cbor:"1,keyasint"`
	Kind     string `cbor:"2,keyasint"` // the identity provider's protocol
	Settings []byte `cbor:"3,keyasint"`
	Status   string `cbor:"-"` // see [Store.SetStatus]
}

// SetSource replaces a source or, without settings, removes it with its links.
func (s *Store) SetSource(ctx context.Context, source Source) (err error) {
	if source.Domain, err = directory.CanonicalDomain(source.Domain); err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindSetSource, source)
}

// Sources lists the identity providers by domain. The result is shared and must not be modified.
func (s *Store) Sources(ctx context.Context) ([]Source, error) {
	return memo.Get(&s.sources, s.generation.Load(), struct{}{}, func() ([]Source, error) {
		return engine.List(ctx, s.engine, `SELECT d.name, s.kind, s.settings, s.status
			FROM identity_source s JOIN domain d ON d.id = s.domain_id ORDER BY 1, 2`,
			func(st *sqlite.Stmt) Source {
				return Source{st.ColumnText(0), st.ColumnText(1), engine.ColumnBytes(st, 2),
					st.ColumnText(3)}
			})
	})
}

func applySetSource(t *engine.Tx, b Source) (any, error) {
	op := "set single sign-on of " + b.Domain
	domain, err := directory.DomainID(t, op, b.Domain)
	if err != nil {
		return nil, err
	}
	if len(b.Settings) > 0 {
		_, err := t.DB.Exec(`INSERT OR REPLACE INTO identity_source (domain_id, kind, settings)
			VALUES (?, ?, ?)`, domain, b.Kind, b.Settings)
		return nil, err
	}
	directory.Revoke(t, directory.AllAccounts)
	const where = " WHERE domain_id = ? AND kind = ?"
	if _, err := t.DB.Exec("DELETE FROM identity_link"+where, domain, b.Kind); err != nil {
		return nil, err
	}
	return nil, t.ExecOr(engine.Fail(op, engine.KindNotFound, "see 'trivet sso list'"),
		"DELETE FROM identity_source"+where, domain, b.Kind)
}

type setStatus struct {
	Domain   string   `cbor:"1,keyasint"`
	Kind     string   `cbor:"2,keyasint"`
	Settings [32]byte `cbor:"3,keyasint"` // SHA-256 of the settings that the status describes
	Status   string   `cbor:"4,keyasint"`
}

// SetStatus records the result of checking a source. It does nothing if the source's settings have
// changed meanwhile. [Store.SetSource] clears the status.
func (s *Store) SetStatus(ctx context.Context, at Source, status string) error {
	return s.engine.Decide(ctx, kindSetStatus,
		setStatus{at.Domain, at.Kind, sha256.Sum256(at.Settings), status})
}

func applySetStatus(t *engine.Tx, b setStatus) (any, error) {
	const where = ofDomain + " AND kind = ?2"
	current := false
	_, err := t.DB.Row("SELECT settings FROM identity_source"+where, func(st *sqlite.Stmt) {
		current = sha256.Sum256(engine.ColumnBytes(st, 0)) == b.Settings
	}, b.Domain, b.Kind)
	if err == nil && current {
		_, err = t.DB.Exec("UPDATE identity_source SET status = ?3"+where, b.Domain, b.Kind, b.Status)
	}
	return nil, err
}

// Link ties an account to a user at its domain's identity provider. It keeps out a different user
// who later gets the same address there.
type Link struct {
	Address string `cbor:"1,keyasint"` // of the account
	Kind    string `cbor:"2,keyasint"`
	Subject string `cbor:"3,keyasint"` // the provider's stable user ID
}

// SetLink links an account, or removes all its links if Subject is empty. It fails with KindDenied
// if the account or subject already has another link.
func (s *Store) SetLink(ctx context.Context, l Link) error {
	return s.engine.Decide(ctx, kindSetLink, l)
}

// LinkOf returns the link of an account; the zero value if there is none.
func (s *Store) LinkOf(ctx context.Context, kind, address string) (Link, error) {
	return first(s.links(ctx, "a.address = ?", kind, address))
}

// LinkTo returns the link to a subject; the zero value if there is none.
func (s *Store) LinkTo(ctx context.Context, at Source, subject string) (Link, error) {
	return first(s.links(ctx, "d.name = ? AND l.subject = ?", at.Kind, at.Domain, subject))
}

// Links lists the links of an identity provider.
func (s *Store) Links(ctx context.Context, at Source) ([]Link, error) {
	return s.links(ctx, "d.name = ? ORDER BY a.address", at.Kind, at.Domain)
}

// LinksWithout lists the links of an identity provider whose subjects do not begin with prefix.
func (s *Store) LinksWithout(ctx context.Context, at Source, prefix string) ([]Link, error) {
	return s.links(ctx, "d.name = ? AND instr(l.subject, ?) <> 1", at.Kind, at.Domain, prefix)
}

// links queries links, omitting accounts that have moved to another domain.
func (s *Store) links(ctx context.Context, where string, args ...any) ([]Link, error) {
	return engine.List(ctx, s.engine, `SELECT a.address, l.kind, l.subject
		FROM identity_link l JOIN account a ON a.id = l.account_id AND a.domain_id = l.domain_id
		JOIN domain d ON d.id = l.domain_id WHERE l.kind = ? AND `+where,
		func(st *sqlite.Stmt) Link {
			return Link{st.ColumnText(0), st.ColumnText(1), st.ColumnText(2)}
		}, args...)
}

func first[T any](all []T, err error) (one T, _ error) {
	if len(all) > 0 {
		one = all[0]
	}
	return one, err
}

func applySetLink(t *engine.Tx, b Link) (any, error) {
	op := "link " + b.Address
	account, err := directory.AccountID(t, op, b.Address)
	if err != nil {
		return nil, err
	}
	_, err = t.DB.Exec(`DELETE FROM identity_link WHERE account_id = ?1 AND (?3 = ''
		OR kind = ?2 AND subject = ?3
		OR domain_id <> (SELECT domain_id FROM account WHERE id = ?1))`, account, b.Kind, b.Subject)
	if err != nil || b.Subject == "" {
		return nil, err
	}
	return nil, t.ExecOr(engine.Fail(op, engine.KindDenied,
		"it is linked to another identity; see 'trivet sso unlink'"),
		`INSERT OR IGNORE INTO identity_link (account_id, kind, domain_id, subject)
		SELECT id, ?, domain_id, ? FROM account WHERE id = ?`, b.Kind, b.Subject, account)
}

// Move gives a link another subject.
type Move struct {
	From string `cbor:"1,keyasint"`
	To   string `cbor:"2,keyasint"`
}

type moveLinks struct {
	Domain string `cbor:"1,keyasint"`
	Kind   string `cbor:"2,keyasint"`
	Moves  []Move `cbor:"3,keyasint"`
}

const movesPerCommand = 1000

// MoveLinks changes the subjects of an identity provider's links. It skips a link that is gone, or
// whose new subject has a link already.
func (s *Store) MoveLinks(ctx context.Context, at Source, moves ...Move) error {
	for some := range slices.Chunk(moves, movesPerCommand) {
		err := s.engine.Decide(ctx, kindMoveLinks, moveLinks{at.Domain, at.Kind, some})
		if err != nil {
			return err
		}
	}
	return nil
}

func applyMoveLinks(t *engine.Tx, b moveLinks) (any, error) {
	for _, m := range b.Moves {
		_, err := t.DB.Exec("UPDATE OR IGNORE identity_link SET subject = ?4"+ofDomain+
			" AND kind = ?2 AND subject = ?3", b.Domain, b.Kind, m.From, m.To)
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}
