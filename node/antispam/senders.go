package antispam

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"trivet/internal/base/work"
	"trivet/node/clock"
	"trivet/node/cluster"
	"trivet/smtp"
	"trivet/spam"
	senders "trivet/spam/sender"
	"trivet/spam/sign"
	"trivet/storage"
)

const (
	// SendersSetting names the replicated setting that holds the settings of package sender.
	SendersSetting = "spam.senders"

	// rememberSendersEvery is how often a node writes its buffered sender records.
	rememberSendersEvery = time.Second
	// pruneSendersEvery is how often the leader prunes expired records and sends due digests.
	pruneSendersEvery = time.Minute
)

// Senders connects the checks of package sender to the replicated state.
type Senders struct {
	*storage.Store // for package sender; SpamChoiceOf is overridden by a cached version
	service        *Service
	ledger         *senders.Ledger
	guard          *senders.Guard
	acquaintance   *senders.Acquaintance
	known          atomic.Pointer[spamKnown]
}

// spamKnown caches the settings that every message needs, until they change.
type spamKnown struct {
	generation uint64
	settings   senders.Settings
	lists      *sign.Lists
	domains    []string                     // hosted here
	choices    map[int64]storage.SpamChoice // only accounts with non-default options
}

func newSpamSenders(n *Service) *Senders {
	s := &Senders{Store: n.Store, service: n, ledger: &senders.Ledger{}}
	host := senders.Host{Settings: s.Settings, Names: s.names, Domains: s.domains, Lists: s.lists}
	s.guard = &senders.Guard{
		Host:     host,
		Store:    s,
		Resolver: n.Resolver,
		Ledger:   s.ledger,
		Rates:    &senders.Rates{},
		Observer: n.metrics.Spam,
	}
	s.acquaintance = &senders.Acquaintance{Host: host, Store: s, Ledger: s.ledger}
	return s
}

// equip adds the sender checks and reviewers to f. Reviewers run in the order given.
func (s *Senders) equip(f *spam.Filter) {
	f.Scanner = clamd{s}
	f.Checks = append(f.Checks, rspamd{s}, s.guard)
	f.Personal = append(f.Personal, s.acquaintance, s.guard)
	f.Reviewers = append(f.Reviewers,
		&senders.Greylist{
			Settings: s.Settings,
			Store:    s,
			Ledger:   s.ledger,
			Observer: s.service.metrics.Spam,
		},
		&senders.Challenge{
			Settings: s.Settings,
			Store:    s,
			Keeper:   s.service.Store,
			Link:     s.challengeLink,
			Mail:     s.service.Challenged,
			Monitor:  bool(s.service.Settings.Monitor),
			Observer: s.service.metrics.Spam,
		},
		s.acquaintance, s.guard, s.service.metrics.Spam)
}

// current returns the cached settings, reloading them if they may have changed.
func (s *Senders) current(ctx context.Context) (*spamKnown, error) {
	generation := s.ChoiceGeneration()
	if known := s.known.Load(); known != nil && known.generation == generation {
		return known, nil
	}
	known := &spamKnown{
		generation: generation,
		settings:   senders.DefaultSettings(),
		lists:      sign.Shipped(),
		choices:    map[int64]storage.SpamChoice{},
	}
	raw, err := s.Setting(ctx, SendersSetting)
	if err != nil && storage.KindOf(err) != storage.KindNotFound {
		return known, err
	}
	if known.settings, err = senders.ReadSettings(raw); err != nil {
		return known, err
	}
	hosted, err := s.Domains(ctx)
	if err != nil {
		return known, err
	}
	for _, d := range hosted {
		known.domains = append(known.domains, d.Name)
	}
	choices, err := s.SpamChoices(ctx)
	if err != nil {
		return known, err
	}
	for _, c := range choices {
		known.choices[c.Account] = c
	}
	if known.lists, err = s.service.readLists(ctx); err != nil {
		return known, err
	}
	s.known.Store(known)
	return known, nil
}

// Settings returns the current settings of the sender checks.
func (s *Senders) Settings(ctx context.Context) (senders.Settings, error) {
	known, err := s.current(ctx)
	return known.settings, err
}

// SpamChoiceOf returns an account's challenge and digest options from the cache.
func (s *Senders) SpamChoiceOf(ctx context.Context, account int64) (storage.SpamChoice, error) {
	known, err := s.current(ctx)
	choice := known.choices[account]
	choice.Account = account
	return choice, err
}

// domains returns the hosted domains.
func (s *Senders) domains(ctx context.Context) ([]string, error) {
	known, err := s.current(ctx)
	return slices.Clone(known.domains), err
}

// names returns the hosted domains and the host names of the nodes and the service.
func (s *Senders) names(ctx context.Context) ([]string, error) {
	names, err := s.domains(ctx)
	names = append(names, strings.ToLower(s.service.Hostname()))
	names = append(names, s.service.Names().All()...)
	if hosts := s.service.cluster.KnownHosts(); hosts != nil {
		names = append(names, cluster.HostNames(*hosts)...)
	}
	return names, err
}

// challengeLink returns the URL of the challenge page for a stored copy.
func (s *Senders) challengeLink(ctx context.Context, id int64) (string, error) {
	links, err := s.service.Links(ctx)
	if err != nil {
		return "", err
	}
	return s.service.PageURL("/challenge/" + links.Copy(id))
}

// Wrote records the recipients of an account's outgoing message as known senders.
func (s *Senders) Wrote(account int64, to []smtp.Correspondent) {
	names := make(map[string]string, len(to))
	for _, c := range to {
		names[c.Address] = c.Name
	}
	s.acquaintance.Written(account, names)
}

func (s *Senders) backgroundJobs() []work.Job {
	lead := s.service.AsLeader(pruneSendersEvery, func(ctx context.Context) {
		now := s.service.Now()
		s.prune(ctx, now)
		s.service.sendDigests(ctx, now)
	})
	flush := func(ctx context.Context) {
		clock.Every(ctx, rememberSendersEvery, s.flush)
		final, cancel := context.WithTimeout(context.WithoutCancel(ctx), rememberSendersEvery)
		defer cancel()
		s.flush(final)
	}
	return []work.Job{
		{Name: "write sender records", Effect: work.Internal, EveryNode: true, Run: work.Func(flush)},
		{Name: "prune sender records and send digests", Effect: work.External,
			Every: rememberSendersEvery, Run: work.Func(lead)},
	}
}

func (s *Senders) flush(ctx context.Context) {
	if err := s.ledger.Flush(ctx, s.service.Store); err != nil && ctx.Err() == nil {
		s.service.Log.Warn("cannot write sender records", "error", err)
	}
}

func (s *Senders) prune(ctx context.Context, now time.Time) {
	if !s.service.Store.MayExpire() {
		return
	}
	settings, err := s.Settings(ctx)
	if err == nil {
		g := settings.Greylist
		err = s.service.Store.PruneEdge(ctx, now.Add(-max(time.Duration(g.Window), attemptsKept)),
			now.Add(-time.Duration(g.Keep)))
	}
	if err != nil && ctx.Err() == nil {
		s.service.Log.Warn("cannot prune sender records", "error", err)
	}
}

// setSpamSenders applies change to the replicated sender settings, validates them and saves them.
func (s *Service) setSpamSenders(
	ctx context.Context, change func(*senders.Settings) error,
) (senders.Settings, error) {
	settings, err := s.Senders.Settings(ctx)
	if err != nil {
		return settings, err
	}
	settings.Lists = slices.Clone(settings.Lists)
	if err := change(&settings); err != nil {
		return settings, err
	}

	raw, err := settings.Encode()
	if err != nil {
		return settings, &storage.Error{
			Op:   "change the spam settings",
			Kind: storage.KindInvalid,
			Err:  err,
		}
	}
	return settings, s.Store.SetSetting(ctx, SendersSetting, raw)
}
