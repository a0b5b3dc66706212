package tiering

import (
	"cmp"
	"context"
	"errors"
	"time"

	"trivet/backup"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/storage/dispatch"
	"trivet/internal/storage/tier"
	"trivet/internal/storage/tier/bucket"
	"trivet/node/backups"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/node/health"
)

const (
	defaultCache = 250e6
	minCache     = 1e6
)

// Change is the input of tier.set. Empty fields keep their values.
type Change struct {
	Where  string        `json:"where"`
	Access backup.Access `json:"access"`
	After  string        `json:"after"`
	Cache  int64         `json:"cache"`
	Off    bool          `json:"off"`
}

// Status is the result of tier.status and tier.set.
type Status struct {
	Where string `json:"where"` // empty: tiered storage is off
	After string `json:"after,omitempty"`
	Cache int64  `json:"cache"`
	tier.Usage
	Folders  []string        `json:"folders"`
	Cached   int64           `json:"cached"` // bytes on this node
	Findings []health.Result `json:"findings"`
	Untried  []string        `json:"untried,omitempty"` // nodes that could not test a new destination
	// Versioning is that of a new destination.
	Versioning backup.Versioning `json:"versioning,omitzero"`
}

// Operations returns the operations on tiered storage.
func (s *Service) Operations() map[string]control.Operation {
	return map[string]control.Operation{
		"tier.status": control.Op(s.status),
		"tier.set":    control.Op(s.set),
		"tier.repair": control.Op(s.repair),
		"tier.claim":  control.Op(s.claim),
	}
}

func (s *Service) status(ctx context.Context, _ control.Nothing) (Status, error) {
	policy, err := s.tier.Policy(ctx)
	usage, usageErr := s.tier.Usage(ctx)
	folders, foldersErr := s.tier.Folders(ctx)
	st := Status{Where: policy.Location, Cache: cmp.Or(policy.Cache, defaultCache), Usage: usage,
		Folders: folders, Cached: s.tier.CacheStats().Bytes, Findings: []health.Result{}}
	if st.Where != "" {
		st.After = formatAge(policy.After)
	}
	for _, f := range s.Findings(ctx) {
		st.Findings = append(st.Findings, health.ResultOf(f))
	}
	return st, cmp.Or(err, usageErr, foldersErr)
}

func (s *Service) set(ctx context.Context, in Change) (Status, error) {
	var trial backups.Trial
	prepare := func(before tier.Policy) (policy tier.Policy, err error) {
		if in.Off {
			return policy, s.checkSpace(ctx)
		}
		policy, trial, err = s.tryChange(ctx, before, in)
		return policy, err
	}
	if err := dispatch.Replace(ctx, s.node.Dispatcher, s.tier.Policy, prepare, s.tier.Configure); err != nil {
		return Status{}, err
	}
	s.note(ctx, nil)
	st, err := s.status(ctx, control.Nothing{})
	st.Untried, st.Versioning = trial.Untried, trial.Versioning
	return st, err
}

// tryChange returns the changed policy, after all nodes have tested its destination.
func (s *Service) tryChange(ctx context.Context, p tier.Policy, in Change) (_ tier.Policy, trial backups.Trial, err error) {
	in.Where = cmp.Or(in.Where, p.Location)
	if in.Access == (backup.Access{}) && p.Location != "" {
		in.Access, err = bucket.Access(p.Destination)
	}
	if err = cmp.Or(err, in.applyTo(&p)); err == nil && datadir.Within(p.Location, string(s.node.Dir)) {
		err = errors.New("the destination must be outside the data directory")
	}
	if err != nil {
		return p, trial, control.Invalid("set up tiered storage", "%w", err)
	}
	trial, err = s.backups.TryDestination(ctx, p.Location, in.Access)
	return p, trial, err
}

func (in Change) applyTo(p *tier.Policy) (err error) {
	if p.Location == "" && (in.Where == "" || in.After == "") {
		return errors.New("give a destination and the age at which mail moves, such as --after 90d")
	}
	if in.After != "" {
		if p.After, err = parseAge(in.After); err != nil {
			return err
		}
	}
	if p.Cache = cmp.Or(in.Cache, p.Cache, defaultCache); p.Cache < minCache {
		return errors.New("the cache must have at least 1 MB")
	}
	p.Destination, err = bucket.Destination(in.Where, in.Access)
	return err
}

// checkSpace returns an error unless all moved mail fits on this node.
func (s *Service) checkSpace(ctx context.Context) error {
	usage, err := s.tier.Usage(ctx)
	needed := config.Size(usage.Bytes+usage.Bytes/10) + 2*max(s.node.Settings.DiskReserve, config.DefaultDiskReserve)
	if free, known := s.node.Disk.Free(time.Now()); known && usage.Messages > 0 && config.Size(free) < needed {
		return control.Invalid("turn tiered storage off", "each node needs %s of free disk space, and %s has %s",
			needed.Rounded(), s.node.ID(), config.Size(free).Rounded())
	}
	return err
}

// Feature declares tiered storage.
func (s *Service) Feature() feature.Part {
	return feature.Part{
		Name:       "tiered storage",
		Operations: s.Operations(),
		Reads:      []string{"tier.status"},
		Changes:    []string{"tier.claim", "tier.repair", "tier.set"},
		Once:       []string{"tier.claim", "tier.repair", "tier.set"},
		Effects: map[string]work.Effect{
			"tier.claim":  work.External,
			"tier.repair": work.External,
			"tier.set":    work.External,
		},
		Peers:    s.PeerHandlers(),
		Findings: []feature.Check{{Topic: health.Tier, Scope: feature.Machine, Run: s.Findings}},
		Jobs:     s.Jobs,
		None:     feature.Pages,
	}
}
