package backup

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"
	"sync"
	"time"

	"trivet/internal/base/work"
)

const (
	// leasePrefix has a marker for each running restore, named after its backup.
	leasePrefix = "restores/"
	leaseRenew  = time.Hour
	// leaseAge is how long the lease of a killed restore lasts.
	leaseAge = 24 * time.Hour
)

// Lease keeps a backup and the log after it from being pruned or removed, until release is called.
// release is valid even with an error: a restore may go on with credentials that can only read.
func (r *Repository) Lease(ctx context.Context, b Backup) (release func(), err error) {
	name, err := r.putLease(ctx, b)
	if err != nil {
		return func() {}, fmt.Errorf("pruning will not wait for this restore, which cannot write to %s: %w", r, err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var renewing sync.WaitGroup
	renewing.Go(func() {
		for work.Sleep(ctx, leaseRenew) {
			if next, err := r.putLease(ctx, b); err == nil { // or else the last one lasts
				r.deleteLease(name)
				name = next
			}
		}
	})
	return func() {
		cancel()
		renewing.Wait()
		r.deleteLease(name)
	}, nil
}

func (r *Repository) putLease(ctx context.Context, b Backup) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	name := leasePrefix + rand.Text() + "_" + b.ID
	return name, r.putMarker(ctx, name)
}

func (r *Repository) deleteLease(name string) {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	_ = r.store.Delete(ctx, name) // it expires by itself
}

// leased returns the IDs of the backups that restores are reading. It deletes expired leases.
func (r *Repository) leased(ctx context.Context) (map[string]bool, error) {
	ids := map[string]bool{}
	return ids, r.store.List(ctx, leasePrefix, func(o Object) error {
		if r.now().Sub(o.Modified) > leaseAge {
			return r.store.Delete(ctx, o.Name)
		}
		_, id, _ := strings.Cut(o.Name, "_")
		ids[id] = true
		return nil
	})
}
