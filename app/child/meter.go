package child

import (
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"trivet/app/wire"
)

// grace is how long the engine is given to stop by itself. It cannot be interrupted while parsing
// or computing with large integers.
const grace = 100 * time.Millisecond

// meter measures the CPU time of the current turn.
type meter struct {
	mu      sync.Mutex
	running bool
	event   uint32
	origin  time.Duration // process CPU time minus the event's CPU time
	limit   time.Duration
}

func processTime() time.Duration {
	var t unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &t) // every process has this clock
	return time.Duration(t.Nano())
}

// startMeter returns a meter and starts a watchdog that exits the process if a turn does not stop.
func startMeter(node *link) *meter {
	m := &meter{}
	go func() {
		for range time.Tick(grace) {
			m.mu.Lock()
			if used := processTime() - m.origin; m.running && used > m.limit+grace {
				node.sendDone(m.event, wire.Usage{CPU: used, Exceeded: wire.LimitCPU})
				node.flush()
				os.Exit(1)
			}
			m.mu.Unlock()
		}
	}()
	return m
}

func (m *meter) begin(event uint32, used, limit time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running, m.event, m.origin, m.limit = true, event, processTime()-used, limit
}

// end stops the meter and returns the event's total CPU time.
func (m *meter) end() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.running = false
	return processTime() - m.origin
}

// over reports whether the turn is over its limit. Only the turn's goroutine may call it.
func (m *meter) over() bool { return m.running && processTime()-m.origin > m.limit }

// exempt runs work without charging its CPU time to the event.
func (m *meter) exempt(work func()) {
	defer m.begin(m.event, m.end(), m.limit)
	work()
}
