package backup

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Keep is a retention policy. It keeps the newest backup, and the last backup of each of the most
// recent Days days, Weeks weeks (from Monday) and Months months that have one. It applies to each
// lineage separately, so a second or restored cluster that uses the same store does not displace
// the first one's backups. The zero value keeps everything.
type Keep struct {
	Days   int `json:"days"`
	Weeks  int `json:"weeks"`
	Months int `json:"months"`
}

const (
	// unfinishedAge is how long the uploads of an interrupted backup are kept for reuse.
	unfinishedAge = 7 * 24 * time.Hour
	// strayAge is the age at which an unreferenced object is deleted. A younger object may belong
	// to a running backup.
	strayAge = 24 * time.Hour
)

// keeps returns the IDs of the backups to retain. backups must be sorted oldest first.
func (k Keep) keeps(backups []Backup) map[string]bool {
	stay, lineages := map[string]bool{}, map[string][]Backup{}
	for _, b := range backups {
		lineages[b.Lineage] = append(lineages[b.Lineage], b)
	}
	for _, some := range lineages {
		k.mark(some, stay)
		// A backup that lacks a database must not displace a complete backup.
		whole := slices.DeleteFunc(some, func(b Backup) bool { return len(b.Lacks) > 0 })
		if len(whole) > 0 {
			k.mark(whole, stay)
		}
	}
	return stay
}

// mark adds to stay the backups that the policy retains, among those of one cluster history.
func (k Keep) mark(backups []Backup, stay map[string]bool) {
	stay[backups[len(backups)-1].ID] = true
	for _, rule := range []struct {
		count int
		unit  func(time.Time) string
	}{
		{k.Days, func(t time.Time) string { return t.Format(time.DateOnly) }},
		{k.Weeks, func(t time.Time) string { year, week := t.ISOWeek(); return fmt.Sprint(year, " ", week) }},
		{k.Months, func(t time.Time) string { return t.Format("2006-01") }},
	} {
		seen := map[string]bool{}
		for i := len(backups) - 1; i >= 0 && len(seen) < rule.count; i-- {
			if unit := rule.unit(backups[i].Time); !seen[unit] {
				seen[unit], stay[backups[i].ID] = true, true
			}
		}
	}
	if k == (Keep{}) {
		for _, b := range backups {
			stay[b.ID] = true
		}
	}
}

// Pruned reports what [Repository.Prune] removed.
type Pruned struct {
	Backups []string `json:"backups"`
	Objects int      `json:"objects"`
	Octets  int64    `json:"octets"`
}

// Prune removes the backups that keep does not retain, and then the objects that no remaining
// backup needs. If a remaining backup cannot be read, Prune removes no object, because any of them
// might be needed.
func (r *Repository) Prune(ctx context.Context, keep Keep) (Pruned, error) {
	pruned := Pruned{Backups: []string{}}
	backups, problems, err := r.List(ctx)
	if err != nil {
		return pruned, err
	}
	if len(problems) > 0 {
		return pruned, fmt.Errorf("nothing is pruned, because a backup cannot be read: %w", problems[0])
	}
	uses, bases, err := r.unfinished(ctx)
	if err != nil {
		return pruned, err
	}
	stay := keep.keeps(backups)
	var leave []Backup
	for _, b := range backups {
		x, err := readIndex(ctx, r.store, b)
		switch {
		case !stay[b.ID] && !bases[b.ID]:
			leave = append(leave, b)
			if err == nil {
				uses.add(b, x, useNone)
			}
		case err != nil:
			return pruned, fmt.Errorf("nothing is pruned, because a backup cannot be read: %w", err)
		default:
			uses.add(b, x, useNeeded)
		}
	}
	for _, b := range leave {
		if err := r.store.Delete(ctx, backupPrefix+b.ID); err != nil {
			return pruned, err
		}
		pruned.Backups = append(pruned.Backups, b.ID)
	}
	return pruned, r.sweep(ctx, uses, &pruned)
}

// use classifies an object by the backups that refer to it.
type use uint8

const (
	useUnknown use = iota // no backup refers to the object
	useNone               // only backups being pruned refer to the object
	useNeeded
)

type uses map[string]use

func (u uses) add(b Backup, x *index, as use) {
	u[b.Index.object()] = max(u[b.Index.object()], as)
	u.blobs(x, as)
}

func (u uses) blobs(x *index, as use) {
	for _, blob := range x.Blobs {
		u[blob.Sum.object()] = max(u[blob.Sum.object()], as)
	}
}

// unfinished returns the objects uploaded by running or recently interrupted backups, and the IDs
// of their base backups. It deletes expired checkpoints.
func (r *Repository) unfinished(ctx context.Context) (uses, map[string]bool, error) {
	u, bases := uses{}, map[string]bool{}
	err := r.store.List(ctx, unfinishedPrefix, func(o Object) error {
		if r.now().Sub(o.Modified) > unfinishedAge {
			return r.store.Delete(ctx, o.Name)
		}
		data, err := r.store.Get(ctx, o.Name, maxIndexObject)
		if missing(err) {
			return nil // the backup has just finished
		}
		if err != nil {
			return err
		}
		x, err := decodeIndex(data)
		if err != nil {
			return fmt.Errorf("nothing is pruned: %s: %w; remove it", o.Name, err)
		}
		bases[x.Base] = true
		u.blobs(x, useNeeded)
		return nil
	})
	return u, bases, err
}

// sweep deletes the objects that no backup needs.
func (r *Repository) sweep(ctx context.Context, u uses, pruned *Pruned) error {
	for _, prefix := range []string{dataPrefix, tmpPrefix} {
		err := r.store.List(ctx, prefix, func(o Object) error {
			as := u[o.Name]
			if as == useNeeded || as == useUnknown && r.now().Sub(o.Modified) < strayAge {
				return nil
			}
			if err := r.store.Delete(ctx, o.Name); err != nil {
				return err
			}
			pruned.Objects, pruned.Octets = pruned.Objects+1, pruned.Octets+o.Size
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
