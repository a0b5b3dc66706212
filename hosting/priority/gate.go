package priority

import (
	"context"
	"runtime"
	"sync"
	"time"
)

const (
	// maxPause limits one pause. An equally long gap follows each pause, so sites always keep half
	// of the time.
	maxPause = 20 * time.Millisecond
	// linger bridges the gap between a reply and a nearby client's next command.
	linger = time.Millisecond
	// Sites count as busy once they exceed one turn per turnTime per core by more than burst.
	turnTime = 4 * time.Millisecond
	burst    = 100 * time.Millisecond
)

// cores is read at startup, before the node raises GOMAXPROCS for threads that wait on the disk.
var cores = runtime.GOMAXPROCS(0)

// Gate pauses sites for mail, which never waits for them.
type Gate struct {
	turn  time.Duration
	cores chan struct{} // one token per running computation

	mu       sync.Mutex
	commands int           // mail commands in progress
	wanted   time.Time     // mail has precedence until this time
	booked   time.Time     // until when the sites' turns would last
	rested   time.Time     // when the next pause may begin
	resume   chan struct{} // nil except during a pause
}

// NewGate returns an open gate.
func NewGate() *Gate {
	return &Gate{turn: turnTime / time.Duration(cores), cores: make(chan struct{}, max(1, cores-1))}
}

// Compute is like [Gate.Yield] for a slice of a long computation, such as a query; call end
// afterwards. Computations leave one core free, or incoming mail would not be noticed promptly.
func (g *Gate) Compute(ctx context.Context) (end func()) {
	select {
	case g.cores <- struct{}{}:
		g.Yield()
		return func() { <-g.cores }
	case <-ctx.Done():
		return func() {}
	}
}

// Yield blocks while sites are paused. Call it before each request and each piece of a large
// response.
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

// begin marks the start of a mail command. It claims at most one pause, because a longer command is
// usually waiting, for example for DNS.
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
