package tier

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"trivet/internal/base/work"
	"trivet/storage/engine"
)

const (
	// KeepRetired is how long an object outlives its last use, for backups that are running and for
	// nodes that are behind. An erasure shortens it to [engine.CollectAfter].
	KeepRetired = 24 * time.Hour
	// abandonAfter is how long deletions are retried at a former destination, which may be gone.
	abandonAfter = 7 * 24 * time.Hour
	// idleFactor makes a job that found nothing to do wait this many times as long as it looked.
	idleFactor = 100
	// rescanAfter limits the age of a list of due bodies, which new mail may have come to share.
	rescanAfter = 2 * time.Minute
	// mergeFrom is the number of small objects that are merged into one.
	mergeFrom = 16
)

var backoff = work.Backoff{First: time.Second, Max: time.Minute}

// Mover does the leader's work. Two movers at once waste work, but lose nothing. It is not safe for
// concurrent use.
type Mover struct {
	// MayDelete, if set, is asked before each deletion from a folder. The deletion waits while it
	// returns false. It passes on the error of [Store.Reach].
	MayDelete func(ctx context.Context, folder Destination) (bool, error)

	store *Store
	to    place
	due   []int64
	jobs  []*job

	scanned   time.Duration // uptime at which due was listed
	justMoved bool
}

// job is one kind of work. Each has its own pace, so that a failing one does not stop the others.
// They take turns, because settle would take a running upload for an interrupted one.
type job struct {
	step     func(context.Context) (more bool, err error)
	every    time.Duration // the least pause when there is nothing to do
	next     time.Duration // uptime
	failures int
	err      error
}

// NewMover returns a mover for one term as leader.
func (s *Store) NewMover() *Mover {
	m := &Mover{store: s}
	m.jobs = []*job{{step: m.moveDue}, {step: m.rewrite}, {step: s.settle}, {step: m.sweep},
		{step: s.takeStock, every: 6 * time.Hour}}
	return m
}

// Step does a bounded amount of work, and reports whether there is more. It keeps returning a
// failure until a retry has succeeded.
func (m *Mover) Step(ctx context.Context) (more bool, err error) {
	to, err := m.store.currentPlace(ctx)
	if err != nil {
		return false, err
	}
	if to.current && !to.owned { // the original may delete its objects, so make copies
		err := m.store.Configure(ctx, to.Policy)
		return err == nil, err
	}
	if to != m.to {
		m.to, m.due, m.justMoved = to, nil, false
		for _, j := range m.jobs {
			j.next = 0
		}
	}
	for _, j := range m.jobs {
		more = j.run(ctx, m.store.engine.Uptime) || more
		err = cmp.Or(err, j.err)
	}
	return more, err
}

func (j *job) run(ctx context.Context, uptime func() time.Duration) (more bool) {
	began := uptime()
	if began < j.next {
		return false
	}
	if more, j.err = j.step(ctx); j.err != nil {
		j.failures++
		j.next = uptime() + backoff.After(j.failures)
		return false
	}
	j.failures = 0
	if !more {
		j.next = began + max(j.every, idleFactor*(uptime()-began))
	}
	return more
}

// moveDue moves one object's worth of old mail.
func (m *Mover) moveDue(ctx context.Context) (more bool, err error) {
	now := m.store.engine.Uptime()
	if now-m.scanned > rescanAfter {
		m.due = nil
	}
	if m.to.current && len(m.due) == 0 {
		if m.justMoved {
			m.justMoved = false
			return false, nil // pause, or a running import would get an object for each message
		}
		m.scanned = now
		m.due, err = m.store.due(ctx, m.to.After)
	}
	if len(m.due) == 0 {
		return false, err
	}
	n, err := m.store.move(ctx, m.to, m.due)
	m.due, m.justMoved = m.due[n:], err == nil
	if n == 0 { // the upload has failed
		m.due = nil
	}
	return true, err
}

// rewrite moves bodies out of objects that must go: for an erasure, from a former destination,
// because half of their bytes are dead, or because they are small.
func (m *Mover) rewrite(ctx context.Context) (more bool, err error) {
	const small = "o.size < 1 << 20 AND bodies BETWEEN 1 AND 100 AND NOT lost"
	messages, err := engine.List(ctx, m.store.engine, "SELECT message_id FROM "+objectTables+
		` CROSS JOIN tier_body ON object_id = o.id WHERE NOT lost AND (purge OR NOT current OR 2 * live < o.size
		OR `+small+" AND (SELECT count(*) FROM tier_object o WHERE "+small+`) >= ?) ORDER BY o.id LIMIT ?`,
		scanID, mergeFrom, objectBodies)
	if err != nil || len(messages) == 0 {
		return false, err
	}
	_, err = m.store.moveTo(ctx, m.to, messages)
	return true, err
}

// settle finishes interrupted moves, and retires the objects that are no longer needed.
func (s *Store) settle(ctx context.Context) (more bool, err error) {
	filled, err := s.objects(ctx, "state = 'filled' LIMIT 1")
	if err != nil {
		return false, err
	}
	if len(filled) > 0 {
		return true, s.releaseChunks(ctx, filled[0].id)
	}
	empty, err := s.objects(ctx, unneeded+" LIMIT 1")
	if err != nil || len(empty) == 0 {
		return false, err
	}
	return true, s.engine.Decide(ctx, s.retire, retire{})
}

// sweep deletes retired objects whose time is up. It never lists the destination, so it can delete
// only what this cluster has reserved.
func (m *Mover) sweep(ctx context.Context) (more bool, err error) {
	s := m.store
	ago := func(d time.Duration) int64 { return s.engine.Now().Add(-d).UnixMilli() }
	var b forget
	b.Objects, err = engine.List(ctx, s.engine, "SELECT id FROM "+objectTables+
		" WHERE retired AND NOT current AND retired_at < ? LIMIT 100", scanID, ago(abandonAfter))
	expired, failed := s.objects(ctx, "retired AND retired_at < iif(purge, ?, ?) ORDER BY current DESC, id LIMIT 100",
		ago(engine.CollectAfter), ago(KeepRetired))
	if err := cmp.Or(err, failed); err != nil {
		return false, err
	}
	if len(expired) == 0 {
		return m.sweepPlace(ctx)
	}
	for _, o := range expired {
		var allowed bool
		if allowed, failed = m.allows(ctx, o.place); !allowed {
			break
		}
		if failed = s.delete(ctx, o.place, o.name); failed != nil {
			break
		}
		b.Objects = append(b.Objects, o.id)
	}
	if len(b.Objects) == 0 {
		return false, failed
	}
	return true, cmp.Or(s.engine.Decide(ctx, s.forget, b), failed)
}

// sweepPlace forgets a former place that has no objects, with its credentials.
func (m *Mover) sweepPlace(ctx context.Context) (more bool, err error) {
	s := m.store
	empty, err := s.places(ctx, emptyPlace)
	if err != nil || len(empty) == 0 {
		return false, err
	}
	p := empty[0]
	allowed, unreachable := m.allows(ctx, p)
	if !allowed && unreachable == nil {
		return false, nil
	}
	if err := s.engine.Decide(ctx, s.forget, forget{Folder: p.folder}); err != nil {
		return false, err
	}
	if !allowed || !p.owned || s.vacate(ctx, p) != nil {
		s.engine.Logger().Info("this cluster no longer needs a folder of tiered storage, and has left it in place",
			"folder", p.path())
	}
	return true, nil
}

// allows reports whether the mover may call [Store.delete] for a place.
func (m *Mover) allows(ctx context.Context, p place) (bool, error) {
	if !p.owned || m.MayDelete == nil {
		return true, nil
	}
	allowed, err := m.MayDelete(ctx, Destination{p.path(), p.Access})
	if errors.Is(err, errNoMarker) && !p.current {
		return true, nil // nothing is there to delete
	}
	return allowed, err
}

// claimPrefix holds the tokens by which a second writer is noticed.
const claimPrefix = "writers/"

// vacate deletes the tokens and the marker of an empty place.
func (s *Store) vacate(ctx context.Context, p place) error {
	b, err := s.reach(ctx, p)
	if err != nil {
		return err
	}
	left, err := b.Sizes(ctx)
	for name := range left {
		if strings.HasPrefix(name, claimPrefix) {
			err = cmp.Or(err, b.Delete(ctx, name))
		}
	}
	return cmp.Or(err, b.Delete(ctx, markerName))
}

// delete removes an object, unless its place is another cluster's.
func (s *Store) delete(ctx context.Context, p place, name string) error {
	if !p.owned {
		return nil
	}
	b, err := s.reach(ctx, p)
	if errors.Is(err, errNoMarker) && !p.current {
		s.engine.Logger().Warn("a former destination of tiered storage is gone; "+
			"if it is only unmounted, delete the object yourself", "folder", p.path(), "object", name)
		return nil
	}
	if err != nil {
		return err
	}
	return b.Delete(ctx, name)
}
