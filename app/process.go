package app

import (
	"cmp"
	"context"
	"sync"
	"time"

	"trivet/app/wire"
)

// idleTime is how long a child without events lives.
const idleTime = 5 * time.Minute

// frameCost estimates the memory of a queued frame, excluding its data.
const frameCost = 256

// process is a child that runs a program, and the events in it.
type process struct {
	runner *Runner
	pipes  *pipes
	ctx    context.Context
	kill   context.CancelCauseFunc

	loaded   chan struct{} // closed once handlers and loadErr are set
	handlers []string
	loadErr  error

	mu       sync.Mutex
	events   map[uint32]*event
	lastID   uint32
	lastUsed time.Time
	retired  bool // accepts no new events and exits after the last
	outbox   []wire.Frame
	queued   int64 // bytes in the outbox
	wake     chan struct{}
}

func startProcess(r *Runner) (_ *process, err error) {
	p := &process{runner: r, loaded: make(chan struct{}), events: map[uint32]*event{},
		lastUsed: time.Now(), wake: make(chan struct{}, 1)}
	p.ctx, p.kill = context.WithCancelCause(context.Background())
	if p.pipes, err = spawn(p.ctx, r.pool.executable); err != nil {
		return nil, err
	}
	go p.read()
	go p.write()
	return p, nil
}

// read dispatches the child's frames to their events. When the child exits, it fails the remaining
// events.
func (p *process) read() {
	for {
		f, err := wire.Read(p.pipes.out, p.runner.maxFrame())
		if err != nil {
			break
		}
		p.mu.Lock()
		e := p.events[f.Event]
		p.mu.Unlock()
		if e != nil {
			e.receive(f)
		}
	}
	death := p.pipes.reap(p.runner.Limits.exceeded(ChildMemory))
	death = cmp.Or(context.Cause(p.ctx), death)
	p.kill(death)
	p.runner.pool.remove(p)
	p.mu.Lock()
	left := p.events
	p.events = nil
	p.mu.Unlock()
	for _, e := range left {
		e.end(death)
	}
}

func (p *process) write() {
	tick := time.Tick(idleTime / 5)
	for {
		select {
		case <-p.ctx.Done():
			return
		case <-tick:
			if p.idleFor() > idleTime {
				p.retire()
			}
		case <-p.wake:
			p.mu.Lock()
			frames := p.outbox
			p.outbox, p.queued = nil, 0
			p.mu.Unlock()
			for _, f := range frames {
				wire.Write(p.pipes.in, f)
			}
			p.pipes.in.Flush() // read notices when the child is gone
		}
	}
}

// send queues a frame for the child without blocking.
func (p *process) send(f wire.Frame) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.queued += frameCost + f.Size(); p.queued > p.runner.Limits.of(ChildMemory) {
		p.kill(p.runner.Limits.exceeded(ChildMemory))
		return
	}
	p.outbox = append(p.outbox, f)
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// add assigns the event an ID. It returns false if the process accepts no more events.
func (p *process) add(e *event) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.retired || p.ctx.Err() != nil {
		return false
	}
	p.lastID++
	e.process, e.id, p.events[p.lastID] = p, p.lastID, e
	return true
}

func (p *process) remove(e *event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.events, e.id)
	p.lastUsed = time.Now()
	p.endIfDrained()
}

func (p *process) retire() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.retired = true
	p.endIfDrained()
}

func (p *process) endIfDrained() {
	if p.retired && len(p.events) == 0 {
		p.kill(ErrUnavailable)
	}
}

// idleFor returns how long the process has been idle, or 0 while it is starting or has events.
func (p *process) idleFor() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.events) > 0 || p.lastID == 0 {
		return 0
	}
	return time.Since(p.lastUsed)
}
