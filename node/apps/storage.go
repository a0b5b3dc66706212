package apps

import (
	"context"
	"time"

	"trivet/internal/app/appstore"
)

// sweepInterval is how often the leader deletes the expired values of KV.
const sweepInterval = 10 * time.Minute

// stores returns the environment's KV namespaces and R2 buckets.
func (e *environment) stores() *appstore.Database {
	return &appstore.Database{Open: e.openSQL, Yield: e.service.afterMail, Readers: e.readers,
		Now: e.service.sites.Now}
}

// sweep starts a sweep of the stores if one is due.
func (e *environment) sweep(ctx context.Context) {
	if round := e.service.sites.Now().Truncate(sweepInterval).Unix(); e.swept.Swap(round) != round {
		e.alone(ctx, "delete expired values", func() error { return e.stores().Sweep(ctx) })
	}
}
