package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// logSamples is how many segments [Repository.Plain] reads, besides the first of each chain.
const logSamples = 16

func isSealed(object []byte) bool { return bytes.HasPrefix(object, []byte("age-encryption.org/")) }

func plainIDs(backups []Backup) (ids []string) {
	for _, b := range backups {
		if len(b.Recipients) == 0 {
			ids = append(ids, b.ID)
		}
	}
	return ids
}

// Plain counts the backups that are not encrypted, and reports whether a sample of the log has a
// segment that is not.
func (r *Repository) Plain(ctx context.Context) (backups int, log bool, _ error) {
	all, _, err := r.List(ctx)
	if err != nil {
		return 0, false, err
	}

	segments, err := r.Segments(ctx)
	if err != nil {
		return 0, false, err
	}

	backups = len(plainIDs(all))
	if backups > 0 && backups == len(all) {
		return backups, len(segments) > 0, nil
	}

	var sample []Segment
	segments = slices.DeleteFunc(segments, Segment.isHeartbeat)
	for _, c := range link(segments, nil) {
		sample = append(sample, c.first())
	}
	for some := range slices.Chunk(segments, len(segments)/logSamples+1) {
		sample = append(sample, some[0])
	}

	plain, err := r.plainAmong(ctx, sample)
	return backups, len(plain) > 0, err
}

// plainAmong reads segments, and returns those that are not encrypted.
func (r *Repository) plainAmong(ctx context.Context, segments []Segment) (plain []Segment, _ error) {
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(logRequests)

	for _, s := range segments {
		group.Go(func() error {
			data, err := r.store.Get(ctx, s.name(), maxBlobObject)
			if missing(err) {
				return nil // pruned meanwhile
			}
			if err != nil || isSealed(data) {
				return err
			}

			mu.Lock()
			defer mu.Unlock()
			plain = append(plain, s)
			return nil
		})
	}

	err := group.Wait()
	return plain, err
}

// RemovePlain is like [Repository.Remove] for all backups and segments that are not encrypted.
func (r *Repository) RemovePlain(ctx context.Context) (Pruned, error) {
	backups, _, err := r.List(ctx)
	if err != nil {
		return Pruned{}, err
	}

	pruned, err := r.Remove(ctx, plainIDs(backups))
	if err != nil {
		return pruned, err
	}

	log, err := r.listLog(ctx, backups)
	if err != nil {
		return pruned, err
	}

	plain, err := r.plainAmong(ctx, log.segments)
	if err != nil {
		return pruned, err
	}

	for _, s := range plain {
		if err := log.checkUnneeded(s, backups); err != nil {
			return pruned, err
		}
		if err := r.DeleteSegment(ctx, s); err != nil {
			return pruned, err
		}

		pruned.Objects++
		pruned.Octets += s.size
	}
	return pruned, nil
}

// checkUnneeded returns an error if a legal hold or the newest state needs a plain segment.
func (l storedLog) checkUnneeded(s Segment, backups []Backup) error {
	if l.held[s.Lineage] {
		return errors.New("the plain log stays, because it is under a legal hold")
	}

	newest, found := newestOf(backups, s.Lineage)
	if found && len(newest.Recipients) > 0 && s.Last > newest.Applied {
		return fmt.Errorf("the plain log stays, because it continues backup %s; back up again first", newest.ID)
	}
	return nil
}
