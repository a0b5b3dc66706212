package directory

import (
	"context"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/storage/engine"
)

// MaxAliasTargets limits the targets of one alias. MaxAliasDepth and MaxAliasAccounts limit the
// aliases that [Owner] follows and the accounts that it examines.
const (
	MaxAliasTargets  = 100
	MaxAliasDepth    = 8
	MaxAliasAccounts = 1000
)

// NewAccount holds the arguments of [Store.CreateAccount].
type NewAccount struct {
	Address       string
	Name          string // display name; may be empty
	Admin         bool
	Verifier      Verifier
	QuotaBytes    int64 // 0: no limit
	QuotaMessages int64 // 0: no limit
	Service       bool  // a service account, used by a program; see [Account.Service]
}

const accountColumns = `id, address, name, admin, disabled, quota_bytes, quota_messages,
	used_bytes, used_messages, created, service`

func scanAccount(st *sqlite.Stmt) Account {
	return Account{
		ID: st.ColumnInt64(0), Address: st.ColumnText(1), Name: st.ColumnText(2),
		Admin: st.ColumnBool(3), Disabled: st.ColumnBool(4),
		QuotaBytes: st.ColumnInt64(5), QuotaMessages: st.ColumnInt64(6),
		UsedBytes: st.ColumnInt64(7), UsedMessages: st.ColumnInt64(8),
		Created: engine.Millis(st.ColumnInt64(9)), Service: st.ColumnBool(10),
	}
}

// Domains lists the hosted domains by name.
func (s *Store) Domains(ctx context.Context) ([]Domain, error) {
	return NewLists(s).Domains(ctx, Selection{})
}

// Accounts lists the accounts by address.
func (s *Store) Accounts(ctx context.Context) ([]Account, error) {
	return NewLists(s).Accounts(ctx, Selection{})
}

// Account returns the account with an id, or KindNotFound.
func (s *Store) Account(ctx context.Context, id int64) (Account, error) {
	return s.account(ctx, "SELECT "+accountColumns+" FROM account WHERE id = ?", id)
}

// AccountByAddress returns the account with an address, or KindNotFound.
func (s *Store) AccountByAddress(ctx context.Context, address string) (Account, error) {
	address, err := Canonical(address)
	if err != nil {
		return Account{}, err
	}
	return s.account(ctx, "SELECT "+accountColumns+" FROM account WHERE address = ?", address)
}

func (s *Store) account(ctx context.Context, sql string, key any) (Account, error) {
	var a Account
	err := s.engine.Read(ctx, func(c *engine.Conn) error {
		found, err := c.Row(sql, func(st *sqlite.Stmt) { a = scanAccount(st) }, key)
		if err == nil && !found {
			err = engine.Fail("find account", engine.KindNotFound, "see 'trivet account list'")
		}
		return err
	})
	return a, engine.ReadError("find account", err)
}

// Aliases lists the aliases by address.
func (s *Store) Aliases(ctx context.Context) ([]Alias, error) {
	return NewLists(s).Aliases(ctx, Selection{})
}

// Credentials returns the secrets of an account, also by a former address, or KindNotFound. They
// are for package auth only.
func (s *Store) Credentials(ctx context.Context, address string) (Credentials, error) {
	var cr Credentials
	address, err := Canonical(address)
	if err != nil {
		return cr, err
	}
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		address, err := CurrentAddress(c, address)
		if err != nil {
			return err
		}
		found, err := c.Row(`SELECT a.id, a.address, a.disabled, a.service, v.salt, v.iterations,
			v.stored_key, v.server_key, (SELECT hash FROM imported_password WHERE account_id = a.id)
			FROM account a JOIN credential v ON v.account_id = a.id WHERE a.address = ?`,
			func(st *sqlite.Stmt) {
				cr = Credentials{AccountID: st.ColumnInt64(0), Address: st.ColumnText(1),
					Disabled: st.ColumnBool(2), Service: st.ColumnBool(3), ImportedHash: st.ColumnText(8),
					Verifier: Verifier{Salt: engine.ColumnBytes(st, 4), Iterations: st.ColumnInt(5),
						StoredKey: engine.ColumnBytes(st, 6), ServerKey: engine.ColumnBytes(st, 7)}}
			}, address)
		if err == nil && !found {
			err = engine.Fail("find credentials", engine.KindNotFound, "")
		}
		if err == nil {
			err = cr.readOthers(c)
		}
		return err
	})
	return cr, engine.ReadError("find credentials", err)
}

// CreateDomain starts hosting a domain.
func (s *Store) CreateDomain(ctx context.Context, name string) (Domain, error) {
	name, err := CanonicalDomain(name)
	if err != nil {
		return Domain{}, err
	}
	if err := s.engine.Decide(ctx, kindCreateDomain, Named{name}); err != nil {
		return Domain{}, err
	}
	domains, err := s.Domains(ctx)
	if i := slices.IndexFunc(domains, func(d Domain) bool { return d.Name == name }); i >= 0 {
		return domains[i], nil
	}
	return Domain{Name: name}, err
}

// RemoveDomain stops hosting a domain. The domain must have no accounts or groups, and no aliases
// except those created with it.
func (s *Store) RemoveDomain(ctx context.Context, name string) error {
	name, err := CanonicalDomain(name)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindRemoveDomain, Named{name})
}

// CreateAccount makes an account with INBOX and the special-use mailboxes.
func (s *Store) CreateAccount(ctx context.Context, a NewAccount) (Account, error) {
	address, err := NewAddress(a.Address)
	if err != nil {
		return Account{}, err
	}
	if err := checkDisplayName(address, a.Name); err != nil {
		return Account{}, err
	}
	if a.QuotaBytes < 0 || a.QuotaMessages < 0 {
		return Account{}, engine.Fail("create account "+address, engine.KindInvalid,
			"a quota must be positive, or 0 for no limit")
	}
	if a.Service && a.Admin {
		return Account{}, engine.Fail("create account "+address, engine.KindInvalid,
			"a service account cannot be an administrator; grant it the rights it needs")
	}
	err = s.engine.Decide(ctx, kindCreateAccount,
		createAccount{Address: address, Name: a.Name, Admin: a.Admin,
			Verifier: a.Verifier, QuotaBytes: a.QuotaBytes, QuotaMessages: a.QuotaMessages,
			Service: a.Service})
	if err != nil {
		return Account{}, err
	}
	return s.AccountByAddress(ctx, address)
}

func checkDisplayName(address, name string) error {
	if printable.IsLine(name) {
		return nil
	}
	return engine.Fail("name the account "+address, engine.KindInvalid,
		"a name must be one line without control characters")
}

// RemoveAccount deletes an account with all its mail and clears the references to its address (see
// [People.Mentions]).
func (s *Store) RemoveAccount(ctx context.Context, address string) error {
	return DecideFor(ctx, s.engine, kindRemoveAccount, address, func(a string) any {
		return Named{a}
	})
}

// SetPassword replaces an account's verifier and disables CRAM-MD5, whose secret derives from the
// old password. App passwords remain valid.
func (s *Store) SetPassword(ctx context.Context, address string, v Verifier) error {
	return DecideFor(ctx, s.engine, kindSetPassword, address, func(a string) any {
		return setPassword{Address: a, Verifier: v}
	})
}

// SetDisabled forbids or allows an account to log in.
func (s *Store) SetDisabled(ctx context.Context, address string, disabled bool) error {
	return DecideFor(ctx, s.engine, kindSetDisabled, address, func(a string) any {
		return setDisabled{a, disabled}
	})
}

// SetQuota limits the bytes and the messages of an account; 0: no limit.
func (s *Store) SetQuota(ctx context.Context, address string, quotaBytes, messages int64) error {
	return s.ChangeQuota(ctx, address, &quotaBytes, &messages)
}

// ChangeQuota sets one or both quota limits. A nil limit is left unchanged, even by concurrent
// updates.
func (s *Store) ChangeQuota(ctx context.Context, address string, quotaBytes, messages *int64) error {
	var b setQuota
	if quotaBytes != nil {
		b.Bytes = *quotaBytes
	} else {
		b.Kept |= keptBytes
	}
	if messages != nil {
		b.Messages = *messages
	} else {
		b.Kept |= keptMessages
	}
	if b.Bytes < 0 || b.Messages < 0 {
		return engine.Fail("set quota", engine.KindInvalid, "a quota must be positive, or 0 for no limit")
	}
	return DecideFor(ctx, s.engine, kindSetQuota, address, func(a string) any {
		b.Address = a
		return b
	})
}

// CreateAlias creates an address whose mail goes to local or remote targets.
func (s *Store) CreateAlias(ctx context.Context, address string, targets []string) (Alias, error) {
	return s.createAlias(ctx, address, targets, false)
}

// CreateDomainAlias creates an alias that its domain requires, such as postmaster. It is removed
// together with the domain.
func (s *Store) CreateDomainAlias(
	ctx context.Context, address string, targets []string) (Alias, error) {
	return s.createAlias(ctx, address, targets, true)
}

func (s *Store) createAlias(
	ctx context.Context, address string, targets []string, withDomain bool) (Alias, error) {
	address, err := NewAddress(address)
	if err != nil {
		return Alias{}, err
	}
	if targets, err = newAliasTargets("create alias "+address, targets); err != nil {
		return Alias{}, err
	}
	a := Alias{Address: address, Targets: targets,
		Created: s.engine.Now().UTC().Truncate(time.Millisecond)}
	return a, s.engine.Decide(ctx, kindCreateAlias, createAlias{a.Address, a.Targets, withDomain})
}

// RemoveAlias removes an alias.
func (s *Store) RemoveAlias(ctx context.Context, address string) error {
	return DecideFor(ctx, s.engine, kindRemoveAlias, address, func(a string) any {
		return Named{a}
	})
}

// DecideFor canonicalizes address, passes it to body, and proposes the resulting command.
func DecideFor(
	ctx context.Context, e *engine.Engine, k *engine.Command, address string, body func(string) any,
) error {
	address, err := Canonical(address)
	if err != nil {
		return err
	}
	return e.Decide(ctx, k, body(address))
}
