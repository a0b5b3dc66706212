package main

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"
)

// processorsForDisk is how many goroutines may wait for the disk without keeping others from a
// core: Go counts one that is inside fsync as running, until it notices. On two cores this is worth
// a third more messages a second.
const processorsForDisk = 2

// tuneRuntime fits Go's runtime to a server, unless the environment says what is wanted.
var tuneRuntime = sync.OnceFunc(func() {
	slackenTimers()
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + processorsForDisk)
	}
	if os.Getenv("GOGC") == "" {
		paceCollector(min(maxHeadroom, machineMemory()/64))
		go releaseWhenIdle()
	}
})

// maxHeadroom is how much garbage may gather beside a small heap. At Go's default a node under load
// would collect dozens of times a second.
const maxHeadroom = 16 << 20

// paceCollector sets GOGC for the heap that is live, now and after each collection.
func paceCollector(headroom uint64) {
	debug.SetGCPercent(gcPercent(readMetric("/gc/heap/live:bytes"),
		readMetric("/gc/scan/heap:bytes"), headroom))
	runtime.AddCleanup(new(*byte), paceCollector, headroom)
}

// gcPercent is below Go's 100 only for a heap of mostly buffers, such as those of the search index:
// a collection costs by what has pointers.
func gcPercent(live, scannable, headroom uint64) int {
	garbage := max(headroom, min(live, 2*scannable))
	return int(max(50, min(400, 100*garbage/max(live, 1))))
}

const (
	idlePeriod = 5 * time.Second
	idleBytes  = 4 << 20 // a node that allocates less in a period is idle
)

// releaseWhenIdle gives memory back to the system once a load is over.
func releaseWhenIdle() {
	var before, released uint64
	for range time.Tick(idlePeriod) {
		now := readMetric("/gc/heap/allocs:bytes")
		if now-before < idleBytes && now-released > maxHeadroom {
			runtime.GC() // pools let go at the second collection
			debug.FreeOSMemory()
			released = now
		}
		before = now
	}
}

func readMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// machineMemory is in bytes; 0: not known.
func machineMemory() (size uint64) {
	text, _ := os.ReadFile("/proc/meminfo")
	fmt.Sscanf(string(text), "MemTotal: %d kB", &size)
	return size << 10
}
