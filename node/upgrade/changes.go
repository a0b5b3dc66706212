package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"trivet/hosting"
	"trivet/internal/base/tz"
	"trivet/node/apps"
	"trivet/node/datadir"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/web"
)

// changesLevel is the feature level from which a release has `verify --changes`.
const changesLevel = 11

// Changes describes what this release cannot compile, or treats differently than earlier ones did, in
// the state of a node that is not running.
func Changes(ctx context.Context, dir datadir.Dir) (lines []string, err error) {
	unlock, err := dir.Lock()
	if err != nil {
		return nil, fmt.Errorf("%w; 'trivet doctor' names the changes of a running node", err)
	}
	defer unlock()

	restored, err := dir.RestoredLevel()
	if err != nil {
		return nil, err
	}
	store, err := openStopped(dir)
	if err != nil {
		return nil, err
	}

	t := &trial{store: store, level: cmp.Or(restored, store.Level()), original: originalOf(dir)}
	t.settingsFile, t.memory = cmp.Or(t.original, dir).SettingsFile(), memoryOf(ctx, t.original)

	lines, err = t.run(ctx)
	lines = append(lines, comparisonAdvice(ctx, dir, store)...)
	return lines, errors.Join(err, store.Close())
}

func openStopped(dir datadir.Dir) (*storage.Store, error) {
	return storage.Open(storage.Config{Dir: string(dir), Logger: slog.New(slog.DiscardHandler)})
}

// translateSQL lets a store take PostgreSQL's SQL until stop is called.
func translateSQL(ctx context.Context, store *storage.Store) (stop func()) {
	server := pgwire.New(pgwire.Config{Databases: store})
	store.SetSQLTranslator(server.Translate)
	return func() { _ = server.Shutdown(ctx) } // it has no connections to wait for
}

// trial compiles the programs of a state. It changes nothing.
type trial struct {
	store *storage.Store
	level int // the feature level under which the state was last in use
	lines []string

	original     datadir.Dir // the node whose copy this is, if it is known
	settingsFile string      // the node's node.toml
	memory       int64       // the bytes of the node's machine or service

	changedZones func() []string
	checkTime    time.Duration // spent on CHECK constraints
}

// run returns a line for each stored program that would fail or differ.
func (t *trial) run(ctx context.Context) ([]string, error) {
	defer translateSQL(ctx, t.store)()

	t.changedZones = sync.OnceValue(func() []string { return changedZones(t.level, tz.Machine()) })
	err := errors.Join(t.sites(ctx), t.applications(ctx), t.scripts(ctx), t.databases(ctx), t.savedQueries(ctx),
		t.addresses(ctx), t.rspamd(ctx), t.affectedData(ctx), t.forwardingRules(ctx), t.keepingScripts(ctx),
		t.sendmail(ctx), t.delegatedCalendars(ctx), t.backupSchedules(ctx), t.importedCertificate(ctx),
		t.challengingAccounts(ctx), t.unmarkedLeavers(ctx), t.removedSharers(ctx), t.fewerConnections(ctx),
		t.weakPasskeys(ctx))
	return t.lines, errors.Join(err, ctx.Err())
}

// report adds a line for a problem, unless that is nil.
func (t *trial) report(subject string, problem error) {
	if problem != nil {
		t.lines = append(t.lines, oneLine(subject, problem))
	}
}

func oneLine(subject string, problem error) string {
	return strings.Join(strings.Fields(fmt.Sprintf("%s: %.600s", subject, problem)), " ")
}

func (t *trial) sites(ctx context.Context) error {
	changes, err := hosting.Changes(ctx, t.store)
	for _, c := range changes {
		key := "sites.finding-" + c.Kind
		t.lines = append(t.lines, fmt.Sprintf("site %s (%s): %v; %v", c.Site, c.Environment,
			web.NewPhrase(key, strings.Join(c.Names, ", ")), web.NewPhrase(key+"-advice")))
	}
	return err
}

func (t *trial) applications(ctx context.Context) error {
	return apps.TryAll(ctx, t.store, func(site, environment string, problem error) {
		t.report(fmt.Sprintf("site %s (%s)", site, environment), problem)
	})
}

func (t *trial) scripts(ctx context.Context) error {
	problems, err := t.store.Sieve.Problems(ctx)
	for _, p := range problems {
		t.report("Sieve of "+p.Address, p.Err)
	}
	return err
}
