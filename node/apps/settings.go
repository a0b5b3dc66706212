package apps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"trivet/app"
	"trivet/internal/app/workers"
	"trivet/internal/base/lazyregexp"
	"trivet/node/control"
	"trivet/node/sites"
	"trivet/storage"
)

const (
	// MaxValue is the size limit in bytes of a variable or secret.
	MaxValue = 16 << 10
	// minSecret is the minimum length of a secret. Redacting shorter ones would garble the log.
	minSecret = 4
	maxList   = 20
)

var (
	variableName = lazyregexp.New(`^[A-Za-z_]\w{0,63}$`)
	bindings     = []string{"DB", "MAIL", "FILES", "CACHE", "user"}
)

// Target names a site and environment. An empty environment means production.
type Target struct {
	Name        string `json:"name"`
	Environment string `json:"environment"`
}

// Change is a change of settings. Schedules, Senders and Inboxes each replace the current list,
// unless nil.
type Change struct {
	Target
	Variables map[string]string `json:"variables"`
	Secrets   map[string]string `json:"secrets"`
	Unset     []string          `json:"unset"`
	Limits    map[string]string `json:"limits"`
	Schedules []string          `json:"schedules"`
	Senders   []string          `json:"senders"`
	Inboxes   []string          `json:"inboxes"`
}

// Settings is the configuration of an environment's application.
type Settings struct {
	Variables map[string]string    `json:"variables"`
	Secrets   []string             `json:"secrets"` // names of the secrets, without values
	Limits    map[app.Limit]string `json:"limits"`
	Schedules []string             `json:"schedules"`
	Senders   []string             `json:"senders"`
	Inboxes   []string             `json:"inboxes"`
	// Deployed holds what the current deployment's wrangler configuration adds.
	Deployed workers.Environment `json:"deployed,omitzero"`
}

func (s *Service) authorize(
	ctx context.Context, t *Target, need storage.SiteRole,
) (*storage.Site, error) {
	site, err := s.sites.Authorize(ctx, t.Name, need)
	return site, cmp.Or(err, sites.CheckEnvironment(&t.Environment))
}

func (s *Service) show(ctx context.Context, in Target) (*Settings, error) {
	site, err := s.authorize(ctx, &in, storage.SiteOwner)
	if err != nil {
		return nil, err
	}
	e := s.environment(site, in.Environment)
	stored, err := s.store.Apps.Settings(ctx, e.key)
	if err != nil {
		return nil, err
	}
	manifest, err := e.manifest(ctx, site)
	if err != nil {
		return nil, err
	}
	limits, err := e.limits(manifest, stored)
	return &Settings{
		Deployed:  notReplaced(manifest.For(e.key.Name), stored),
		Variables: stored.Variables,
		Secrets:   slices.Sorted(maps.Keys(stored.Secrets)),
		Limits:    limits.All(),
		Schedules: schedulesOf(stored, false),
		Senders:   slices.Sorted(maps.Keys(stored.Senders)),
		Inboxes:   slices.Sorted(maps.Keys(stored.Inboxes)),
	}, err
}

func (s *Service) set(ctx context.Context, in Change) (*Settings, error) {
	site, err := s.authorize(ctx, &in.Target, storage.SiteOwner)
	if err != nil {
		return nil, err
	}
	c := storage.AppChange{Of: s.environment(site, in.Environment).key,
		Variables: in.Variables, Secrets: in.Secrets, Unset: in.Unset}
	old, err := s.store.Apps.Settings(ctx, c.Of)
	if err != nil {
		return nil, err
	}
	if in.Schedules != nil {
		c.Schedules = new(append(slices.Clip(in.Schedules), schedulesOf(old, true)...))
	}
	if err := in.check(old); err != nil {
		return nil, control.Invalid("nothing was changed", "%w", err)
	}
	if len(in.Limits) > 0 || in.Senders != nil || in.Inboxes != nil {
		err = s.addPrivileged(ctx, &c, in)
	}
	if err == nil {
		_, err = s.sites.WithEnvironment(ctx, site, in.Environment)
	}
	if err == nil {
		err = s.store.Apps.Change(ctx, c)
	}
	if err := s.sites.Spread(ctx, err); err != nil {
		return nil, err
	}
	return s.show(ctx, in.Target)
}

func (c Change) check(old *storage.AppSettings) error {
	if max(len(c.Schedules), len(c.Senders), len(c.Inboxes)) > maxList {
		return fmt.Errorf("the limit is %d schedules, senders or inboxes per environment", maxList)
	}
	for _, name := range c.Unset {
		if _, isVariable := old.Variables[name]; !isVariable && old.Secrets[name] == "" {
			return fmt.Errorf("%s has no variable or secret %.70q", c.Environment, name)
		}
	}
	for name := range c.Variables {
		if old.Secrets[name] != "" && !slices.Contains(c.Unset, name) {
			return fmt.Errorf("%s is a secret; set it as one, or remove it first", name)
		}
	}
	for _, text := range c.Schedules {
		if _, err := parseSchedule(text); err != nil {
			return err
		}
	}
	_, err := parseLimits(c.Limits)
	return cmp.Or(err, checkValues(c.Variables, 0), checkValues(c.Secrets, minSecret))
}

func checkValues(values map[string]string, least int) error {
	for name, value := range values {
		switch {
		case !variableName.MatchString(name): // not quoted: it may be a misplaced secret
			return errors.New("a name may have up to 64 letters, digits and underscores (API_KEY)")
		case slices.Contains(bindings, name):
			return fmt.Errorf("env.%s is built in; choose another name", name)
		case len(value) < least || len(value) > MaxValue:
			return fmt.Errorf("the value of %s must have %d to %d bytes", name, least, MaxValue)
		}
	}
	return nil
}

func parseLimits(texts map[string]string) (limits app.Limits, err error) {
	limits = app.Limits{}
	for name, text := range texts {
		err = cmp.Or(err, limits.Set(app.Limit(name), text))
	}
	return limits, err
}

// addPrivileged adds the settings that require an administrator: limits, senders and inboxes.
func (s *Service) addPrivileged(ctx context.Context, c *storage.AppChange, in Change) error {
	actor, err := s.sites.Actor(ctx)
	if err == nil && !actor.Admin {
		err = &storage.Error{Op: "set limits, senders or inboxes", Kind: storage.KindDenied,
			Hint: "ask an administrator"}
	}
	c.Limits = in.Limits
	if err == nil && in.Senders != nil {
		c.Senders, err = s.findSenders(ctx, in.Senders)
	}
	if err == nil && in.Inboxes != nil {
		c.Inboxes, err = s.findInboxes(ctx, in.Inboxes)
	}
	return err
}

func (s *Service) findSenders(ctx context.Context, list []string) (*map[string]int64, error) {
	senders := map[string]int64{}
	for _, given := range list {
		local, domain, err := storage.CanonicalAddress(given)
		if err != nil {
			return nil, err
		}
		address := local + "@" + domain
		found, err := s.store.Resolve(ctx, address)
		if len(found.Owners) == 0 {
			return nil, cmp.Or(err, control.Invalid("sender "+address,
				"no account here has this address; add an account or an alias"))
		}
		senders[address] = found.Owners[0]
	}
	return &senders, nil
}

func (s *Service) findInboxes(ctx context.Context, list []string) (*[]storage.AppCursor, error) {
	cursors := make([]storage.AppCursor, len(list))
	for i, address := range list {
		account, err := s.store.AccountByAddress(ctx, address)
		if err == nil {
			_, cursors[i], err = s.endOfInbox(ctx, account.ID)
		}
		if err != nil {
			return nil, err
		}
	}
	return &cursors, nil
}
