package pages

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

// ErrVersion means that an effect was computed on another version of the file.
var ErrVersion = errors.New("the effect was computed on another version of the database")

// Snapshot is a [Source] that can move to the newest version of its file.
type Snapshot interface {
	Source
	Refresh() error
	Version() uint64
}

// Pipeline replicates the commits of one writer, which continues on their pages meanwhile. One
// group of commits is proposed at a time, and the next one collects all that follow.
//
// It is also the [Source] of the writer's overlay: the file, with the groups on top. Only
// [Pipeline.Flush] and [Ticket.Wait] may be called by others than the writer.
type Pipeline struct {
	// Propose replicates the changes in o, which lies on the version base, and returns the resulting
	// version. rows describe those changes, or are nil.
	Propose func(ctx context.Context, base uint64, o *Overlay, rows []RowChange) (uint64, error)
	// Refused reports whether an error of Propose means that the file is unchanged and still current.
	Refused func(error) bool
	// Bulky is called, in a goroutine, when [Pipeline.Drop] would free much memory.
	Bulky func()
	// Coming returns how many others are about to commit. It is called from any goroutine.
	Coming func() int
	File   Snapshot

	groups []*group // those that File may lack, oldest first
	kept   *group   // the last that was dropped; may be nil

	mu       sync.Mutex
	version  uint64 // of the file, after the last group that has succeeded
	open     *group // not yet proposed; may be nil
	proposed *group // may be nil
	failed   bool   // a group has failed, and so will all later ones
	convoy   convoy
}

// RowChange describes a changed row for the change feed. Values are JSON values; a BLOB is
// {"base64": "…"}.
type RowChange struct {
	Table string `json:"table,omitempty"`
	Op    string `json:"op"` // insert, update, delete, or unknown if the rows were not captured
	// Row holds all values of an inserted row, or the new values of updated columns.
	Row map[string]any `json:"row,omitempty"`
	// Old holds all values of a deleted row, or the key and the old values of updated columns.
	Old map[string]any `json:"old,omitempty"`
}

// group is a sequence of commits that share a log entry.
type group struct {
	ctx       context.Context
	changes   *Overlay // its base is originals
	originals savedPages
	rows      []RowChange // for the feed; nil if they are unknown

	// Guarded by the pipeline's mutex.
	commits int
	due     bool        // it waits for no more commits
	timer   *time.Timer // makes it due; may be nil

	done    chan struct{}
	version uint64
	err     error
}

// savedPages is a [Source] that has only some pages of a file.
type savedPages struct {
	pages map[uint32][]byte
	count uint32
}

func (s *savedPages) Size() uint32 { return s.count }

func (s *savedPages) Page(number uint32, into []byte) error {
	copy(into, s.pages[number])
	return nil
}

// Size implements [Source].
func (p *Pipeline) Size() uint32 {
	if n := len(p.groups); n > 0 {
		return p.groups[n-1].changes.count
	}
	return p.File.Size()
}

// Page implements [Source].
func (p *Pipeline) Page(number uint32, into []byte) error {
	for _, g := range slices.Backward(p.groups) {
		if g.changes.has(number) {
			return g.changes.page(number, into)
		}
		if number > g.originals.count { // it was added without being written
			clear(into)
			return nil
		}
	}

	// Commits mostly change the same pages as their predecessor. The first has bytes that apply sets.
	if g := p.kept; g != nil && g.version == p.File.Version() && number > 1 && g.changes.has(number) {
		return g.changes.page(number, into)
	}
	return p.File.Page(number, into)
}

// Refresh moves to the newest version of the file, and reports whether others have changed it.
// Groups that are not yet replicated are then bound to fail, and so is the pipeline.
func (p *Pipeline) Refresh() (changed bool, err error) {
	for {
		before := p.replicated()
		if err := p.File.Refresh(); err != nil {
			return false, err
		}
		p.mu.Lock()
		proposed, same := p.proposed, p.File.Version() == p.version
		if same || proposed == nil && p.version == before {
			defer p.mu.Unlock()
			p.Drop()
			p.failed = p.failed || !same && len(p.groups) > 0
			p.version = p.File.Version()
			return !same, nil
		}
		p.mu.Unlock()
		if proposed != nil && p.replicated() == before {
			<-proposed.done // only its result shows whose effect the file has
		}
	}
}

// replicated returns the version of the file after the last group that has succeeded.
func (p *Pipeline) replicated() uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.version
}

// Drop forgets the groups that are done. The snapshot must have them, or be refreshed before its
// next use.
func (p *Pipeline) Drop() {
	for len(p.groups) > 0 && isClosed(p.groups[0].done) {
		g := p.groups[0]
		for _, page := range g.originals.pages {
			sparePages.Put((*[Size]byte)(page))
		}
		g.originals.pages = nil

		p.keep(g)
		p.groups[0], p.groups = nil, p.groups[1:]
	}
}

// keep keeps the pages of a group that is done, if they are in the file and few, and frees the earlier ones.
func (p *Pipeline) keep(g *group) {
	if p.kept != nil {
		p.kept.changes.close()
		p.kept = nil
	}

	if g.err == nil && g.changes.pages.Count() <= idlePages {
		p.kept = g
	} else {
		g.changes.close()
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

// Equals reports whether the pipeline has the same content as a snapshot of its file.
func (p *Pipeline) Equals(s Snapshot) bool {
	return len(p.groups) == 0 && p.File.Version() == s.Version()
}

// Broken reports whether a group has failed. The pipeline and its overlay must then be discarded.
func (p *Pipeline) Broken() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.failed
}

// Add moves the committed pages of o, which lies on the pipeline, to the open group. rows are its
// changed rows, or nil if they are unknown.
func (p *Pipeline) Add(ctx context.Context, o *Overlay, rows []RowChange) (Ticket, error) {
	switch {
	case o.journal.Size() > 0:
		return Ticket{}, errUnfinished
	case !o.Written() && o.count == p.Size():
		return p.Last(), nil
	case o.Large():
		return p.proposeAlone(context.WithoutCancel(ctx), o, rows)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	g := p.open
	if g == nil {
		g = &group{ctx: context.WithoutCancel(ctx), done: make(chan struct{}), rows: []RowChange{},
			originals: savedPages{map[uint32][]byte{}, p.Size()}}
		g.changes = NewOverlay(o.space)
		g.changes.base = &g.originals
	}
	for block := range o.pages.Blocks {
		if number := uint32(block + 1); number <= g.originals.count && !g.changes.has(number) {
			original := sparePages.Get().(*[Size]byte)[:]
			if err := p.Page(number, original); err != nil {
				return Ticket{}, err
			}
			g.originals.pages[number] = original
		}
	}
	if p.open == nil {
		p.open, p.groups = g, append(p.groups, g)
	}
	g.changes.absorb(o)
	g.commits++
	if g.rows != nil && rows != nil {
		g.rows = append(g.rows, rows...)
	} else {
		g.rows = nil
	}
	return Ticket{p: p, g: g, member: true}, nil
}

// proposeAlone replicates a large commit straight from its overlay, after all earlier ones. The
// writer waits, as any later commit would have to. So nothing depends on the commit, and the pipeline
// survives its refusal.
func (p *Pipeline) proposeAlone(ctx context.Context, o *Overlay, rows []RowChange) (Ticket, error) {
	g := &group{done: make(chan struct{})}
	defer close(g.done)
	g.version, g.err = p.Last().Wait()
	if g.err == nil {
		g.version, g.err = p.Propose(ctx, g.version, o, rows)
		if g.err != nil && p.Refused(g.err) {
			return Ticket{}, g.err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if g.err == nil {
		p.version = g.version
	} else {
		p.failed = true
	}
	return Ticket{p: p, g: g, member: true}, nil
}

// Last returns a ticket for all that is in the pipeline now.
func (p *Pipeline) Last() Ticket {
	if n := len(p.groups); n > 0 {
		return Ticket{p: p, g: p.groups[n-1]}
	}
	return Ticket{version: p.replicated()}
}

// idlePages is the size up to which a finished group may stay in memory until the next write.
const idlePages = 64

// gatherTime is the longest that a group waits for writers that are queued.
const gatherTime = 10 * time.Millisecond

// gathers reports whether the open group g should wait for further commits. A log entry costs as
// much as several transactions, so it waits until it has as many commits as are still coming: one
// half of the clients then works while the other half waits for the disk.
func (p *Pipeline) gathers(g *group) bool {
	wait := p.convoy.wait(g.commits)
	if g.commits < p.Coming() {
		wait = max(wait, gatherTime)
	}
	if g.due || wait <= 0 {
		return false
	}

	if g.timer == nil {
		g.timer = time.AfterFunc(wait, func() { p.hurry(g) })
	}
	return true
}

// hurry ends a group's wait for further commits.
func (p *Pipeline) hurry(g *group) {
	p.mu.Lock()
	g.due = true
	p.mu.Unlock()
	p.Flush()
}

// Flush proposes the open group, unless it waits for further commits or another is under way.
// Whoever finishes that one proposes the next.
func (p *Pipeline) Flush() {
	p.mu.Lock()
	g, base, failed := p.open, p.version, p.failed
	if g == nil || p.proposed != nil || p.gathers(g) {
		p.mu.Unlock()
		return
	}
	p.open, p.proposed = nil, g
	if g.timer != nil {
		g.timer.Stop()
	}
	p.mu.Unlock()
	began := time.Now()
	g.err = ErrVersion
	if !failed {
		g.version, g.err = p.Propose(g.ctx, base, g.changes, g.rows)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.proposed, p.failed = nil, g.err != nil
	if g.err == nil {
		p.version = g.version
	}

	behind := 0
	if p.open != nil {
		behind = p.open.commits
	}
	p.convoy.note(g.commits, behind, time.Since(began))

	g.changes.pages.Uncount()
	large := g.changes.pages.Count() > idlePages
	close(g.done)
	if p.open != nil {
		go p.Flush()
	} else if large {
		go p.Bulky()
	}
}

// Ticket stands for a position in a pipeline.
type Ticket struct {
	p       *Pipeline
	g       *group // nil if the position is in the file already
	member  bool   // the holder's changes are in g
	version uint64 // if g is nil
}

// Reached reports whether Wait would return at once.
func (t Ticket) Reached() bool { return t.g == nil || isClosed(t.g.done) }

// Wait returns the file's version once all up to the position is replicated and applied. The error
// is [ErrVersion] if the holder's work was certainly lost through no fault of its own.
func (t Ticket) Wait() (version uint64, err error) {
	if t.g == nil {
		return t.version, nil
	}
	if t.member {
		t.p.Flush()
	} else {
		t.p.hurry(t.g)
	}
	<-t.g.done
	if t.g.err != nil && !t.member {
		return 0, ErrVersion
	}
	return t.g.version, t.g.err
}
