package manage

import (
	"context"

	"trivet/node/control"
	"trivet/storage"
)

// The operations that provision accounts, aliases and domains.
var (
	ListAccounts = control.Spec[Within, []storage.Account]{Name: "account.list",
		Summary: "List the accounts"}
	ShowAccount = control.Spec[control.Named, storage.Account]{Name: "account.show",
		Args: "ADDRESS", Summary: "Show an account"}
	SetAccount = control.Spec[AccountRequest, Provisioned]{Name: "account.set",
		Args: "ADDRESS", Summary: "Change the given fields of an account"}
	ImportAccounts = control.Spec[ImportRequest, Provisioned]{Name: "account.import",
		Args: "FILE", Summary: "Create, change and disable accounts from CSV",
		Long: true}
	RenameAccount = control.Spec[Rename, Rename]{Name: "account.rename",
		Args: "ADDRESS NEW-ADDRESS", Summary: "Rename an account; the old address becomes an alias"}
	RemoveAccount = control.Spec[control.Named, control.Removed]{Name: "account.remove",
		Args: "ADDRESS", Summary: "Remove an account with all its mail; it can be restored for a week"}

	ListAliases = control.Spec[Within, []storage.Alias]{Name: "alias.list",
		Summary: "List the aliases"}
	AddAlias = control.Spec[AliasChange, storage.Alias]{Name: "alias.add",
		Args: "ADDRESS TARGET...", Summary: "Create an alias for local or remote addresses"}
	SetAlias = control.Spec[AliasChange, storage.Alias]{Name: "alias.set",
		Args: "ADDRESS TARGET...", Summary: "Replace the targets of an alias"}
	RemoveAlias = control.Spec[control.Named, control.Removed]{Name: "alias.remove",
		Args: "ADDRESS", Summary: "Remove an alias"}

	ListDomains = control.Spec[Within, []storage.Domain]{Name: "domain.list",
		Summary: "List the hosted domains"}
	AddDomain = control.Spec[control.Named, storage.Domain]{Name: "domain.add", Args: "DOMAIN",
		Summary: "Host a domain; its postmaster@ and abuse@ go to the first administrator"}
	RenameDomain = control.Spec[Rename, Rename]{Name: "domain.rename", Args: "DOMAIN NEW-DOMAIN",
		Summary: "Rename a domain and its addresses; the old name becomes an alias domain"}
	RemoveDomain = control.Spec[control.Named, control.Removed]{Name: "domain.remove",
		Args:    "DOMAIN",
		Summary: "Stop hosting a domain without accounts; what 'add' created is removed too"}
)

func (d *Directory) provisioningOperations() map[string]control.Operation {
	return control.Merge(
		d.listOperations(),
		map[string]control.Operation{
			ShowAccount.Name:    control.Op(d.showAccount),
			SetAccount.Name:     control.Op(d.setAccount),
			ImportAccounts.Name: control.Op(d.importAccounts),
			RemoveAccount.Name:  control.Op(d.removeAccount),

			"alias.dependent.list": control.Op(d.planAliases),
		},
		RenameAccount.Bind(d.renameAccount),
		AddAlias.Bind(d.addAlias),
		SetAlias.Bind(func(ctx context.Context, in AliasChange) (storage.Alias, error) {
			return d.Store.SetAlias(ctx, in.Address, in.Targets)
		}),
		ImportAliases.Bind(d.importAliases),
		RemoveAlias.Bind(d.removing(d.unlessPointedTo(d.Store.RemoveAlias))),
		AddDomain.Bind(d.addDomain),
		RenameDomain.Bind(d.renameDomain),
		RemoveDomain.Bind(d.removeDomain),
	)
}
