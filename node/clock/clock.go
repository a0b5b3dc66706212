package clock

import (
	"os"
	"strings"
	"sync"
	"time"
)

// clockVariable names an environment variable for tests. Its value is the path of a file that
// contains an offset for this node's wall clock; see docs/testing.md.
const clockVariable = "TRIVET_CLOCK_FILE"

// New returns the node's wall clock, which supplies the time for everything that the node decides
// or stores. Measure durations with time.Now and time.Since instead.
func New() func() time.Time {
	path := os.Getenv(clockVariable)
	if path == "" {
		return time.Now
	}
	c := &wrongClock{path: path}
	return c.now
}

// wrongClock adds the offset that its file currently contains to the system time.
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
			// A parse error means that the file is being written; keep the old offset then.
			c.offset = offset
		}
	}
	// Strip the monotonic reading, which setting a real clock would not affect.
	return time.Now().Round(0).Add(c.offset)
}

// SecondsOfDay is the number of seconds in a day. Dividing Unix time by it gives the UTC day
// number.
const SecondsOfDay = 24 * 60 * 60
