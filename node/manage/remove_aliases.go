package manage

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/feature"
	accountpart "trivet/internal/feature/account/part"
	"trivet/node/control"
	"trivet/node/internal/operator"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/web"
)

// An address cannot be removed while an alias points to it. So a page shows what would become of an account's
// aliases, and the removal makes those changes first. Restoring the account undoes them.

// aliasPlan is the result of the operation alias.dependent.list.
type aliasPlan struct {
	ID      string      `json:"id"`      // empty if there are no aliases
	Aliases []AliasFate `json:"aliases"` // each after the aliases that it points to
}

// AliasFate has the targets of an alias before and after a removal. Without targets, the alias is removed too.
type AliasFate struct {
	Address string   `json:"address"`
	Before  []string `json:"before"`
	After   []string `json:"after"`
}

// listOwnAliases lists the former and masked addresses, which go with their account in any case.
var listOwnAliases = feature.Select(`SELECT address FROM alias WHERE id IN (
	SELECT alias_id FROM former_address WHERE account_id = ?1 UNION SELECT alias_id FROM mask WHERE account_id = ?1)`)

// planAliases returns what the removal of an account does to the aliases that lead to it.
func (d *Directory) planAliases(ctx context.Context, in control.Named) (plan aliasPlan, _ error) {
	a, err := d.Store.AccountByAddress(ctx, in.Name)
	if err != nil {
		return plan, err
	}
	own, err := listOwnAliases(ctx, d.Store, a)
	if err != nil {
		return plan, err
	}

	gone := []string{a.Address}
	for _, alias := range own {
		gone = append(gone, alias.Name)
	}

	for i := 0; i < len(gone); i++ {
		pointing, err := d.aliasesTo(ctx, gone[i])
		if err != nil {
			return plan, err
		}

		for _, address := range pointing {
			if slices.Contains(gone, address) {
				continue
			}

			fate, err := d.fateOf(ctx, address, gone)
			if err != nil {
				return plan, err
			}
			if len(fate.After) == 0 {
				gone = append(gone, address)
			}

			plan.Aliases = slices.DeleteFunc(plan.Aliases, func(f AliasFate) bool { return f.Address == address })
			plan.Aliases = append(plan.Aliases, fate)
		}
	}

	if len(plan.Aliases) > 0 {
		plan.ID = fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, plan.Aliases)))
	}
	return plan, nil
}

// fateOf takes addresses out of an alias. postmaster@ and abuse@ must exist, and pass to another administrator.
func (d *Directory) fateOf(ctx context.Context, alias string, gone []string) (AliasFate, error) {
	before, err := d.targetsOf(ctx, alias)
	if err != nil {
		return AliasFate{}, err
	}

	after := slices.DeleteFunc(slices.Clone(before), func(target string) bool { return slices.Contains(gone, target) })
	if len(after) == 0 && slices.Contains(operator.Addresses(textutil.DomainOf(alias)), alias) {
		after, err = feature.Query(ctx, d.Store,
			"SELECT address FROM account WHERE admin AND NOT disabled AND address <> ? ORDER BY id LIMIT 1", engine.FirstText, gone[0])
	}
	return AliasFate{alias, before, after}, err
}

func (d *Directory) aliasesTo(ctx context.Context, target string) ([]string, error) {
	return feature.Query(ctx, d.Store,
		"SELECT address FROM alias JOIN alias_target ON alias_id = id WHERE target = ? ORDER BY 1", engine.FirstText, target)
}

func (d *Directory) targetsOf(ctx context.Context, alias string) ([]string, error) {
	return feature.Query(ctx, d.Store,
		"SELECT target FROM alias JOIN alias_target ON alias_id = id WHERE address = ? ORDER BY 1", engine.FirstText, alias)
}

// CheckRemoval returns the fates of the aliases of an account that is about to be removed or erased. It refuses the
// last administrator, and an account with aliases unless id is that of their plan.
func (d *Directory) CheckRemoval(ctx context.Context, address, id string) ([]AliasFate, error) {
	if err := accountpart.KeepAdministratorAt(ctx, d.Store, address); err != nil {
		return nil, err
	}

	plan, err := d.planAliases(ctx, control.Named{Name: address})
	switch {
	case storage.KindOf(err) == storage.KindNotFound:
		return nil, nil // the removal reports it
	case err != nil, plan.ID == id, plan.ID == "":
		return plan.Aliases, err
	case id != "":
		return nil, web.Refusal(storage.KindExists, "removed.aliases-changed")
	}

	var names []string
	for _, fate := range plan.Aliases {
		names = append(names, fate.Address)
	}
	return nil, errPointedTo("remove account "+address, names)
}

func errPointedTo(op string, aliases []string) error {
	return &storage.Error{Op: op, Kind: storage.KindInvalid, Err: web.NewPhrase("removed.pointed-to", strings.Join(aliases, ", "))}
}

// unlessPointedTo wraps the removal of an alias or a group, so that its refusal names the aliases in the way.
func (d *Directory) unlessPointedTo(remove func(context.Context, string) error) func(context.Context, string) error {
	return func(ctx context.Context, address string) error {
		pointing, err := d.aliasesTo(ctx, strings.ToLower(address))
		if err != nil {
			return err
		}
		if len(pointing) > 0 {
			return errPointedTo("remove "+address, pointing)
		}
		return remove(ctx, address)
	}
}

// RemoveWithAliases changes the aliases and calls remove, which removes or erases their account in one write.
// If that is refused, it restores the aliases.
func (d *Directory) RemoveWithAliases(ctx context.Context, address string, fates []AliasFate, remove func(context.Context) error) error {
	undo := func(changed []AliasFate, cause error) error {
		if err := d.restoreAliases(context.WithoutCancel(ctx), changed); err != nil {
			return fmt.Errorf("%w; and its aliases were not restored: %v", cause, err)
		}
		return cause
	}

	for i, fate := range slices.Backward(fates) {
		if err := storeAlias(ctx, d.Store, fate.Address, fate.After); err != nil {
			return undo(fates[i+1:], err)
		}
	}
	if err := accountpart.UnlessLastAdministrator(ctx, d.Replica, address, remove); err != nil {
		return undo(fates, err)
	}
	return nil
}

// restoreAliases gives aliases their former targets, unless somebody has changed them since.
func (d *Directory) restoreAliases(ctx context.Context, fates []AliasFate) (failures error) {
	for _, fate := range fates {
		now, err := d.targetsOf(ctx, fate.Address)
		switch {
		case err != nil:
		case !slices.Equal(now, fate.After):
			err = fmt.Errorf("the alias %s has been changed since", fate.Address)
		case len(now) == 0:
			_, err = d.Store.CreateAlias(ctx, fate.Address, fate.Before)
		default:
			_, err = d.Store.SetAlias(ctx, fate.Address, fate.Before)
		}
		failures = errors.Join(failures, err)
	}
	return failures
}
