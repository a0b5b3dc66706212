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

// processorsForDisk is added to GOMAXPROCS so that goroutines blocked on the disk do not idle a
// core: Go counts a goroutine in fsync as running until its monitor notices. On two cores this
// raises message throughput by a third.
const processorsForDisk = 2

// tuneRuntime tunes the Go runtime for a server. GOMAXPROCS and GOGC in the environment take
// precedence.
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

// maxHeadroom is the amount of garbage, in bytes, that may accumulate on a small heap. With Go's
// default, a node under load would collect dozens of times a second.
const maxHeadroom = 16 << 20

// paceCollector sets GOGC for the heap that is live, now and after each collection.
func paceCollector(headroom uint64) {
	debug.SetGCPercent(gcPercent(readMetric("/gc/heap/live:bytes"),
		readMetric("/gc/scan/heap:bytes"), headroom))
	runtime.AddCleanup(new(*byte), paceCollector, headroom)
}

// largeHeap is the size in bytes beyond which a heap may no longer double between collections.
const largeHeap = 128 << 20

// gcPercent returns the GOGC value for a heap. It is below Go's default of 100 only if the heap is
// large, or mostly pointer-free buffers such as the search index's, which are cheap to collect.
func gcPercent(live, scannable, headroom uint64) int {
	garbage := max(headroom, min(live, 2*scannable, largeHeap))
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
			runtime.GC() // sync.Pool contents are freed only by the second collection
			debug.FreeOSMemory()
			released = now
		}
		before = now
	}
}

// releaseStartup gives back the memory that only the start of the process needed.
var releaseStartup = sync.OnceFunc(debug.FreeOSMemory)

func readMetric(name string) uint64 {
	sample := []metrics.Sample{{Name: name}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// machineMemory returns the machine's RAM in bytes, or 0 if it is unknown.
func machineMemory() (size uint64) {
	text, _ := os.ReadFile("/proc/meminfo")
	fmt.Sscanf(string(text), "MemTotal: %d kB", &size)
	return size << 10
}
