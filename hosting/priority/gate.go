package priority

import (
	"context"
	"runtime"
	"sync"
	"time"
)

const (
	// maxPause bounds a pause. The next begins only after as long again as it has lasted, so sites
	// keep half of the time whatever mail does.
	maxPause = 20 * time.Millisecond
	// linger bridges the gap between an answer and a nearby client's next command.
	linger = time.Millisecond
	// Sites are busy once they are a burst ahead of one turn in each turnTime on every core.
	turnTime = 4 * time.Millisecond
	burst    = 100 * time.Millisecond
)

// cores is read at the start, before a node adds processors for the threads that wait for its disk.
var cores = runtime.GOMAXPROCS(0)

// Gate pauses sites for mail, which never waits for them.
type Gate struct {
	turn  time.Duration
	cores chan struct{} // a token for each that computes

	mu       sync.Mutex
	commands int           // being worked on
	wanted   time.Time     // until when mail wants the processor
	booked   time.Time     // until when the sites' turns would last
	rested   time.Time     // when the next pause may begin
	resume   chan struct{} // nil but in a pause
}

// NewGate returns an open gate.
func NewGate() *Gate {
	return &Gate{turn: turnTime / time.Duration(cores), cores: make(chan struct{}, max(1, cores-1))}
}

// Compute is [Gate.Yield] for a turn of a long computation, such as a query. These leave one core
// free, or mail would wait to be noticed.
func (g *Gate) Compute(ctx context.Context) (end func()) {
	select {
	case g.cores <- struct{}{}:
		g.Yield()
		return func() { <-g.cores }
	case <-ctx.Done():
		return func() {}
	}
}

// Yield is called before each turn of a site: a request, or a piece of a large answer.
func (g *Gate) Yield() {
	g.mu.Lock()
	now := time.Now()
	ahead := min(max(0, g.booked.Sub(now))+g.turn, 2*burst)
	g.booked = now.Add(ahead)
	if g.resume == nil && ahead > burst && now.Before(g.wanted) && !now.Before(g.rested) {
		g.resume = make(chan struct{})
		go g.pause(now)
	}
	resume := g.resume
	g.mu.Unlock()
	if resume != nil {
		<-resume
	}
}

func (g *Gate) pause(begun time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for time.Now().Before(g.wanted) && time.Since(begun) < maxPause {
		g.mu.Unlock()
		time.Sleep(linger)
		g.mu.Lock()
	}
	close(g.resume)
	g.resume, g.rested = nil, time.Now().Add(time.Since(begun))
}

// begin claims one pause at most: a command that takes longer mostly waits, as for the DNS.
func (g *Gate) begin() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.commands++
	g.wanted = time.Now().Add(maxPause)
}

func (g *Gate) end() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.commands--; g.commands == 0 {
		g.wanted = time.Now().Add(linger)
	}
}
