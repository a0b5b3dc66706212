package part

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"trivet/internal/base/opening"
	"trivet/internal/feature"
	mailpart "trivet/internal/mail/part"
	"trivet/internal/mail/route"
	"trivet/node/control"
	"trivet/storage"
)

// OffboardRequest is the input of [Offboard].
type OffboardRequest struct {
	Address    string `json:"address"`
	Successor  string `json:"successor"`
	Reply      string `json:"reply" help:"answer senders with this text"`
	NoForward  bool   `json:"no_forward" help:"keep new mail in the account"`
	NoAccess   bool   `json:"no_access" help:"do not let the successor read the account's mail, nor further calendars and address books"`
	KeepClosed *bool  `json:"keep_closed,omitempty" default:"true" help:"do not open the folders that the leaver has withheld from the successor; =false opens"`
}

// Offboarded is the result of [Offboard].
type Offboarded struct {
	View
	opening.Result
	Held      int `json:"held"`      // recipients of the leaver's mail in the queue
	Scheduled int `json:"scheduled"` // messages, which are not sent
	// Effects says what has become of all that others depend on.
	Effects []feature.Dependent `json:"effects"`
}

// offboard deletes no mail. Each step can be repeated, and after the lock-out one that fails does not stop
// the others.
func (p Accounts) offboard(ctx context.Context, in OffboardRequest) (out Offboarded, err error) {
	var before View
	var d feature.Departure
	ctx, log := opening.Collect(opening.KeepClosed(ctx, in.KeepClosed))
	out.View, err = p.change(ctx, in.Address, func(v View) (err error) {
		before = v
		d, err = p.newDeparture(ctx, v.Account, in)
		if err != nil {
			return err
		}

		out.Held, out.Scheduled, err = p.Lock(ctx, v.Address)
		if err != nil {
			return err
		}

		err = errors.Join(p.handOver(ctx, d, v.Entries), p.passMailOn(ctx, d, in), p.passCalendarsOn(ctx, d))
		if err != nil {
			return fmt.Errorf("%s is locked, but the rest is incomplete; correct this and repeat: %w", v.Address, err)
		}
		return nil
	})

	out.Effects, out.Result = effectsOf(before, out.View, in), log.Result()
	if err != nil {
		return out, err
	}

	frozen, frozenErr := p.frozenMeetings(ctx, d.Successor)
	idle, idleErr := p.idleAddresses(ctx, d, before)
	forms, formsErr := p.Forms(ctx, d.Account.ID)
	out.Effects = slices.Concat(out.Effects, frozen, ownAddresses(out.View), idle, forms)
	return out, cmp.Or(frozenErr, idleErr, formsErr)
}

func (p Accounts) frozenMeetings(ctx context.Context, successor storage.Account) (all []feature.Dependent, _ error) {
	groups, err := p.Calendars.For(successor).ClosedGroups(ctx)
	for _, group := range groups {
		all = append(all, feature.Dependent{Kind: "frozen-meetings", Name: group, Fate: feature.Passes, Scope: group})
	}
	return all, err
}

// effectsOf corrects the declared fates by the view after a departure.
func effectsOf(before, after View, in OffboardRequest) (all []feature.Dependent) {
	for _, d := range before.Shared {
		same := func(other feature.Dependent) bool {
			return other.Kind == d.Kind && other.Name == d.Name && other.Title == d.Title
		}
		switch remains := slices.ContainsFunc(after.Shared, same); {
		case d.Fate == feature.Stays && !remains:
			d.Fate = feature.Ends
		case remains && in.NoForward && slices.Contains(after.Fed, d):
			d.Fate = feature.Stays
		case in.NoAccess && (d.Kind == "collection-share" || d.Kind == "meeting") && slices.Contains(after.Shared, d):
			d.Fate = feature.Stays
		}
		all = append(all, d.Named())
	}
	return all
}

// newDeparture checks a request before anything is changed.
func (p Accounts) newDeparture(ctx context.Context, a storage.Account, in OffboardRequest) (feature.Departure, error) {
	op := "offboard " + a.Address
	successor, err := p.Store.AccountByAddress(ctx, in.Successor)
	d := feature.Departure{Store: p.Store, Account: a, Successor: successor, NoAccess: in.NoAccess}
	switch {
	case err != nil:
		return d, err
	case a.Service:
		return d, control.Invalid(op, "a program's account has no mail")
	case successor.ID == a.ID || successor.Disabled || successor.Service:
		return d, control.Invalid(op, "the successor must be another person who can log in")
	}

	forwards, err := p.Store.Forwards(ctx)
	endsWithLeaver := func(f storage.Forward) bool {
		return f.Address == successor.Address && slices.Equal(f.Targets, []string{a.Address})
	}
	if err == nil && !slices.ContainsFunc(forwards, endsWithLeaver) {
		err = p.checkLoop(ctx, storage.Forward{Address: a.Address, Targets: []string{successor.Address}, Keep: in.NoForward})
	}
	return d, cmp.Or(KeepAdministrator(ctx, p.Store, a), err)
}

// successorLevel is the successor's access to the leaver's mail.
const successorLevel = "edit"

func (p Accounts) passCalendarsOn(ctx context.Context, d feature.Departure) error {
	leaver := p.Calendars.OnBehalfOf(d.Account)
	if d.NoAccess {
		return leaver.LeaveKnown(ctx, d.Successor)
	}
	return leaver.Leave(ctx, d.Successor)
}

func (p Accounts) handOver(ctx context.Context, d feature.Departure, entries []Entry) (err error) {
	for _, e := range entries {
		if e.view.Leave != nil {
			leave := func(ctx context.Context) error { return e.view.Leave(ctx, d, e.item) }
			err = errors.Join(err, p.Dispatcher.Edit(ctx, leave))
		}
	}
	return err
}

func (p Accounts) passMailOn(ctx context.Context, d feature.Departure, in OffboardRequest) (err error) {
	if !in.NoForward {
		err = mailpart.SetForward(ctx, p.Store, storage.Forward{Address: d.Account.Address, Targets: []string{d.Successor.Address}})
	}
	if !in.NoAccess {
		err = errors.Join(err, p.share(ctx, d.Account, d.Successor.Address, successorLevel))
	}
	if in.Reply != "" {
		err = errors.Join(err, p.Store.SetVacation(ctx, storage.Vacation{Address: d.Account.Address, Text: in.Reply}))
	}
	return err
}

// checkLoop refuses a forward that keeps no copy, and whose targets only lead back to the account.
func (p Accounts) checkLoop(ctx context.Context, f storage.Forward) error {
	if f.Keep || len(f.Targets) == 0 {
		return nil
	}

	for _, target := range f.Targets {
		to, err := p.Store.Resolve(ctx, target)
		back := slices.IndexFunc(to.Route, func(s route.Step) bool { return s.Address == f.Address })
		if err != nil || back < 0 {
			return err
		}

		without := slices.Delete(slices.Clone(to.Route), back, back+1)
		if accounts, leaves := without.From(to.Route[0].Address).Ends(); len(accounts) > 0 || leaves {
			return nil
		}
	}
	return control.Invalid("forward "+f.Address, "the mail would only come back; choose another address")
}
