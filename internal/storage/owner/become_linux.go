package owner

import (
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// kept are the capabilities that stay, so that a command reads and writes the files that root named,
// and listens where root would.
var kept = []uintptr{unix.CAP_DAC_OVERRIDE, unix.CAP_NET_BIND_SERVICE}

// Become starts this program again as the user, in the same process and with the same arguments.
// It returns only if that fails, and the caller must exit then.
//
// Capabilities belong to a thread, and a program that uses cgo cannot change those of all its
// threads. So one thread changes its credentials, and its exec replaces the others.
func (u User) Become() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	runtime.LockOSThread()
	if err := unix.Prctl(unix.PR_SET_KEEPCAPS, 1, 0, 0, 0); err != nil {
		return os.NewSyscallError("prctl", err)
	}
	if err := u.setThreadIDs(); err != nil {
		return err
	}
	if err := keepCapabilities(); err != nil {
		return os.NewSyscallError("capset", err)
	}
	return os.NewSyscallError("exec", syscall.Exec(program, os.Args, os.Environ()))
}

func (u User) setThreadIDs() error {
	groups := make([]uint32, len(u.Groups))
	for i, gid := range u.Groups {
		groups[i] = uint32(gid)
	}
	uid, gid := uintptr(u.UID), uintptr(u.Groups[0])
	_, _, errno := unix.RawSyscall(unix.SYS_SETGROUPS, uintptr(len(groups)),
		uintptr(unsafe.Pointer(&groups[0])), 0)
	if errno == 0 {
		_, _, errno = unix.RawSyscall(unix.SYS_SETRESGID, gid, gid, gid)
	}
	if errno == 0 {
		_, _, errno = unix.RawSyscall(unix.SYS_SETRESUID, uid, uid, uid)
	}
	if errno != 0 {
		return errno
	}
	return nil
}

// keepCapabilities drops all but those in kept, and makes these ambient, which outlasts an exec.
func keepCapabilities() error {
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData
	if err := unix.Capget(&header, &sets[0]); err != nil {
		return err
	}
	var mask uint32
	for _, capability := range kept {
		mask |= sets[0].Permitted & (1 << capability)
	}
	sets = [2]unix.CapUserData{{Effective: mask, Permitted: mask, Inheritable: mask}}
	err := unix.Capset(&header, &sets[0])
	for _, capability := range kept {
		if err == nil && mask&(1<<capability) != 0 {
			err = unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_RAISE, capability, 0, 0)
		}
	}
	return err
}

// WithoutCapabilities calls start on a thread from which programs inherit no capability. A command in
// the owner's own settings must not get those that root has lent to this process.
func WithoutCapabilities(start func() error) error {
	result := make(chan error)
	go func() {
		runtime.LockOSThread() // the thread ends with the goroutine
		if err := unix.Prctl(unix.PR_CAP_AMBIENT, unix.PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0); err != nil {
			result <- os.NewSyscallError("prctl", err)
			return
		}
		result <- start()
	}()
	return <-result
}
