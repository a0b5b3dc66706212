//go:build amd64 || arm64

package sandbox

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"unsafe"

	"golang.org/x/sys/unix"
)

// harmless lists the system calls that are allowed with any arguments.
var harmless = []uint32{
	unix.SYS_READ, unix.SYS_WRITE, unix.SYS_CLOSE, unix.SYS_EPOLL_PWAIT, unix.SYS_FUTEX,
	unix.SYS_CLOCK_GETTIME, unix.SYS_GETTIMEOFDAY, unix.SYS_NANOSLEEP, unix.SYS_SCHED_YIELD,
	unix.SYS_MUNMAP, unix.SYS_MADVISE, unix.SYS_BRK, unix.SYS_GETRANDOM,
	unix.SYS_RT_SIGACTION, unix.SYS_RT_SIGPROCMASK, unix.SYS_RT_SIGRETURN, unix.SYS_SIGALTSTACK,
	unix.SYS_RESTART_SYSCALL, unix.SYS_GETPID, unix.SYS_GETTID, unix.SYS_EXIT, unix.SYS_EXIT_GROUP,
	unix.SYS_SET_ROBUST_LIST, unix.SYS_RSEQ, // glibc's threads, in a build with cgo
}

var architectures = map[string]uint32{
	"amd64": unix.AUDIT_ARCH_X86_64,
	"arm64": unix.AUDIT_ARCH_AARCH64,
}

// Offsets in struct seccomp_data.
const (
	offsetNumber       = 0
	offsetArchitecture = 4
	offsetArguments    = 16
)

type program = []unix.SockFilter

var (
	allow = unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW}
	// ENOSYS makes libraries fall back, as glibc does from clone3 to clone.
	deny = unix.SockFilter{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(unix.ENOSYS)}
)

func load(offset uint32) unix.SockFilter {
	return unix.SockFilter{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}
}

// expect returns instructions that deny the call unless the accumulator equals value.
func expect(value uint32) program {
	return program{{Code: unix.BPF_JMP | unix.BPF_JEQ, K: value, Jt: 1}, deny}
}

// argument returns instructions that deny the call unless the masked argument equals value.
func argument(index, mask, value uint32) program {
	masked := program{load(offsetArguments + 8*index), {Code: unix.BPF_ALU | unix.BPF_AND, K: mask}}
	return append(masked, expect(value)...)
}

// permit allows a system call that meets the conditions.
func permit(call uint32, conditions ...program) program {
	body := append(slices.Concat(conditions...), allow)
	skip := unix.SockFilter{Code: unix.BPF_JMP | unix.BPF_JEQ, K: call, Jf: uint8(len(body))}
	return append(program{skip}, body...)
}

func filter() program {
	p := append(program{load(offsetArchitecture)}, expect(architectures[runtime.GOARCH])...)
	p = append(p, load(offsetNumber))
	for _, call := range harmless {
		p = append(p, permit(call)...)
	}
	const uncounted = unix.MAP_SHARED | unix.MAP_GROWSDOWN // by RLIMIT_DATA
	notExecutable := argument(2, unix.PROT_EXEC, 0)
	return slices.Concat(p,
		permit(unix.SYS_MMAP, notExecutable, argument(3, uncounted, 0)),
		permit(unix.SYS_MPROTECT, notExecutable),
		permit(unix.SYS_CLONE, argument(0, unix.CLONE_THREAD, unix.CLONE_THREAD)),
		permit(unix.SYS_TGKILL, argument(0, ^uint32(0), uint32(os.Getpid()))),
		program{deny},
	)
}

func filterCalls() error {
	p := filter()
	header := unix.SockFprog{Len: uint16(len(p)), Filter: &p[0]}
	thread, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER,
		unix.SECCOMP_FILTER_FLAG_TSYNC, uintptr(unsafe.Pointer(&header)))
	if errno != 0 {
		return errno
	}
	if thread != 0 {
		return fmt.Errorf("thread %d has another filter", thread)
	}
	return nil
}
