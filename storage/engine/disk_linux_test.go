//go:build amd64 || arm64

package engine_test

import (
	"runtime"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"trivet/internal/testkit/need"
	"trivet/storage/database"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// TestFailedWriteBack: Linux reports a lost page once, so an error in a step of a checkpoint must
// count as the failed fsync that will not follow. A system that lacks the call has lost nothing.
func TestFailedWriteBack(t *testing.T) {
	steps := map[string]uint32{"WAL": database.WriteBackStep, "database": 0} // by their sizes
	losses := map[unix.Errno]bool{unix.EIO: true, unix.ENOSPC: true,
		unix.ENOSYS: false, unix.EPERM: false}
	for file, size := range steps {
		for errno, lost := range losses {
			t.Run(file+"/"+unix.ErrnoName(errno), func(t *testing.T) {
				f := storagetest.OpenFixture(t, storagetest.EmptyState(t))
				f.Must(f.RaiseLevel(t.Context(), engine.Level))
				alice := f.AddAccount("alice@example.org")
				_, err := f.CreateDatabase(t.Context(), "shop", alice.Address, 0)
				f.Must(err)
				f.MustSQL(alice, "shop", "CREATE TABLE t AS SELECT zeroblob(?)",
					int64(2*database.WriteBackStep))
				want := f.Sound()

				copied := withFailingWriteBack(t, size, errno, f.Machine().CopyWAL)
				_, persisted := f.Machine().Persist(t.Context())
				if (copied != nil) != lost || (persisted != nil) != lost {
					t.Errorf("CopyWAL = %v, then Persist = %v, want errors: %t", copied, persisted, lost)
				}
				_ = f.Store.Close() // the process ends
				g := storagetest.OpenFixture(t, f.Dir)
				defer g.Store.Close()
				if g.Sound().Sum != want.Sum {
					t.Error("the next process finds another state")
				}
			})
		}
	}
}

// withFailingWriteBack runs work on a thread of its own, where sync_file_range fails for one size.
func withFailingWriteBack(t *testing.T, size uint32, errno unix.Errno, work func() error) error {
	const (
		load   = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		equals = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K

		number, thirdArgument = 0, 32 // in struct seccomp_data
	)
	filter := []unix.SockFilter{
		{Code: load, K: number},
		{Code: equals, K: unix.SYS_SYNC_FILE_RANGE, Jf: 3},
		{Code: load, K: thirdArgument},
		{Code: equals, K: size, Jf: 1},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ERRNO | uint32(errno)},
		{Code: unix.BPF_RET, K: unix.SECCOMP_RET_ALLOW},
	}

	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	var refused unix.Errno
	done := make(chan error)
	go func() {
		runtime.LockOSThread() // for good: the thread ends with its filter
		_ = unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
		_, _, refused = unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, 0,
			uintptr(unsafe.Pointer(&program)))
		done <- work()
	}()

	err := <-done
	if refused != 0 {
		need.Kernel(t, "seccomp", refused)
	}
	return err
}
