// Package zoneindex builds the indexes that use a time zone again when the zones' rules have changed.
//
// Each node looks at a database after that or its own rules have changed. It removes a stamp of other
// rules ([zoned.Stamp]), because its own writes would spoil the indexes for the nodes that trust that stamp.
// Once all nodes that answer have the same rules, the leader rebuilds the indexes and stamps the database.
package zoneindex

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"trivet/internal/base/tz"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/pgsql/zoned"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/node/sites"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

const (
	peerRules = "/sql/zone-rules"
	// stampLevel is the feature level from which all nodes heed a database's stamp.
	stampLevel = 21
	lookEvery  = 2 * time.Second
	// maxRebuilds limits the databases that are rebuilt at once.
	maxRebuilds = 2
)

// rebuildRetry is slow, because each attempt holds up the database's writers.
var rebuildRetry = work.Backoff{First: time.Second, Max: 5 * time.Minute}

type service struct {
	*replica.Replica
	peers *sites.Service

	mu    sync.Mutex
	known map[int64]state // by the database's ID
	noted note

	failures sync.Map // of failure, by the database's ID
}

// failure is the first index that the last rebuild of a database could not build.
type failure struct {
	index string
	err   error
}

// state lists the indexes and stamps of one version of a database.
type state struct {
	storage.Database
	indexes []string // that may use a zone
	foreign []string // the stamps of other rules
	stamped bool     // with this node's rules
}

func (s state) outdated() bool { return len(s.indexes) > 0 && !s.stamped }

// Feature declares the rebuilding of indexes.
func Feature(r *replica.Replica, peers *sites.Service) feature.Part {
	s := &service{Replica: r, peers: peers}
	rules := func(context.Context, control.Nothing) (string, error) { return tz.InUse().Release, nil }

	return feature.Part{
		Name:     "zone indexes",
		Peers:    map[string]http.Handler{peerRules: sites.PeerHandler(rules)},
		Findings: []feature.Check{{Topic: health.Database, Run: s.findings}},
		Jobs:     s.jobs,
		None:     feature.Operations | feature.Pages,
	}
}

func (s *service) jobs() []work.Job {
	now := make(chan struct{}, 1)
	now <- struct{}{}

	return []work.Job{
		{Name: "retire the indexes of other time zone rules", Effect: work.Internal, EveryNode: true,
			Table: "database", Every: lookEvery, Wake: now, Tasks: work.Each(s.withForeignStamps, nameOf, s.unstamp)},
		{Name: "rebuild the indexes that use a time zone", Effect: work.Internal, Retry: rebuildRetry,
			Table: "database", Every: lookEvery, Tasks: work.Each(s.toRebuild, nameOf, s.rebuild), Limit: maxRebuilds},
	}
}

func nameOf(d state) string { return d.Name }

func (s *service) withForeignStamps(ctx context.Context) ([]state, error) {
	all, err := s.states(ctx)
	return slices.DeleteFunc(all, func(d state) bool { return len(d.foreign) == 0 }), err
}

// toRebuild returns the databases whose indexes the leader must rebuild now.
func (s *service) toRebuild(ctx context.Context) ([]state, error) {
	all, err := s.states(ctx)
	due := slices.DeleteFunc(all, func(d state) bool { return !d.outdated() || len(d.foreign) > 0 })
	if len(due) == 0 || !s.mayRebuild(ctx) {
		return nil, err
	}
	return due, nil
}

// mayRebuild reports whether the other nodes have this node's rules. A node that is down does not
// count: it checks the stamps when it returns.
func (s *service) mayRebuild(ctx context.Context) bool {
	if s.Store.Level() < stampLevel {
		return false
	}

	others, _ := sites.AskPeers[string](ctx, s.peers, peerRules, control.Nothing{})
	return !slices.ContainsFunc(others, func(release string) bool { return release != tz.InUse().Release })
}

// states returns the state of each database that this node can read.
func (s *service) states(ctx context.Context) (all []state, _ error) {
	databases, err := s.Store.DatabaseVersions(ctx)
	if err != nil {
		return nil, err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if s.known == nil {
		s.noted = readNote(s.Dir.ZoneNote())
	}

	known := make(map[int64]state, len(databases))
	for _, d := range databases {
		found, ok := s.known[d.ID]
		if d.Version == s.noted.Settled[d.ID] { // also one that was never written
			found = state{Database: d}
		} else if !ok || found.Version != d.Version || found.Name != d.Name {
			if found, err = s.read(ctx, d); err != nil { // the finding about databases reports it
				continue
			}
		}
		known[d.ID] = found
		all = append(all, found)
	}

	s.known = known
	if err := s.noted.update(s.Dir.ZoneNote(), all); err != nil {
		s.Log.Debug("cannot note which indexes follow the time zone rules", "error", err)
	}
	return all, nil
}

func (s *service) read(ctx context.Context, d storage.Database) (state, error) {
	const stamps = "SELECT name, NULL FROM sqlite_schema WHERE type = 'view' AND " + zoned.IsStamp
	rows, err := s.Store.InspectDatabase(ctx, d.ID, storage.SQLStatement{SQL: stamps + " UNION ALL " + zoned.IndexQuery})
	if err != nil {
		return state{}, err
	}

	found := state{Database: d}
	for _, row := range rows {
		name := fmt.Sprint(row[0])
		switch definition, isIndex := row[1].(string); {
		case isIndex && zoned.MayUse(definition):
			found.indexes = append(found.indexes, name)
		case isIndex:
		case name == zoned.Stamp():
			found.stamped = true
		default:
			found.foreign = append(found.foreign, name)
		}
	}
	return found, nil
}

func (s *service) unstamp(ctx context.Context, d state) (err error) {
	for _, name := range d.foreign {
		err = errors.Join(err, s.run(ctx, d, storage.SQLStatement{SQL: "DROP VIEW IF EXISTS " + syntax.QuoteName(name)}))
	}
	return err
}

// rebuild builds each index in a transaction of its own, so that a collision in one leaves the others right for
// writes. It stamps the database if all have succeeded. After a failure it begins with that index, or else each
// attempt would write all the others to the log again.
func (s *service) rebuild(ctx context.Context, d state) error {
	if last := s.lastFailure(d); last.err != nil {
		if err := s.reindex(ctx, d, last.index); err != nil {
			return err
		}
	}
	if err := s.reindex(ctx, d, d.indexes...); err != nil {
		return err
	}

	stamp := syntax.QuoteName(zoned.Stamp()) // a view that has this name in another case must make way
	return s.run(ctx, d, storage.SQLStatement{SQL: "DROP VIEW IF EXISTS " + stamp},
		storage.SQLStatement{SQL: "CREATE VIEW " + stamp + " AS SELECT 1 AS built"})
}

// reindex builds indexes again, and records and returns the first failure.
func (s *service) reindex(ctx context.Context, d state, indexes ...string) error {
	var first failure
	for _, name := range indexes {
		if err := s.run(ctx, d, storage.SQLStatement{SQL: "REINDEX main." + syntax.QuoteName(name)}); first.err == nil {
			first = failure{name, err}
		}
	}

	if first.err == nil || ctx.Err() != nil {
		s.failures.Delete(d.ID)
	} else {
		s.failures.Store(d.ID, first)
	}
	return first.err
}

// lastFailure returns the zero value unless an index that the database still has could not be built.
func (s *service) lastFailure(d state) failure {
	if last, ok := s.failures.Load(d.ID); ok && slices.Contains(d.indexes, last.(failure).index) {
		return last.(failure)
	}
	return failure{}
}

func (s *service) run(ctx context.Context, d state, statements ...storage.SQLStatement) error {
	session, err := s.Store.OpenSQL(ctx, storage.SQLUser{Operator: true, Untranslated: true}, d.Name, storage.ConsistencySession)
	if err != nil {
		return err
	}
	defer session.Close()

	_, err = session.Transaction(ctx, statements)
	return err
}
