package apps

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"trivet/hosting/sitelog"
	"trivet/storage"
)

const (
	// switchGrace is how long a switch is left to the node that announced it.
	switchGrace = 2 * time.Second
	// switchLife is the age at which a switch whose migrations have not run is abandoned.
	switchLife = 2 * migrationTime
	// switchTimeout is how long a request waits for a switch.
	switchTimeout = 10 * time.Second
)

// FinishSwitch implements [trivet/node/sites.Runtime]. A switch is announced before its
// migrations run, so a node that has the new schema knows of it.
// Without a quorum, such a node cannot finish the switch, and the request gets status 503.
func (s *Service) FinishSwitch(ctx context.Context, site *storage.Site, environment string) error {
	return s.environment(site, environment).finishSwitch(ctx)
}

func (e *environment) finishSwitch(ctx context.Context) error {
	settings, err := e.service.store.Apps.Settings(ctx, e.key)
	if err != nil || len(settings.Pending) == 0 {
		return err
	}
	_, err, _ = e.finishing.Do("", func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), switchTimeout)
		defer cancel()
		for _, number := range slices.Backward(slices.Sorted(maps.Keys(settings.Pending))) {
			// An unreadable database exposes no new schema, and must not prevent serving files.
			if ran, _ := e.migratedFor(ctx, number, storage.ConsistencyLocal); ran {
				return nil, e.service.store.Apps.Settle(ctx, e.key, number, true)
			}
		}
		return nil, nil
	})
	return err
}

// settle completes or abandons an announced switch that neither its node nor a request has
// finished.
func (e *environment) settle(ctx context.Context, number int, announced time.Time) error {
	age := e.service.sites.Now().Sub(announced)
	if age < switchGrace {
		return nil
	}
	migrated, err := e.migratedFor(ctx, number, storage.ConsistencyLinearizable)
	if err != nil || !migrated && age < switchLife {
		return err
	}
	if migrated {
		e.log(sitelog.Info, fmt.Sprintf("finishing the switch to deployment %d", number))
	}
	return e.service.store.Apps.Settle(ctx, e.key, number, migrated)
}

// migratedFor reports whether a deployment's new migrations have run. They run atomically.
func (e *environment) migratedFor(
	ctx context.Context, number int, consistency storage.Consistency,
) (bool, error) {
	done, err := e.applied(ctx, consistency)
	maps.DeleteFunc(done, func(_ string, r record) bool { return r.deployment != int64(number) })
	if err != nil || len(done) == 0 {
		return false, err
	}
	site, err := e.site(ctx)
	if err != nil {
		return false, err
	}
	d, err := e.service.sites.Server.Load(ctx, site, number)
	if err != nil {
		return false, err
	}
	names, _ := migrationsOf(d)
	return slices.ContainsFunc(names, func(name string) bool { return done[name].hash != "" }), nil
}
