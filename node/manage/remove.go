package manage

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/feature"
	"trivet/internal/storage/removal"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/directory"
)

// removing adapts the removal of an address or a domain, and reports the places that named it.
func (d *Directory) removing(
	remove func(context.Context, string) error,
) func(context.Context, control.Named) (control.Removed, error) {
	return func(ctx context.Context, in control.Named) (control.Removed, error) {
		forms, formsErr := d.workingForms(ctx)
		mentions, err := d.mentions(ctx, in.Name)
		if err = cmp.Or(err, formsErr); err == nil {
			err = remove(ctx, in.Name)
		}

		out := control.Removed{Removed: in.Name, Mentions: mentions}
		if err == nil {
			addLosses(&out, d.strandedForms(ctx, forms))
		}
		return out, err
	}
}

// accountRemoval adds what only a page sends: the ID of the [aliasPlan] that it has shown.
type accountRemoval struct {
	control.Named
	Aliases string `json:"aliases"`
}

// removeAccount removes an account, and deletes its address from the settings that name accounts.
func (d *Directory) removeAccount(ctx context.Context, in accountRemoval) (out control.Removed, err error) {
	address, err := directory.Canonical(in.Name)
	if err != nil {
		return out, err
	}
	aliases, err := d.CheckRemoval(ctx, address, in.Aliases)
	if err != nil {
		return out, err
	}
	passed, err := d.PassOn(ctx, address)
	if err != nil {
		return out, err
	}

	settings, settingsErr := d.accountSettings(ctx, address)
	settings.Aliases, settings.Passed = aliases, passed
	lost, lostErr := d.losses(ctx, address)
	endMeetings, err := d.PrepareRemoval(ctx, address)
	if err = cmp.Or(settingsErr, lostErr, err); err == nil {
		remove := func(ctx context.Context, _ string) error {
			return d.RemoveWithAliases(ctx, address, aliases, func(ctx context.Context) error { return d.Store.RemoveAccount(ctx, address) })
		}
		out, err = d.removing(remove)(ctx, in.Named)
	}
	if err != nil {
		return out, AfterPassing(passed, err)
	}
	addLosses(&out, lost)
	if len(passed) > 0 {
		mentionsOf(&out).Passed = passed
	}

	meetingsErr := endMeetings(ctx)
	err = errors.Join(d.keepSettings(ctx, removal.Account, address, settings, &out),
		d.FollowRename(ctx, storage.Renamed{From: address}))
	if err != nil {
		return out, &storage.Error{Op: "the account is removed, but a setting may still name it", Err: err,
			Kind: storage.KindOf(err), Hint: "see 'trivet imap withheld' and 'trivet alert set'"}
	}
	return out, meetingsErr
}

func addLosses(out *control.Removed, lost []string) {
	if len(lost) > 0 {
		m := mentionsOf(out)
		m.Lost = append(m.Lost, lost...)
	}
}

func mentionsOf(out *control.Removed) *control.Mentions {
	out.Mentions = cmp.Or(out.Mentions, &control.Mentions{Cleared: []string{}, Remaining: []string{}})
	return out.Mentions
}

// removeGroup also says whose meetings are cancelled for the group's members.
func (d *Directory) removeGroup(ctx context.Context, in control.Named) (out control.Removed, _ error) {
	events, err := d.Store.Collections.GroupEvents(ctx, d.Now())
	if err != nil {
		return out, err
	}

	var lost []string
	for _, e := range events {
		if strings.Contains(strings.ToLower(e.Groups)+" ", ":"+strings.ToLower(in.Name)+" ") {
			lost = append(lost, "the group's meetings in the calendar of "+e.Owner+"; invite the members by name")
		}
	}
	slices.Sort(lost)

	out, err = d.removing(d.unlessPointedTo(d.Store.RemoveGroup))(ctx, in)
	addLosses(&out, slices.Compact(lost))
	return out, err
}

// losses lists what others lose with an account. Its databases stay, and [Directory.ownerships] names them.
func (d *Directory) losses(ctx context.Context, address string) (lost []string, _ error) {
	a, err := d.Store.AccountByAddress(ctx, address)
	if err != nil {
		return nil, nil // the removal reports it
	}

	shared, err := feature.Shared(ctx, d.Store, a)
	for _, item := range shared {
		if item.Kind != "database" {
			lost = append(lost, item.Named().String())
		}
	}
	return lost, err
}

// PrepareRemoval returns a function that ends an account's meetings, once it is removed or erased.
func (d *Directory) PrepareRemoval(ctx context.Context, address string) (endMeetings func(context.Context) error, _ error) {
	a, err := d.Store.AccountByAddress(ctx, address)
	if err != nil || d.Calendars == nil { // the removal reports the error
		return func(context.Context) error { return nil }, nil
	}

	finish, err := d.Calendars.OnBehalfOf(a).PrepareRemoval(ctx)
	return func(ctx context.Context) error {
		if err := finish(ctx); err != nil {
			return &storage.Error{Op: "the account is gone, but some of its meetings stand", Kind: storage.KindOf(err), Err: err,
				Hint: "let the guests and rooms delete them"}
		}
		return nil
	}, err
}

// mentions returns the places that name an address or a domain; nil: there are none.
func (d *Directory) mentions(ctx context.Context, name string) (*control.Mentions, error) {
	found, err := d.Store.People.Mentions(ctx, name)
	if err != nil {
		return nil, err
	}
	var out control.Mentions
	if out.Remaining, err = d.deployedMentions(ctx, name); err != nil {
		return nil, err
	}
	if out.Cleared, err = d.ownerships(ctx, name); err != nil {
		return nil, err
	}
	for _, m := range found {
		list, place := &out.Remaining, m.Place
		if m.Cleared {
			list = &out.Cleared
		}
		if !strings.EqualFold(m.Name, name) {
			place += ", as " + m.Name
		}
		*list = append(*list, place)
	}
	if len(out.Cleared)+len(out.Remaining) == 0 {
		return nil, nil
	}
	slices.Sort(out.Cleared)
	slices.Sort(out.Remaining)
	out.Cleared, out.Remaining = slices.Compact(out.Cleared), slices.Compact(out.Remaining)
	return &out, nil
}

// ownerships lists the databases that lose their owner when an address is removed.
func (d *Directory) ownerships(ctx context.Context, address string) ([]string, error) {
	databases, err := d.Store.Databases(ctx, false)
	places := []string{}
	for _, db := range databases {
		if strings.EqualFold(db.Owner, address) {
			places = append(places, "owner of the database "+db.Name)
		}
	}
	return places, err
}

// deployedMentions lists the live deployments whose site.toml mentions name. Deployments are
// immutable, so their authors must deploy again.
func (d *Directory) deployedMentions(ctx context.Context, name string) ([]string, error) {
	catalogue, err := d.Store.Sites.Catalogue(ctx)
	if err != nil {
		return nil, err
	}
	places := []string{}
	for _, site := range catalogue.Sites {
		for _, env := range site.Environments {
			config, err := d.liveConfig(ctx, site, env)
			if err != nil {
				return nil, err
			}
			if quotesName(bytes.ToLower(config), strings.ToLower(name)) {
				places = append(places,
					fmt.Sprintf("site.toml of the site %s (%s)", site.Name, env.Name))
			}
		}
	}
	return places, nil
}

// liveConfig returns the site.toml that an environment serves, if there is one.
func (d *Directory) liveConfig(
	ctx context.Context, site *storage.Site, env *storage.SiteEnvironment,
) ([]byte, error) {
	for _, deployment := range site.Deployments {
		if len(env.Releases) == 0 || deployment.Number != env.Releases[0].Deployment {
			continue
		}
		files, err := d.Store.Sites.Files(ctx, deployment.ID)
		if file, found := files["site.toml"]; found && err == nil {
			return d.Store.Sites.Read(ctx, file, 0, file.Size)
		}
		return nil, err
	}
	return nil, nil
}

// quotesName reports whether a string in a TOML document is a name, a group or domain of that name,
// or an address in that domain.
func quotesName(toml []byte, name string) bool {
	isQuote := func(r rune) bool { return r == '"' || r == '\'' }
	for field := range strings.FieldsFuncSeq(string(toml), isQuote) {
		if strings.HasSuffix(field, "@"+name) || field == "domain:"+name ||
			strings.Contains(name, "@") && strings.TrimPrefix(field, "group:") == name {
			return true
		}
	}
	return false
}
