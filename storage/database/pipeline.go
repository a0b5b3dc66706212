package database

import (
	"context"
	"slices"
	"sync"
)

// pipeline replicates the commits of a [writer], which continues on their pages meanwhile. One
// [group] of commits is proposed at a time, and the next one collects all that follow.
//
// It is also the [source] of the writer's overlay: the file, with the groups on top.
type pipeline struct {
	d *Database
	// The holder of the turn owns these.
	snap   *snapshot
	groups []*group // those that snap may lack, oldest first

	mu       sync.Mutex
	version  uint64 // of the file, after the last group that has succeeded
	open     *group // not yet proposed; may be nil
	proposed *group // may be nil
	failed   bool   // a group has failed, and so will all later ones
}

// group is a sequence of commits that share a log entry.
type group struct {
	ctx       context.Context
	changes   overlay // its base is originals
	originals savedPages
	rows      []RowChange // for the feed; nil if they are unknown

	done    chan struct{}
	version uint64
	err     error
}

// savedPages is a [source] that has only some pages of a file.
type savedPages struct {
	pages map[uint32][]byte
	count uint32
}

func (s *savedPages) size() uint32 { return s.count }

func (s *savedPages) page(number uint32, into []byte) error {
	copy(into, s.pages[number])
	return nil
}

func (p *pipeline) size() uint32 {
	if n := len(p.groups); n > 0 {
		return p.groups[n-1].changes.count
	}
	return p.snap.size()
}

func (p *pipeline) page(number uint32, into []byte) error {
	for _, g := range slices.Backward(p.groups) {
		if page := g.changes.pages[number]; page != nil {
			copy(into, page)
			return nil
		}
	}
	if number > p.snap.size() { // the lock-byte page
		clear(into)
		return nil
	}
	return p.snap.page(number, into)
}

// refresh moves to the newest version of the file, and reports whether others have changed it.
// Groups that are not yet replicated are then bound to fail, and so is the pipeline.
func (p *pipeline) refresh() (changed bool, err error) {
	for {
		before := p.replicated()
		if err := p.snap.refresh(); err != nil {
			return false, err
		}
		p.mu.Lock()
		proposed, same := p.proposed, p.snap.version == p.version
		if same || proposed == nil && p.version == before {
			defer p.mu.Unlock()
			p.drop()
			p.failed = p.failed || !same && len(p.groups) > 0
			p.version = p.snap.version
			return !same, nil
		}
		if p.mu.Unlock(); proposed != nil && p.replicated() == before {
			<-proposed.done // only its result shows whose effect the file has
		}
	}
}

// replicated returns the version of the file after the last group that has succeeded.
func (p *pipeline) replicated() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.version
}

// drop forgets the groups that are done. The snapshot must have them, or be refreshed before its
// next use.
func (p *pipeline) drop() {
	for len(p.groups) > 0 && isClosed(p.groups[0].done) {
		g := p.groups[0]
		g.changes.rebase(emptySource{}, 0, false)
		for _, page := range g.originals.pages {
			sparePages.Put((*[pageSize]byte)(page))
		}
		p.groups[0], p.groups = nil, p.groups[1:]
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (p *pipeline) broken() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed
}

// add moves the committed pages of o, which lies on the pipeline, to the open group. rows are its
// changed rows, or nil if they are unknown.
func (p *pipeline) add(ctx context.Context, o *overlay, rows []RowChange) (ticket, error) {
	if len(o.pages) == 0 && o.count == p.size() {
		return p.last(), nil
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	g := p.open
	if g == nil {
		g = &group{ctx: context.WithoutCancel(ctx), done: make(chan struct{}), rows: []RowChange{},
			originals: savedPages{map[uint32][]byte{}, p.size()}}
		g.changes = overlay{base: &g.originals, pages: map[uint32][]byte{}, budget: o.budget}
	}
	for number := range o.pages {
		if number <= g.originals.count && g.changes.pages[number] == nil {
			original := sparePages.Get().(*[pageSize]byte)[:]
			if err := p.page(number, original); err != nil {
				return ticket{}, err
			}
			g.originals.pages[number] = original
		}
	}
	if p.open == nil {
		p.open, p.groups = g, append(p.groups, g)
	}
	g.changes.absorb(o)
	if g.rows != nil && rows != nil {
		g.rows = append(g.rows, rows...)
	} else {
		g.rows = nil
	}
	return ticket{p: p, g: g, member: true}, nil
}

// last returns a ticket for all that is in the pipeline now.
func (p *pipeline) last() ticket {
	if n := len(p.groups); n > 0 {
		return ticket{p: p, g: p.groups[n-1]}
	}
	return ticket{version: p.replicated()}
}

// idlePages is the size up to which a finished group may stay in memory until the next write.
const idlePages = 64

// flush proposes the open group, unless another is under way. Whoever finishes that one sees to
// the next.
func (p *pipeline) flush() {
	p.mu.Lock()
	g, base, failed := p.open, p.version, p.failed
	if g == nil || p.proposed != nil {
		p.mu.Unlock()
		return
	}
	p.open, p.proposed = nil, g
	p.mu.Unlock()
	if g.err = ErrVersion; !failed {
		g.version, g.err = p.d.replicate(g.ctx, base, &g.changes, g.rows)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.proposed, p.failed = nil, g.err != nil; g.err == nil {
		p.version = g.version
	}
	g.changes.budget.give(g.changes.held)
	g.changes.held = 0
	large := len(g.changes.pages) > idlePages
	if close(g.done); p.open != nil {
		go p.flush()
	} else if large {
		go p.d.writer.tidy()
	}
}

// ticket stands for a position in a pipeline.
type ticket struct {
	p       *pipeline
	g       *group // nil if the position is in the file already
	member  bool   // the holder's changes are in g
	version uint64 // if g is nil
}

// wait returns the file's version once all up to the position is replicated and applied. The error
// is [ErrVersion] if the holder's work was certainly lost through no fault of its own.
func (t ticket) wait() (version uint64, err error) {
	if t.g == nil {
		return t.version, nil
	}
	t.p.flush()
	if <-t.g.done; t.g.err != nil && !t.member {
		return 0, ErrVersion
	}
	return t.g.version, t.g.err
}

// replicate proposes the changes in o, which lies on the version base, and returns the resulting
// version. rows are the changed rows for the feed, or nil.
func (d *Database) replicate(
	ctx context.Context, base uint64, o *overlay, rows []RowChange,
) (uint64, error) {
	effect, err := o.effect()
	if effect == nil {
		return base, err
	}
	frees := o.frees()
	encoded, err := effect.Encode()
	if err != nil {
		return 0, err
	}
	changes, err := packChanges(rows)
	if err != nil {
		return 0, err
	}
	if snap, ok := o.base.(*snapshot); ok {
		if err := snap.end(); err != nil { // an open read transaction keeps the WAL from being reset
			return 0, err
		}
	}
	if err := d.host.Propose(ctx, base, encoded, changes, frees); err != nil {
		return 0, err
	}
	d.newest.Store(base + 1)
	return base + 1, nil
}
