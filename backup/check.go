package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
)

// Checked is the result of [Repository.Verify] and [Repository.Check].
type Checked struct {
	Backups  int      `json:"backups"`
	Objects  int      `json:"objects"` // those that were read
	Octets   int64    `json:"octets"`
	Problems []string `json:"problems"`
	Damaged  []string `json:"damaged"`          // backups that cannot be restored
	Ranges   []Range  `json:"ranges,omitempty"` // see [Repository.CheckLog]
	// Unrestorable says why the newest state cannot be restored, if so.
	Unrestorable string `json:"unrestorable,omitempty"`
	// Unrecorded says why the damage could not be marked for the next backup, if so.
	Unrecorded string `json:"unrecorded,omitempty"`
	// Cursor is [Share.After] for the next check. It is empty once the last object has been read.
	Cursor string `json:"cursor,omitempty"`
}

// Share selects the objects that [Repository.Verify] reads. The zero value selects all.
type Share struct {
	Parts int    // read one of this many parts
	Least int64  // but at least this many bytes
	After string // begin after this hash
}

// requestBytes is charged to a share for each request, which bounds their number too.
const requestBytes = 16 << 10

// choose returns the items of the share, and the cursor after them. Their order is that of their
// hashes, so it does not depend on what has been added or pruned since the last share.
func (s Share) choose(items []*item) (chosen []*item, cursor string) {
	budget := max(s.Least, (sizeOf(items)+int64(len(items))*requestBytes)/int64(max(s.Parts, 1)))
	slices.SortFunc(items, func(a, b *item) int { return bytes.Compare(a.sum[:], b.sum[:]) })
	items = slices.DeleteFunc(items, func(it *item) bool { return it.sum.String() <= s.After })
	for i, it := range items {
		budget -= it.size + requestBytes
		if budget <= 0 && i+1 < len(items) {
			return items[:i+1], it.sum.String()
		}
	}
	return items, ""
}

// Verify checks the signatures and indexes of all backups, that all their objects exist, and that
// the log has no gap. It reads a share of the objects back, and marks what is damaged, so that the
// next backup replaces it. It needs no key. It calls done with the bytes read so far and the total.
func (r *Repository) Verify(ctx context.Context, share Share, done func(byteCount, of int64)) (Checked, error) {
	all, err := r.listAll(ctx)
	if err != nil {
		return Checked{}, err
	}
	items, cursor := share.choose(slices.AppendSeq(itemsOf(all.segments), maps.Values(all.items)))
	if err := all.readBack(ctx, items, done); err != nil {
		return Checked{}, err
	}
	if len(all.findings().Problems) > 0 { // what is missing may have been pruned meanwhile
		read := all.read
		if all, err = r.listAll(ctx); err != nil {
			return Checked{}, err
		}
		all.read = read
	}
	found := all.findings()
	found.Cursor = cursor
	all.finish(ctx, items, &found)
	found.Unrestorable, err = all.tryNewest(ctx)
	if found.Unrestorable != "" && len(found.Problems) == 0 {
		found.Problems = append(found.Problems, found.Unrestorable)
	}
	return found, err
}

// listing is the inventory of a whole store.
type listing struct {
	*inventory
	unparsed []error // manifests
	segments []Segment
}

func (r *Repository) listAll(ctx context.Context) (l listing, err error) {
	var backups []Backup
	if backups, l.unparsed, err = r.List(ctx); err != nil {
		return l, err
	}
	if l.inventory, err = r.takeInventory(ctx, backups); err != nil {
		return l, err
	}
	l.segments, err = r.Segments(ctx)
	return l, err
}

func (l listing) findings() Checked {
	found := l.judgeBackups()
	l.judgeLog(l.segments, &found)
	for _, err := range l.unparsed {
		found.Problems = append(found.Problems, err.Error())
	}
	return found
}

// tryNewest says why a restore of the newest state would fail or be incomplete, or returns "".
func (l listing) tryNewest(ctx context.Context) (string, error) {
	p, err := l.r.Locate(ctx, "")
	_, unparsed := errors.AsType[*damagedBackup](err)
	is := func(refusal error) bool { return errors.Is(err, refusal) }
	switch {
	case unparsed, slices.ContainsFunc([]error{ErrNone, ErrRange, errHistories}, is):
		return err.Error(), nil
	case err != nil:
		return "", err
	case l.faults[p.Backup.ID] != nil:
		return l.faults[p.Backup.ID].Error(), nil
	case !l.intact(p.Backup):
		return fmt.Sprintf("backup %s is damaged", p.Backup.ID), nil
	case len(p.Backup.Lacks) > 0:
		return p.Backup.Incomplete().Error(), nil
	}
	for _, s := range p.segments {
		if l.damage(s.name()) != "" {
			return s.errDamaged().Error(), nil
		}
	}
	return "", nil
}

// Check is like [Repository.Verify] for all objects of some backups, without the log.
func (r *Repository) Check(ctx context.Context, backups []Backup, done func(byteCount, of int64)) (Checked, error) {
	v, err := r.takeInventory(ctx, backups)
	if err != nil {
		return Checked{}, err
	}
	items := slices.Collect(maps.Values(v.items))
	if err := v.readBack(ctx, items, done); err != nil {
		return Checked{}, err
	}
	found := v.judgeBackups()
	v.finish(ctx, items, &found)
	return found, nil
}

// CheckLog verifies the hash of each segment and looks for gaps. It adds its findings to the result
// of [Repository.Check], with the ranges that the intact backups and segments can restore.
func (r *Repository) CheckLog(ctx context.Context, backups []Backup, found *Checked) error {
	segments, err := r.Segments(ctx)
	if err != nil {
		return err
	}
	v := &inventory{r: r, backups: backups, read: map[string]string{}}
	items := itemsOf(segments)
	if err := v.readBack(ctx, items, func(_, _ int64) {}); err != nil {
		return err
	}
	found.Objects += len(items)
	found.Octets += sizeOf(items)
	v.judgeLog(segments, found)
	return nil
}

// itemsOf returns the segments that have content.
func itemsOf(segments []Segment) (items []*item) {
	for _, s := range segments {
		if !s.isHeartbeat() {
			items = append(items, new(s.item()))
		}
	}
	return items
}

// finish counts the objects that were read, and marks the damage.
func (v *inventory) finish(ctx context.Context, read []*item, found *Checked) {
	found.Objects = len(read)
	found.Octets = sizeOf(read)
	if err := v.mark(ctx); err != nil && len(found.Problems) > 0 {
		found.Unrecorded = err.Error()
	}
}

func (v *inventory) judgeBackups() Checked {
	found := Checked{Backups: len(v.backups), Problems: []string{}, Damaged: []string{}}
	for _, blob := range v.items {
		if damage := v.blobDamage(blob); damage != "" {
			found.Problems = append(found.Problems, blob.name+" "+damage)
		}
	}
	for _, b := range v.backups {
		if err := v.faults[b.ID]; err != nil {
			found.Problems = append(found.Problems, err.Error())
		}
		if !v.intact(b) {
			found.Damaged = append(found.Damaged, b.ID)
		}
	}
	slices.Sort(found.Problems)
	slices.Sort(found.Damaged)
	return found
}

// judgeLog reports damaged segments and every gap in the log, even from a time when shipping was off.
// A log that precedes every backup is no gap; pruning deletes it within a week.
func (v *inventory) judgeLog(segments []Segment, found *Checked) {
	var intact []Segment
	for _, s := range segments {
		if v.damage(s.name()) == "" {
			intact = append(intact, s)
		} else {
			found.Problems = append(found.Problems, s.errDamaged().Error())
		}
	}
	all := link(intact, slices.DeleteFunc(slices.Clone(v.backups), func(b Backup) bool {
		return slices.Contains(found.Damaged, b.ID)
	}))
	found.Ranges = all.ranges()

	needed := all.where(func(c chain) bool { return !c.precedes(v.backups) })
	found.Problems = append(found.Problems, needed.gaps()...)
}

// Probe looks at a backup with three small requests. It says whether its manifest or its index is
// gone or replaced, or whether it is marked as damaged; otherwise it returns "".
func (r *Repository) Probe(ctx context.Context, b Backup) (problem string, _ error) {
	manifest, err := r.store.Get(ctx, backupPrefix+b.ID, maxBackupObject)
	if missing(err) {
		return fmt.Sprintf("backup %s is missing", b.ID), nil
	} else if err != nil {
		return "", err
	}
	if stored, err := decodeBackup(backupPrefix+b.ID, manifest); err != nil || stored.Index != b.Index {
		return fmt.Sprintf("the manifest of backup %s was changed", b.ID), nil
	}
	beside, err := listNames(ctx, r.store, path.Dir(b.Index.object())+"/")
	if err != nil {
		return "", err
	}
	_, err = r.store.Get(ctx, damageMarker(backupPrefix+b.ID), maxBackupObject)
	switch {
	case err == nil, !slices.Contains(beside, b.Index.String()):
		return fmt.Sprintf("backup %s is damaged", b.ID), nil
	case missing(err):
		return "", nil
	}
	return "", err
}
