package main

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// timerSlack is how late the kernel may wake a thread; the Linux default is 50 µs. The Go runtime
// sleeps for a few microseconds around each blocking system call, and each sleep ends with an
// interrupt, which is expensive in a virtual machine.
const timerSlack = 250 * time.Microsecond

// slackenTimers sets the timer slack of all threads, which saves a single writer about a tenth of
// its time. A failure is harmless.
func slackenTimers() {
	syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_TIMERSLACK, uintptr(timerSlack), 0)
}

// unmapProgram drops the program's code and constants from the resident set. Initialisation touches
// those of every feature, and the kernel maps their neighbours too. The pages stay in the page cache,
// where they are the first to be reclaimed, and return when they are used. A failure is harmless.
func unmapProgram() {
	program, _ := os.Executable()
	smaps, _ := os.ReadFile("/proc/self/smaps")
	for _, m := range unchangedMappings(string(smaps), program) {
		unix.Syscall(unix.SYS_MADVISE, m.start, m.end-m.start, unix.MADV_DONTNEED)
	}
}

type mapping struct{ start, end uintptr }

// unchangedMappings returns the read-only mappings of a file that have no private pages. Dropping
// others would undo their changes, such as the relocations of a position-independent program.
func unchangedMappings(smaps, file string) (found []mapping) {
	var last mapping // zero unless the last mapping is read-only and of the file
	for line := range strings.Lines(smaps) {
		switch fields := strings.Fields(line); {
		case len(fields) < 2:
		case !strings.HasSuffix(fields[0], ":"):
			last = mapping{}
			if strings.HasPrefix(fields[1], "r-") && strings.HasSuffix(line, " "+file+"\n") && file != "" {
				fmt.Sscanf(fields[0], "%x-%x", &last.start, &last.end)
			}
		case fields[0] == "Anonymous:" && fields[1] != "0":
			last = mapping{}
		case fields[0] == "Swap:" && fields[1] == "0" && last.start < last.end:
			found = append(found, last)
		}
	}
	return found
}
