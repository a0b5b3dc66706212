package search

import (
	"runtime"
	"syscall"
)

// niceness lets the indexing thread use only otherwise idle CPU time.
const niceness = 15

// LowerPriority locks the calling goroutine to its thread and lowers that thread's priority. The
// thread exits with the goroutine.
func LowerPriority() {
	runtime.LockOSThread()
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, syscall.Gettid(), niceness)
}
