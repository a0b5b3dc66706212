package main

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how much later than asked a thread may be woken; Linux has 50 µs. Go's own threads
// nap for a few microseconds around each system call that blocks, and each nap ends in an
// interrupt, which is dear in a virtual machine.
const timerSlack = 250 * time.Microsecond

// slackenTimers is worth a tenth of a lone writer's time. Nothing depends on it.
func slackenTimers() {
	syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0)
}
