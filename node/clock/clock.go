package clock

import (
	"os"
	"strings"
	"sync"
	"time"
)

// clockVariable is for tests only: it names a file with a duration, by which the wall clock of this
// node is wrong; docs/testing.md has more.
const clockVariable = "TRIVET_CLOCK_FILE"

// New returns the wall clock: what time it is for everything that a node decides or writes down.
// How long something takes is not its business: that is measured by time.Now and time.Since.
func New() func() time.Time {
	path := os.Getenv(clockVariable)
	if path == "" {
		return time.Now
	}
	c := &wrongClock{path: path}
	return c.now
}

// wrongClock is wrong by what its file says at the moment.
type wrongClock struct {
	path string

	mu     sync.Mutex
	offset time.Duration
}

func (c *wrongClock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	if text, err := os.ReadFile(c.path); err == nil {
		if offset, err := time.ParseDuration(strings.TrimSpace(string(text))); err == nil {
			// else it is being written
			c.offset = offset
		}
	}
	// without its monotonic part, which no clock's setting moves
	return time.Now().Round(0).Add(c.offset)
}

// SecondsOfDay turns Unix time into the number of a day in UTC.
const SecondsOfDay = 24 * 60 * 60
