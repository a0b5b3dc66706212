package manage

import (
	"cmp"
	"context"
	"slices"
	"strings"

	accountpart "trivet/internal/feature/account/part"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/directory"
)

func (d *Directory) groupOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"group.add": control.Op(d.changingGroup(d.Store.CreateGroup)),
		"group.set": patching(d.currentGroup, d.changingGroup(d.Store.SetGroup)),
		"group.list": control.Op(func(
			ctx context.Context, _ control.Nothing,
		) ([]storage.Group, error) {
			return d.Store.Groups(ctx)
		}),
		"group.show": control.Op(func(
			ctx context.Context, in control.Named,
		) (storage.Group, error) {
			return d.Store.Group(ctx, in.Name)
		}),
		"group.remove": control.Op(d.removeGroup),
	}
}

// groupChange is the request and the result of the operations that change a group.
type groupChange struct {
	storage.Group
	Join     []string `json:"join,omitempty"`   // members to add
	Leave    []string `json:"leave,omitempty"`  // people to take out, by any of their addresses
	Strict   bool     `json:"strict,omitempty"` // refuse addresses that do not exist
	Warnings []string `json:"warnings,omitempty"`
}

func (d *Directory) currentGroup(ctx context.Context, address string) (groupChange, error) {
	g, err := d.Store.Group(ctx, address)
	return groupChange{Group: g}, err
}

func (d *Directory) changingGroup(
	store func(context.Context, storage.Group) error,
) func(context.Context, groupChange) (groupChange, error) {
	return func(ctx context.Context, in groupChange) (groupChange, error) {
		in.Members = slices.DeleteFunc(append(in.Members, in.Join...), func(member string) bool {
			return slices.Contains(in.Leave, member)
		})
		for _, address := range in.Leave {
			if err := d.leaveGroup(ctx, &in, address); err != nil {
				return in, err
			}
		}
		if err := d.checkGroup(ctx, &in); err != nil {
			return in, err
		}
		if err := store(ctx, in.Group); err != nil {
			return in, err
		}

		out, err := d.currentGroup(ctx, in.Address)
		out.Warnings = in.Warnings
		return out, err
	}
}

// checkGroup warns of the addresses of a group that do not exist, or refuses them.
func (d *Directory) checkGroup(ctx context.Context, in *groupChange) error {
	missing, err := accountpart.MissingIn(ctx, d.Store, in.Group)
	for _, address := range missing {
		if in.Strict {
			return directory.OrNotFound(nil, "set group "+in.Address, address)
		}
		in.Warnings = append(in.Warnings, address+" does not exist here, or leads to nobody; create it, or correct the group")
	}
	return err
}

// leaveGroup takes a person out of the members, under all addresses that are that person's alone. It fails
// if the person would stay a member through an address that reaches others too, unless the change names that as joining.
func (d *Directory) leaveGroup(ctx context.Context, in *groupChange, address string) error {
	stored, groupErr := d.Store.Group(ctx, in.Address)
	person, err := d.Store.People.Reached(ctx, address)
	if err := cmp.Or(groupErr, err); err != nil {
		return err
	}

	// A listed alias or group is meant itself, not whoever is behind it.
	listed := slices.Contains(stored.Members, address)
	in.Members = slices.DeleteFunc(in.Members, func(member string) bool { return member == address })
	switch {
	case listed && !slices.Equal(person, []string{address}):
		return nil
	case len(person) != 1:
		in.Warnings = append(in.Warnings, address+" was no member")
		return nil
	}

	var staying, through []string
	for _, member := range in.Members {
		reached, err := d.Store.People.Reached(ctx, member)
		switch {
		case err != nil:
			return err
		case slices.Equal(reached, person) && !strings.HasPrefix(member, "*@"):
			listed = true
			continue
		case slices.Contains(reached, person[0]):
			through = append(through, member)
		}
		staying = append(staying, member)
	}

	in.Members = staying
	isUnnamed := func(member string) bool { return !slices.Contains(in.Join, member) }
	switch {
	case len(through) > 0 && (!listed || slices.ContainsFunc(through, isUnnamed)):
		return errStaysMember(address, in.Address, through, listed)
	case !listed:
		in.Warnings = append(in.Warnings, address+" was no member")
	}
	return nil
}

func errStaysMember(address, group string, through []string, listed bool) error {
	others := strings.Join(through, ",")
	advice := "change that first"
	if listed {
		advice += "; to take out only the person's own entry, add --join '" + others + "'"
	}
	return control.Invalid("take "+address+" out of "+group, "%s would still get the group's mail through %s; %s", address, others, advice)
}
