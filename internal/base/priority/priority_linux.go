package priority

import (
	"runtime"
	"syscall"
)

// Lower locks the calling goroutine to its thread, and sets that thread's niceness. The thread exits
// with the goroutine.
func Lower(niceness int) {
	runtime.LockOSThread()
	_ = syscall.Setpriority(syscall.PRIO_PROCESS, syscall.Gettid(), niceness) // refused if the process is nicer already
}
