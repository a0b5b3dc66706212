//go:build !unix

package spam

import "time"

// cpuTime falls back to wall-clock time on this platform.
func cpuTime() time.Duration { return time.Duration(time.Now().UnixNano()) }
