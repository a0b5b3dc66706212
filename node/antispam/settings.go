package antispam

import (
	"context"
	"net/netip"
	"slices"

	"trivet/internal/base/partial"
	"trivet/internal/mail/mailtrace"
	"trivet/node/control"
	"trivet/paging"
	senders "trivet/spam/sender"
	"trivet/storage"
)

// SettingsChange changes the settings of the sender checks. Nil fields are left unchanged.
type SettingsChange struct {
	Greylist      *bool             `json:"greylist,omitempty"`
	Delay         *senders.Duration `json:"delay,omitempty"`
	Window        *senders.Duration `json:"window,omitempty"`
	Keep          *senders.Duration `json:"keep,omitempty"`
	Good          *[]netip.Prefix   `json:"good,omitempty"`
	Local         *[]netip.Prefix   `json:"local,omitempty"`
	Rate          *int              `json:"rate,omitempty"`
	Clamd         *string           `json:"clamd,omitempty"`
	Rspamd        *string           `json:"rspamd,omitempty"`
	ChallengeFrom *float64          `json:"challenge_from,omitempty"`
	ChallengeKeep *senders.Duration `json:"challenge_keep,omitempty"`
	HoldJunk      *bool             `json:"hold_junk,omitempty"`
	RequireScan   *bool             `json:"require_scan,omitempty"`
	AddList       *senders.List     `json:"add_list,omitempty"`
	RemoveList    string            `json:"remove_list,omitempty"`
}

func (in SettingsChange) apply(s *senders.Settings) error {
	if in.Greylist != nil {
		s.Greylist.Off = !*in.Greylist
	}
	control.Assign(&s.Greylist.Delay, in.Delay)
	control.Assign(&s.Greylist.Window, in.Window)
	control.Assign(&s.Greylist.Keep, in.Keep)
	control.Assign(&s.Greylist.Good, in.Good)
	control.Assign(&s.Local, in.Local)
	control.Assign(&s.Rate, in.Rate)
	control.Assign(&s.Clamd, in.Clamd)
	control.Assign(&s.Rspamd, in.Rspamd)
	control.Assign(&s.Challenge.From, in.ChallengeFrom)
	control.Assign(&s.Challenge.Keep, in.ChallengeKeep)
	control.Assign(&s.HoldJunk, in.HoldJunk)
	control.Assign(&s.RequireScan, in.RequireScan)
	named := func(zone string) func(senders.List) bool {
		return func(l senders.List) bool { return l.Zone == zone }
	}
	if in.AddList != nil {
		s.Lists = append(slices.DeleteFunc(s.Lists, named(in.AddList.Zone)), *in.AddList)
	}
	if in.RemoveList != "" {
		before := len(s.Lists)
		if s.Lists = slices.DeleteFunc(s.Lists, named(in.RemoveList)); len(s.Lists) == before {
			return &storage.Error{
				Op:   "remove the list " + in.RemoveList,
				Kind: storage.KindNotFound,
				Hint: "see 'trivet spam dnsbl list'",
			}
		}
	}
	return nil
}

// ListChecked is the result of testing a DNS blocklist.
type ListChecked struct {
	Zone    string `json:"zone"`
	OK      bool   `json:"ok"`
	Problem string `json:"problem,omitempty"`
}

// checkList queries the standard test entries of a DNS blocklist.
func (s *Service) checkList(ctx context.Context, in control.Named) (ListChecked, error) {
	settings, err := s.Senders.Settings(ctx)
	if err != nil {
		return ListChecked{}, err
	}
	l := senders.List{Zone: in.Name, Kind: senders.ListAddresses}
	for _, known := range settings.Lists {
		if known.Zone == in.Name {
			l = known
		}
	}
	problem := senders.ListTest(ctx, s.Resolver, l)
	return ListChecked{in.Name, problem == "", problem}, nil
}

// spamSenderOperations returns the control operations for the sender checks.
func (s *Service) spamSenderOperations() map[string]control.Operation {
	return map[string]control.Operation{
		"spam.settings": control.Op(func(
			ctx context.Context, in SettingsChange,
		) (senders.Settings, error) {
			if in == (SettingsChange{}) { // no change
				return s.Senders.Settings(ctx)
			}
			return s.setSpamSenders(ctx, func(now *senders.Settings) error {
				keepOmitted(ctx, in.AddList, now.Lists)
				return in.apply(now)
			})
		}),
		"spam.settings.show": control.Op(func(
			ctx context.Context, _ control.Nothing,
		) (senders.Settings, error) {
			return s.Senders.Settings(ctx)
		}),
		"spam.signs":        control.Op(s.signEntries),
		"spam.signs.change": control.Op(s.changeSigns),
		"spam.dnsbl.check":  control.Op(s.checkList),
		"spam.greylist": control.Op(func(
			ctx context.Context, in ListRequest,
		) ([]storage.GreylistEntry, error) {
			return s.Store.Greylist(ctx, paging.From(ctx).Depth(in.Limit))
		}),
		"spam.reputation": control.Op(func(
			ctx context.Context, in ListRequest,
		) ([]storage.Reputation, error) {
			return s.Store.ListReputations(ctx, in.Name, paging.From(ctx).Depth(in.Limit))
		}),
		"spam.reputation.forget": control.Op(func(
			ctx context.Context, in control.Named,
		) (control.Removed, error) {
			return control.Removed{Removed: in.Name}, s.Store.ForgetSender(ctx, in.Name)
		}),
		"spam.choice": control.Op(s.setSpamChoice),
		"spam.choices": control.Op(func(
			ctx context.Context, _ control.Nothing,
		) ([]storage.SpamChoice, error) {
			return s.Store.SpamChoices(ctx)
		}),
		"spam.digest":    control.Op(s.digestNow),
		"spam.kept":      control.Op(s.listKept),
		"spam.kept.show": control.Op(s.showKept),
		"spam.release": control.Op(func(ctx context.Context, in KeptID) (KeptID, error) {
			return in, s.Challenged.Answer(ctx, in.ID, mailtrace.ByAdministrator)
		}),
		"spam.drop": control.Op(func(ctx context.Context, in KeptID) (KeptID, error) {
			return in, s.Store.DropCopy(ctx, in.ID)
		}),
	}
}

// keepOmitted gives a block list, which may be nil, the stored values that its request omits.
func keepOmitted(ctx context.Context, l *senders.List, stored []senders.List) {
	for _, before := range stored {
		if l != nil && before.Zone == l.Zone {
			partial.Keep(ctx, "domains", &l.Kind, before.Kind)
			partial.Keep(ctx, "points", &l.Points, before.Points)
			partial.Keep(ctx, "code", &l.Codes, before.Codes)
			partial.Keep(ctx, "label", &l.Label, before.Label)
		}
	}
}
