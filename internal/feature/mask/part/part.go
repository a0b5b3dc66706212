// Package part declares masked addresses: random aliases that users make for themselves. The directory
// stores them.
package part

import (
	"context"

	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/node/replica"
	"trivet/storage"
	"trivet/storage/directory"
)

// The inputs of the operations.
type (
	Ref struct {
		Address string `json:"address"`
	}
	Request struct {
		Address string `json:"address"`
		Note    string `json:"note" help:"what the address is for"`
	}
	Change struct {
		Address string  `json:"address"`
		Note    *string `json:"note" help:"what the address is for"`
		Off     *bool   `json:"off" help:"refuse its mail; =false takes it again"`
	}
)

// The operations.
var (
	Add    = control.Spec[Request, directory.Mask]{Name: "mask.add", Args: "ACCOUNT", Summary: "Make a random address for an account"}
	List   = control.Spec[Ref, []directory.Mask]{Name: "mask.list", Args: "[ACCOUNT]", Summary: "List masked addresses, and when each last got mail"}
	Show   = control.Spec[Ref, directory.Mask]{Name: "mask.show", Args: "ADDRESS", Summary: "Show a masked address and its owner"}
	Set    = control.Spec[Change, directory.Mask]{Name: "mask.set", Args: "ADDRESS", Summary: "Switch a masked address off or on, or change its note"}
	Remove = control.Spec[Ref, control.Removed]{Name: "mask.remove", Args: "ADDRESS", Summary: "Remove a masked address for good"}
)

type masks struct{ *replica.Replica }

// Feature declares masked addresses.
func Feature(r *replica.Replica) feature.Part {
	m := masks{r}
	return feature.Part{
		Name:       "masked addresses",
		Operations: control.Merge(Add.Bind(m.add), List.Bind(m.list), Show.Bind(m.show), Set.Bind(m.set), Remove.Bind(m.remove)),
		Reads:      []string{List.Name, Show.Name},
		Changes:    []string{Add.Name, Set.Name, Remove.Name},
		Pages:      m.mount,
		Data:       accountData,
		None:       feature.Findings | feature.Jobs,
	}
}

func (m masks) limit() int { return int(m.Effective().MaskedAddresses) }

func (m masks) add(ctx context.Context, in Request) (directory.Mask, error) {
	if m.limit() == 0 {
		return directory.Mask{}, control.Invalid("make a masked address", "they are off; see 'trivet policy set masked-addresses 100'")
	}

	account, err := m.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return directory.Mask{}, err
	}
	return m.Store.Masks.Add(ctx, account, in.Note, m.limit())
}

func (m masks) list(ctx context.Context, in Ref) (_ []directory.Mask, err error) {
	var account storage.Account
	if in.Address != "" {
		if account, err = m.Store.AccountByAddress(ctx, in.Address); err != nil {
			return nil, err
		}
	}

	all, err := m.Store.Masks.List(ctx, account.ID)
	return append([]directory.Mask{}, all...), err
}

func (m masks) show(ctx context.Context, in Ref) (directory.Mask, error) {
	address, err := m.Store.People.CurrentName(ctx, in.Address)
	if err != nil {
		return directory.Mask{}, err
	}
	return m.Store.Masks.Get(ctx, address)
}

func (m masks) set(ctx context.Context, in Change) (directory.Mask, error) {
	mask, err := m.show(ctx, Ref{in.Address})
	if err == nil {
		err = m.Store.Masks.Set(ctx, mask.Address, in.Note, in.Off)
	}
	if err != nil {
		return mask, err
	}
	return m.Store.Masks.Get(ctx, mask.Address)
}

func (m masks) remove(ctx context.Context, in Ref) (control.Removed, error) {
	mask, err := m.show(ctx, in)
	if err != nil {
		return control.Removed{}, err
	}
	return control.Removed{Removed: mask.Address}, m.Store.RemoveAlias(ctx, mask.Address)
}

// The view of an account shows the masked addresses among its aliases.
var accountData = feature.Declare(feature.Data{
	Kind:      "masked-address",
	Tables:    "mask",
	List:      listItems,
	Lock:      feature.Harmless,
	Removal:   feature.Undoable,
	Departure: feature.Stays,
	Restore:   restore,
})

func listItems(ctx context.Context, s *storage.Store, a storage.Account) (items []feature.Item, _ error) {
	all, err := s.Masks.List(ctx, a.ID)
	for _, m := range all {
		items = append(items, feature.Item{Name: m.Address, Suspended: m.Off, Value: m.Note})
	}
	return items, err
}

var restore = feature.Add("restored, and switched off", func(ctx context.Context, m feature.Missing, note string) error {
	if m.Foreign {
		return feature.Omission("it is never given to somebody else")
	}

	address, err := m.Store.People.CurrentName(ctx, m.Name)
	if err == nil {
		err = m.Store.Masks.Restore(ctx, m.Account.ID, address, note)
	}
	if err != nil && (storage.KindOf(err) == storage.KindExists || storage.KindOf(err) == storage.KindNotFound) {
		return feature.Omission("it still exists, or its domain is not hosted here")
	}
	return err
})
