package manifest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
	correctionpart "trivet/internal/feature/correction/part"
	"trivet/internal/mail"
	"trivet/internal/storage/precondition"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Each step is a write of its own, so one that is refused leaves those before it stored. A check finds the
// mistakes in a document before the first step. The store checks the values, in a context that cannot write.
// The names are looked up in what the earlier steps will have created.

// check is the directory as it will be before a step.
type check struct {
	store   *storage.Store
	holders map[string]string // what each address or domain is
	shared  []string          // the domains whose other addresses are at another server
}

// The values of check.holders.
const (
	aDomain   = "domain"
	anAccount = "account"
	anAlias   = "alias"
	aGroup    = "group"
)

// checkSteps returns the first refusal that the steps would meet.
func (a *Applier) checkSteps(ctx context.Context, now settingsText, steps []Step) error {
	c, err := newCheck(ctx, a.Store, now)
	if err != nil {
		return err
	}

	ctx, checks := withoutWrites(ctx), c.byOperation()
	for _, s := range steps {
		if checks[s.Operation] == nil {
			continue
		}
		if err := checks[s.Operation](ctx, s.Input); err != nil {
			return &storage.Error{Op: "nothing was changed", Kind: storage.KindOf(err), Err: fmt.Errorf("%s: %w", s.Change, err)}
		}
	}
	return nil
}

func newCheck(ctx context.Context, s *storage.Store, now settingsText) (*check, error) {
	aliases, err := feature.Query(ctx, s, "SELECT address FROM alias", engine.FirstText) // now lacks masked addresses
	if err != nil {
		return nil, err
	}

	c := &check{store: s, holders: map[string]string{}}
	for holder, names := range map[string][]string{
		aDomain:   slices.Collect(maps.Keys(now.Domains)),
		anAccount: slices.Collect(maps.Keys(now.Accounts)),
		anAlias:   slices.AppendSeq(aliases, maps.Keys(now.Aliases)),
		aGroup:    slices.Collect(maps.Keys(now.Groups)),
	} {
		for _, name := range names {
			c.holders[name] = holder
		}
	}

	c.shared, err = feature.Query(ctx, s, "SELECT domain FROM route_option WHERE shared", engine.FirstText)
	return c, err
}

type stepCheck func(context.Context, json.RawMessage) error

func decoding[T any](check func(context.Context, T) error) stepCheck {
	return func(ctx context.Context, input json.RawMessage) error {
		var in T
		if err := json.Unmarshal(input, &in); err != nil {
			return control.Invalid("", "%w", err)
		}
		return check(ctx, in)
	}
}

func (c *check) byOperation() map[string]stepCheck {
	return map[string]stepCheck{
		"domain.add":           decoding(c.addDomain),
		"domain.set":           decoding(c.setDomain),
		"domain.administrator": decoding(c.setAdministrator),
		"account.add":          decoding(c.setAccount),
		"account.set":          decoding(c.setAccount),
		"account.quota":        decoding(c.setQuota),
		"alias.add":            decoding(c.addAlias),
		"alias.set":            decoding(c.setAlias),
		"group.add":            decoding(c.addGroup),
		"group.set":            decoding(c.setGroup),
		"forward.set":          decoding(c.setForward),
		"spam.policy":          decoding(c.setSpamPolicy),
		"database.create":      decoding(c.createDatabase),
		"database.set":         decoding(c.setOwner),
		"database.quota":       decoding(c.setDatabaseQuota),
		"database.grant":       decoding(c.grantDatabase),

		accountpart.GrantAccess.Name: decoding(c.grantAccess),
		correctionpart.Allow.Name:    decoding(c.listSender),
		correctionpart.Block.Name:    decoding(c.listSender),
		correctionpart.Reject.Name:   decoding(c.listSender),
	}
}

// withoutWrites returns a context in which every write fails with [precondition.ErrOutdated].
func withoutWrites(ctx context.Context) context.Context {
	ctx, _ = precondition.With(ctx, 0)
	_ = precondition.Write(ctx, func(uint64) error { return precondition.ErrOutdated })
	return ctx
}

// refusal returns the error of a write, unless the store has accepted its values.
func refusal(err error) error {
	if errors.Is(err, precondition.ErrOutdated) {
		return nil
	}
	return err
}

// need fails unless a name is empty or belongs to a holder.
func (c *check) need(holder, name string) error {
	if name == "" || c.holders[storedName(name)] == holder {
		return nil
	}
	return engine.Fail("", storage.KindNotFound, fmt.Sprintf("there is no %s %s", holder, name))
}

// needScope checks the scope of a spam policy or of a list of senders.
func (c *check) needScope(scope string) error {
	switch {
	case scope == storage.HostScope:
		return nil
	case strings.Contains(scope, "@"):
		return c.need(anAccount, scope)
	}
	return c.need(aDomain, scope)
}

// needTargets fails for an address that does not exist in a hosted domain.
func (c *check) needTargets(targets ...string) error {
	for _, written := range targets {
		target, _ := directory.NewRecipient(written) // the store reports an invalid one
		domain := textutil.DomainOf(target)
		if c.holders[target] == "" && c.holders[domain] == aDomain && !slices.Contains(c.shared, domain) {
			return directory.OrNotFound(nil, "", target)
		}
	}
	return nil
}

// create gives a new address to a holder.
func (c *check) create(holder, written string) error {
	address, err := directory.NewAddress(written)
	if err != nil {
		return err
	}
	if c.holders[address] != "" {
		return engine.Fail("", storage.KindExists, fmt.Sprintf("the address is in use by the %s %s", c.holders[address], address))
	}

	c.holders[address] = holder
	return c.need(aDomain, textutil.DomainOf(address))
}

func (c *check) addDomain(_ context.Context, in control.Named) error {
	name, err := storage.CanonicalDomain(in.Name)
	if err == nil {
		c.holders[name] = aDomain
	}
	return err
}

func (c *check) setDomain(ctx context.Context, in storage.Domain) error {
	return cmp.Or(refusal(c.store.SetDomainPolicy(ctx, in)), c.need(aDomain, in.AliasOf), c.needTargets(in.CatchAll))
}

func (c *check) setAdministrator(_ context.Context, in manage.AdministratorChange) error {
	return c.need(anAccount, in.Address)
}

func (c *check) setAccount(ctx context.Context, in manage.Wanted) error {
	err := cmp.Or(refusal(c.store.People.Provision(ctx, storage.AccountChange{Address: in.Address, Name: in.Name})),
		refusal(c.store.ChangeQuota(ctx, in.Address, in.QuotaBytes, in.QuotaMessages)))
	if err != nil || c.holders[storedName(in.Address)] == anAccount {
		return err
	}
	return c.create(anAccount, in.Address)
}

func (c *check) setQuota(ctx context.Context, in manage.QuotaChange) error {
	return refusal(c.store.ChangeQuota(ctx, in.Address, in.Bytes, in.Messages))
}

func (c *check) grantAccess(_ context.Context, in accountpart.AccessRequest) error {
	if _, known := mail.GrantAt(in.Level, in.Colleague, 0); !known {
		return control.Invalid("", "the levels are read, edit and send")
	}
	return c.need(anAccount, in.Colleague)
}

func (c *check) addAlias(ctx context.Context, in manage.AliasChange) error {
	return cmp.Or(in.Check(), c.setAlias(ctx, in), c.create(anAlias, in.Address))
}

func (c *check) setAlias(ctx context.Context, in manage.AliasChange) error {
	_, err := c.store.SetAlias(ctx, in.Address, in.Targets)
	return cmp.Or(refusal(err), c.needTargets(in.Targets...))
}

func (c *check) addGroup(ctx context.Context, in storage.Group) error {
	return cmp.Or(refusal(c.store.CreateGroup(ctx, in)), c.create(aGroup, in.Address))
}

func (c *check) setGroup(ctx context.Context, in storage.Group) error {
	in.Owner = cmp.Or(in.Owner, in.Address) // the step has only what changes
	return refusal(c.store.SetGroup(ctx, in))
}

func (c *check) setForward(ctx context.Context, in storage.Forward) error {
	return cmp.Or(refusal(c.store.SetForward(ctx, in)), c.need(anAccount, in.Address), c.needTargets(in.Targets...))
}

func (c *check) setSpamPolicy(ctx context.Context, in storage.SpamPolicy) error {
	return cmp.Or(refusal(c.store.SetSpamPolicy(ctx, in)), c.needScope(in.Scope))
}

func (c *check) listSender(_ context.Context, in correctionpart.Sender) error {
	return c.needScope(in.Scope)
}

func (c *check) createDatabase(ctx context.Context, in manage.NewDatabase) error {
	owner := cmp.Or(in.Owner, "owner@example.org") // the operation chooses one, and any will do to check the rest
	_, err := c.store.CreateDatabaseIn(ctx, in.Dialect, in.Name, owner, in.Quota)
	return cmp.Or(refusal(err), c.need(anAccount, in.Owner))
}

func (c *check) setOwner(_ context.Context, in manage.NewDatabase) error {
	return c.need(anAccount, in.Owner)
}

func (c *check) setDatabaseQuota(ctx context.Context, in manage.DatabaseQuota) error {
	_, err := c.store.SetDatabaseQuota(ctx, in.Name, in.Quota)
	return refusal(err)
}

func (c *check) grantDatabase(ctx context.Context, in manage.DatabaseGrant) error {
	_, err := c.store.GrantDatabase(ctx, in.Name, in.Address, in.Privilege)
	return cmp.Or(refusal(err), c.need(anAccount, in.Address))
}
