//go:build amd64 || arm64

package sandbox

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	niceness     = 10
	spareThreads = 512
)

// Enter confines all threads of this process and limits it to memory bytes. It reports whether
// Landlock is in effect.
func Enter(memory int64) (landlock bool, err error) {
	runtime.LockOSThread() // no_new_privs is per thread until the filter is synchronised
	defer runtime.UnlockOSThread()
	if err := closeStrays(); err != nil {
		return false, fmt.Errorf("close descriptors: %w", err)
	}
	if err := limit(uint64(memory)); err != nil {
		return false, fmt.Errorf("set resource limits: %w", err)
	}
	if landlock, err = denyFiles(); err != nil {
		return false, fmt.Errorf("apply Landlock: %w", err)
	}
	if err := filterCalls(); err != nil {
		return false, fmt.Errorf("apply seccomp, which applications need: %w", err)
	}
	return landlock, nil
}

// closeStrays closes descriptors inherited through exec, and sockets that libraries opened during
// initialisation. The standard streams and the runtime's own descriptors stay open.
func closeStrays() error {
	open, err := os.ReadDir("/proc/self/fd")
	for _, entry := range open {
		fd, _ := strconv.Atoi(entry.Name())
		flags, closed := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0)
		_, noSocket := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
		if fd > unix.Stderr && closed == nil && (flags&unix.FD_CLOEXEC == 0 || noSocket == nil) {
			unix.Close(fd)
		}
	}
	return err
}

func limit(memory uint64) error {
	// Only the priority of a process group covers all threads.
	if err := unix.Setpgid(0, 0); err != nil {
		return err
	}
	// These fail where the priority is lower already, or /proc is read-only.
	_ = unix.Setpriority(unix.PRIO_PGRP, 0, niceness)
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0)
	return errors.Join(
		limitThreads(),
		unix.Setrlimit(unix.RLIMIT_DATA, &unix.Rlimit{Cur: memory, Max: memory}),
		unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}),
		unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0),
	)
}

// limitThreads prevents the process from exhausting the service's threads, which would crash the
// node. The kernel counts all of the user's threads, so the limit is set above the machine's
// current count.
func limitThreads() error {
	var machine unix.Sysinfo_t
	var old unix.Rlimit
	err := errors.Join(unix.Sysinfo(&machine), unix.Getrlimit(unix.RLIMIT_NPROC, &old))
	if err != nil {
		return err
	}
	most := min(old.Cur, uint64(machine.Procs)+spareThreads)
	return unix.Setrlimit(unix.RLIMIT_NPROC, &unix.Rlimit{Cur: most, Max: most})
}

// denyFiles applies a Landlock ruleset without any rule.
func denyFiles() (applied bool, err error) {
	const firstVersion = unix.LANDLOCK_ACCESS_FS_MAKE_SYM<<1 - 1
	handled := uint64(firstVersion)
	ruleset, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET,
		uintptr(unsafe.Pointer(&handled)), unsafe.Sizeof(handled), 0)
	if errno == 0 {
		defer unix.Close(int(ruleset))
		_, _, errno = syscall.AllThreadsSyscall(unix.SYS_PRCTL, unix.PR_SET_NO_NEW_PRIVS, 1, 0)
	}
	if errno == 0 {
		_, _, errno = syscall.AllThreadsSyscall(unix.SYS_LANDLOCK_RESTRICT_SELF, ruleset, 0, 0)
	}
	switch errno {
	case 0, unix.ENOSYS, unix.ENOTSUP, unix.EPERM: // not in this kernel, cgo build or container
		return errno == 0, nil
	}
	return false, errno
}
