package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"
)

// item is an object whose name gives its hash: a blob or a segment.
type item struct {
	name string
	sum  sum
	size int64
}

func (b blob) item() item    { return item{b.Sum.object(), b.Sum, b.Size} }
func (s Segment) item() item { return item{s.name(), s.sum, s.size} }

// inventory compares what some backups need with what the store has.
type inventory struct {
	r       *Repository
	backups []Backup
	blobs   map[string][]*item // by the ID of the backup; without those whose index is lost
	items   map[sum]*item      // the blobs of all backups
	faults  map[string]error   // by ID: what is wrong with the manifest or the index
	sizes   map[string]int64   // of the stored data objects
	marked  map[string]bool    // see damagePrefix
	read    map[string]string  // the objects that were read, with their damage if any
}

// takeInventory reads the indexes of the backups, and lists the data objects.
func (r *Repository) takeInventory(ctx context.Context, backups []Backup) (v *inventory, err error) {
	v = &inventory{r: r, backups: backups, blobs: map[string][]*item{}, items: map[sum]*item{},
		faults: map[string]error{}, read: map[string]string{}}
	for _, b := range backups {
		x, err := readIndex(ctx, r.store, b)
		switch {
		case err == nil:
			v.add(b, x)
		case r.isLoss(ctx, err):
			v.faults[b.ID] = err
		default:
			return nil, err
		}
	}
	if v.sizes, err = r.dataSizes(ctx); err != nil {
		return nil, err
	}
	v.marked, err = r.knownDamage(ctx)
	return v, err
}

func (v *inventory) add(b Backup, x *index) {
	items := make([]*item, len(x.Blobs))
	for i, blob := range x.Blobs {
		if v.items[blob.Sum] == nil {
			v.items[blob.Sum] = new(blob.item())
		}
		items[i] = v.items[blob.Sum]
	}
	v.blobs[b.ID] = items
	v.faults[b.ID] = v.r.checkOrigin(b, x)
}

func (r *Repository) dataSizes(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	return sizes, r.store.List(ctx, dataPrefix, func(o Object) error {
		sizes[o.Name] = o.Size
		return nil
	})
}

// damage says what is known to be wrong with the bytes of an object, or returns "".
func (v *inventory) damage(name string) string {
	if damage, read := v.read[name]; read || !v.marked[name] {
		return damage
	}
	return errDamaged.Error()
}

// blobDamage is like damage, and also consults the listing.
func (v *inventory) blobDamage(b *item) string {
	switch size, listed := v.sizes[b.name]; {
	case !listed:
		return errMissing.Error()
	case size != b.size:
		return errDamaged.Error()
	}
	return v.damage(b.name)
}

// intact reports whether no damage to a backup is known.
func (v *inventory) intact(b Backup) bool {
	damaged := func(blob *item) bool { return v.blobDamage(blob) != "" }
	return v.faults[b.ID] == nil && !slices.ContainsFunc(v.blobs[b.ID], damaged)
}

// readBack reads objects and compares their hashes. It calls done with the bytes read so far and
// their total.
func (v *inventory) readBack(ctx context.Context, items []*item, done func(byteCount, of int64)) error {
	var mu sync.Mutex
	total, read := sizeOf(items), int64(0)
	group, reading := errgroup.WithContext(ctx)
	group.SetLimit(downloads)
	for _, it := range items {
		if reading.Err() != nil {
			break
		}
		group.Go(func() error {
			damage, err := v.r.checkObject(reading, it)
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			v.read[it.name] = damage
			read += it.size
			done(read, total)
			return nil
		})
	}
	return cmp.Or(group.Wait(), ctx.Err())
}

func sizeOf(items []*item) (size int64) {
	for _, it := range items {
		size += it.size
	}
	return size
}

// checkObject describes the damage to an object, or returns "" if it is intact. An error means that
// the object could not be checked.
func (r *Repository) checkObject(ctx context.Context, it *item) (string, error) {
	data, err := r.store.Get(ctx, it.name, maxBlobObject)
	switch {
	case missing(err):
		return errMissing.Error(), nil
	case err != nil && r.isLoss(ctx, err):
		return "cannot be read: " + err.Error(), nil
	case err != nil:
		return "", err
	case sha256.Sum256(data) != it.sum:
		return errDamaged.Error(), nil
	}
	return "", nil
}

// isLoss reports whether a read has failed because of the object, and not because of the network.
// In a directory that includes a bad sector.
func (r *Repository) isLoss(ctx context.Context, err error) bool {
	return isDestroyed(err) || ctx.Err() == nil && !Remote(r.String()) && !errors.Is(err, ErrNoMarker)
}

// mark brings the markers of the backups, and of the objects that were read, up to date. A missing
// object needs none.
func (v *inventory) mark(ctx context.Context) error {
	wanted := map[string]bool{}
	for name, damage := range v.read {
		wanted[name] = damage != "" && damage != errMissing.Error()
	}
	for _, b := range v.backups {
		wanted[backupPrefix+b.ID] = !v.intact(b)
	}
	for _, name := range slices.Sorted(maps.Keys(wanted)) {
		var err error
		if wanted[name] && !v.marked[name] {
			err = v.r.putMarker(ctx, damageMarker(name))
		} else if !wanted[name] && v.marked[name] {
			err = v.r.store.Delete(ctx, damageMarker(name))
		}
		if err != nil {
			return err
		}
		v.marked[name] = wanted[name]
	}
	return nil
}

// delete deletes an object together with its marker.
func (v *inventory) delete(ctx context.Context, name string) error {
	if err := v.r.store.Delete(ctx, name); err != nil || !v.marked[name] {
		return err
	}
	return v.r.store.Delete(ctx, damageMarker(name))
}
