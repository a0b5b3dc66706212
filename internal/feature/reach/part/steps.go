package part

import (
	"context"
	"slices"
	"strings"

	"trivet/internal/feature"
	"trivet/internal/feature/reach"
	"trivet/internal/mail/route"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// description puts a route into the steps and the lists of a preview.
type description struct {
	store    *storage.Store
	question Question
	decided  submit.Preview
	shares   reach.Shares
	out      *route.Preview

	visible storage.Recipient // the destinations that the asker may see
}

func (d *description) add(s route.PreviewStep) { d.out.Steps = append(d.out.Steps, s) }

func (d *description) addAll(ctx context.Context) error {
	hidden := func(s route.Step) bool { return !d.question.sees(s.Address) }
	for _, s := range d.decided.Target.Route.Until(hidden) {
		if hidden(s) {
			d.add(route.PreviewStep{Address: s.Address, Kind: "hidden"})
			d.visible.Remote = append(d.visible.Remote, s.Address)
		} else if err := d.addStep(ctx, s); err != nil {
			return err
		}
	}
	d.addMissing()

	if d.out.Refusal == "" {
		var accounts []storage.Account
		accounts, d.out.Remote = d.visible.Destinations()
		for _, a := range accounts {
			d.out.Mailboxes = append(d.out.Mailboxes, a.Address)
		}
		slices.Sort(d.out.Mailboxes)
		d.out.Readers = d.shares.Readers(d.visible)
	}
	return nil
}

func (d *description) addStep(ctx context.Context, s route.Step) error {
	if s.Leaves && s.Address == d.decided.Target.Shared || s.Leaves && len(s.Remote) == 0 {
		d.add(route.PreviewStep{Address: s.Address, Kind: "shared", Depends: true})
		d.visible.Remote = append(d.visible.Remote, s.Address)
	}

	kind := string(s.Kind)
	if s.Kind == route.Account {
		kind = "forward"
	}
	if targets := slices.Concat(s.Next, s.Remote, s.Closed); len(targets) > 0 {
		d.add(route.PreviewStep{Address: s.Address, Kind: kind, To: targets})
		d.visible.Remote = append(d.visible.Remote, s.Remote...)
	}

	if len(s.Skipped) > 0 {
		d.add(route.PreviewStep{Address: s.Address, Kind: "suspended", To: s.Skipped})
	}

	d.addGroupRules(s)
	if err := d.addJunk(ctx, s); err != nil || !s.Keeps {
		return err
	}
	return d.addMailbox(ctx, s)
}

// addGroupRules adds the groups behind a step that refuse the sender, and marks a group that may refuse one.
func (d *description) addGroupRules(s route.Step) {
	for _, group := range s.Closed {
		d.add(route.PreviewStep{Address: group, Kind: "refused", Detail: d.decided.Closed[group]})
	}

	for _, g := range d.decided.Target.Groups {
		if g.Address == s.Address && g.Senders != storage.SendersAnyone && d.question.From == "" {
			d.add(route.PreviewStep{Address: g.Address, Kind: "senders", Detail: g.Senders.String(), Depends: true})
			d.out.Depends = true
		}
	}
}

// addJunk names who looks after what a step cannot or must not send to other servers.
func (d *description) addJunk(ctx context.Context, s route.Step) error {
	if len(s.Remote) == 0 {
		return nil
	}

	keepers, err := d.store.Keepers(ctx, s.Forwarder())
	if len(keepers) > 0 && d.question.sees(keepers[0].Address) {
		d.add(route.PreviewStep{Address: s.Address, Kind: "keeper", To: []string{keepers[0].Address}, Depends: true})
	}
	return err
}

func (d *description) addMailbox(ctx context.Context, s route.Step) error {
	a, err := d.store.Account(ctx, s.Account)
	if err != nil {
		return err
	}
	d.visible.Accounts = append(d.visible.Accounts, a)

	if readers := d.shares.Readers(storage.Recipient{Accounts: []storage.Account{a}}); len(readers) > 0 {
		d.add(route.PreviewStep{Address: a.Address, Kind: "mailbox", To: readers})
	} else {
		d.add(route.PreviewStep{Address: a.Address, Kind: "unread"})
	}
	if a.Over(0) {
		d.add(route.PreviewStep{Address: a.Address, Kind: "full"})
	}
	return d.addFilters(ctx, a)
}

// addFilters adds the rules, scripts and the like that the view of an account shows to administrators.
func (d *description) addFilters(ctx context.Context, a storage.Account) error {
	for _, view := range feature.Views(feature.Delivery) {
		if view.Kind == "forward" || view.Kind == "scheduled-query" { // the route has the one, and no mail starts the other
			continue
		}

		items, err := view.List(ctx, d.store, a)
		if err != nil {
			return err
		}
		for _, item := range items {
			if !item.Suspended {
				detail := strings.TrimSpace(view.Kind + " " + item.Name + " " + item.Detail)
				d.add(route.PreviewStep{Address: a.Address, Kind: "filter", Detail: detail, Depends: true})
				d.out.Depends = true
			}
		}
	}
	return nil
}

func (d *description) addMissing() {
	missing := slices.Clone(d.decided.Target.Missing)
	for _, g := range d.decided.Target.Groups {
		missing = append(missing, g.Missing...)
	}

	slices.Sort(missing)
	for _, address := range slices.Compact(missing) {
		if d.question.sees(address) {
			d.add(route.PreviewStep{Address: address, Kind: "missing"})
		}
	}
}
