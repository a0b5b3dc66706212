package upgrade

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"trivet/hosting"
	"trivet/internal/base/tz"
	"trivet/node/apps"
	"trivet/node/datadir"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/web"
)

// Changes describes what this release cannot compile, or treats differently than earlier ones did, in
// the state of a node that is not running.
func Changes(ctx context.Context, dir datadir.Dir) (lines []string, err error) {
	unlock, err := dir.Lock()
	if err != nil {
		return nil, fmt.Errorf("%w; 'trivet doctor' names the changes of a running node", err)
	}
	defer unlock()

	store, err := openStopped(dir)
	if err != nil {
		return nil, err
	}

	t := &trial{store: store, original: originalOf(dir), changedZones: changedZones(tz.Machine())}
	if t.original != "" {
		err = errors.Join(t.oldRelease(ctx, dir, t.original), t.defaults(ctx, t.original), t.protection(ctx, t.original))
	}

	lines, runErr := t.run(ctx)
	return lines, errors.Join(err, runErr, store.Close())
}

// originalOf returns the data directory of which an upgrade has made a copy, or "" if dir is no such copy.
func originalOf(dir datadir.Dir) datadir.Dir {
	if !strings.HasPrefix(filepath.Base(filepath.Dir(string(dir))), workPrefix) {
		return ""
	}
	return datadir.Dir(os.Getenv("TRIVET_DATA"))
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
	lines []string

	original     datadir.Dir // the node whose copy this is, if it is known
	changedZones []string
	checkTime    time.Duration // spent on CHECK constraints
}

// run returns a line for each stored program that would fail or differ.
func (t *trial) run(ctx context.Context) ([]string, error) {
	defer translateSQL(ctx, t.store)()

	err := errors.Join(t.sites(ctx), t.applications(ctx), t.scripts(ctx), t.databases(ctx), t.savedQueries(ctx))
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
