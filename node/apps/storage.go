package apps

import (
	"time"

	"trivet/internal/app/appstore"
	"trivet/internal/base/work"
	"trivet/storage"
)

// sweepInterval is how often the leader deletes the expired values of KV.
const sweepInterval = 10 * time.Minute

// stores returns the environment's KV namespaces and R2 buckets.
func (e *environment) stores() *appstore.Database {
	return &appstore.Database{Open: e.openSQL, Yield: e.service.afterMail, Readers: e.readers,
		Now: e.service.sites.Now}
}

func (e *environment) sweeps(stored *storage.SiteEnvironment, _ *storage.AppSettings) []work.Task {
	round := e.service.sites.Now().Truncate(sweepInterval).Unix()
	if stored.Current().Deployment == 0 || stored.Database == "" || e.swept.Swap(round) == round {
		return nil
	}
	return []work.Task{e.task("delete expired values", e.stores().Sweep)}
}
