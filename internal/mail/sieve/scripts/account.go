package scripts

import (
	"cmp"
	"context"
	"slices"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/internal/mail/sieve"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// owner holds the facts about an account that every delivery needs.
type owner struct {
	address   string
	delimiter string // of subaddresses in its domain
	active    string // the name of the active script, if any
}

// account gives one run access to the data of its owner.
type account struct {
	owner
	store   *Store
	ctx     context.Context
	id      int64
	pending []Mark
}

func (s *Store) owner(ctx context.Context, id int64) (owner, error) {
	return memo.Get(&s.owners, s.scriptsAsOf.Load(), id, func() (owner, error) {
		found, err := engine.List(ctx, s.engine, `SELECT a.address, ifnull(p.delimiter, ?), s.name FROM account a
			LEFT JOIN domain_policy p ON p.domain_id = a.domain_id
			LEFT JOIN sieve_script s ON s.account_id = a.id AND s.active WHERE a.id = ?`,
			func(st *sqlite.Stmt) owner { return owner{st.ColumnText(0), st.ColumnText(1), st.ColumnText(2)} },
			directory.DefaultDelimiter, id)
		return cmp.Or(found...), err
	})
}

// Addressee describes an account that gets a message for some addresses.
func (s *Store) Addressee(ctx context.Context, account int64, written []string) (sieve.Addressee, error) {
	o, err := s.owner(ctx, account)
	return o.addressee(written), err
}

func (o owner) addressee(written []string) sieve.Addressee {
	return sieve.Addressee{Address: o.address, Delimiter: o.delimiter, Written: written}
}

func (a *account) Seen(key string) (bool, error) {
	_, seen, err := a.store.Marked(a.ctx, a.id, key)
	return seen || slices.ContainsFunc(a.pending, func(m Mark) bool { return m.Key == key }), err
}

// recipient returns the address to which an action sends, after any rename.
func (a *account) recipient(action sieve.Action) (string, error) {
	written, err := directory.NewRecipient(action.Target)
	if err != nil {
		return "", action.Failure("%.80q is not a valid mail address", action.Target)
	}
	current, err := engine.List(a.ctx, a.store.engine, `SELECT address FROM sieve_recipient
		WHERE account_id = ? AND script = ? AND written = ? AND address <> written`,
		engine.FirstText, a.id, action.Script, written)
	if slices.Contains(current, "") {
		return "", action.Failure("%s was removed; save the script without it", written)
	}
	return cmp.Or(append(current, action.Target)...), err
}

// fits reports whether the account's quota allows some copies of a message.
func (a *account) fits(copies int, size int64) (bool, error) {
	over, err := engine.List(a.ctx, a.store.engine, `SELECT '' FROM account WHERE id = ?1
		AND (quota_bytes > 0 AND used_bytes + ?2 * ?3 > quota_bytes
		OR quota_messages > 0 AND used_messages + ?2 > quota_messages)`, engine.FirstText, a.id, copies, size)
	return len(over) == 0, err
}
