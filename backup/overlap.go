package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
)

// overlap is a pair of segments that have indexes in common. A retry or a deposed leader leaves
// pairs that agree. A clone leaves pairs that differ, until it is noticed.
type overlap struct{ first, second Segment }

// checkOverlaps returns an error if the log up to p mixes two histories.
func (r *Repository) checkOverlaps(ctx context.Context, p Point) error {
	for _, o := range p.overlaps {
		last := min(o.first.Last, o.second.Last, p.Index)
		if last < p.Backup.Applied || o.second.After >= p.Index {
			continue
		}
		a, errA := r.readEntries(ctx, o.first, o.second.After, last)
		b, errB := r.readEntries(ctx, o.second, o.second.After, last)
		switch err := errors.Join(errA, errB); {
		case errors.Is(err, errSegmentDamaged), errors.Is(err, ErrKey): // the replay reports a segment that it needs
		case err != nil:
			return err
		case !slices.EqualFunc(a, b, func(a, b Entry) bool { return a.Index == b.Index && bytes.Equal(a.Data, b.Data) }):
			return fmt.Errorf("%w: after index %d, one goes on to %s and one to %s; "+
				"select a backup, or the last common state as %s@%d", errHistories, o.second.After,
				localTime(o.first.Until), localTime(o.second.Until), p.Backup.ID, max(o.second.After, p.Backup.Applied))
		}
	}
	return nil
}

// readEntries returns the entries of a segment whose index is in (after, last].
func (r *Repository) readEntries(ctx context.Context, s Segment, after, last uint64) ([]Entry, error) {
	entries, err := r.readSegment(ctx, s)
	return slices.DeleteFunc(entries, func(e Entry) bool { return e.Index <= after || e.Index > last }), err
}

// Overlapping returns the segments of a lineage that have an index in common with another.
func (r *Repository) Overlapping(ctx context.Context, lineage string) (found []Segment, _ error) {
	segments, err := r.listSegments(ctx, logPrefix+lineage+"/")
	for _, c := range link(segments, nil) {
		for _, o := range c.overlaps {
			found = append(found, o.first, o.second)
		}
	}
	return found, err
}
