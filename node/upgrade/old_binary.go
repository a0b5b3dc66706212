package upgrade

import (
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/node/datadir"
)

// binary is the program of a release.
type binary struct {
	path string
	control.Release
}

func (u *Upgrade) identify(ctx context.Context, path string) (b binary, err error) {
	ctx, cancel := context.WithTimeout(ctx, control.Timeout)
	defer cancel()

	if b.path, err = filepath.Abs(path); err != nil {
		return b, err
	}
	if err := u.ask(ctx, b.path, &b.Release, "version"); err != nil {
		return b, fmt.Errorf("%s is no release of Trivet: %w", path, err)
	}
	return b, nil
}

// oldBinary finds the release in use: the one named by Old, the running node's, this one, or the installed one.
// Its path is valid until done is called.
func (u *Upgrade) oldBinary(ctx context.Context, to control.Release) (old binary, done func(), err error) {
	if u.Old != "" {
		old, err = u.identify(ctx, u.Old)
		return old, func() {}, err
	}

	var status cluster.Status
	runs := control.NewClient(u.Dir).Ask(ctx, "status", control.Nothing{}, &status) == nil

	// What is not found has an empty path.
	running, done := u.runningBinary()
	self, _ := os.Executable()
	installed, _ := exec.LookPath("trivet")

	for _, path := range []string{running, self, installed} {
		if path == "" {
			continue
		}
		old, err := u.identify(ctx, path)
		if err == nil && old.Release != to && (!runs || old.Version == status.Version) {
			return old, done, nil
		}
	}

	done()
	if runs && status.Version == to.Version {
		return old, nil, fmt.Errorf("this node runs %s already; to compare with another binary, name it with --old", to.Version)
	}
	return old, nil, errors.New("the binary of the release in use was not found; name it with --old")
}

// runningBinary returns a path to the program of the node's process, even if its file has been replaced, or "".
// The node's user can write the lock file, and must not choose what root runs. So the program is held open
// until done is called, and must be a Trivet that only root or this user can change.
func (u *Upgrade) runningBinary() (path string, done func()) {
	file, err := os.Open(executableOf(lastProcess(u.Dir)))
	if err != nil {
		return "", func() {}
	}

	path = fmt.Sprintf("/proc/%d/fd/%d", os.Getpid(), file.Fd())
	if !isProtected(path) || !isTrivet(path) {
		path = ""
	}
	return path, func() { file.Close() }
}

// lastProcess returns the ID of the process that has last locked a data directory, or 0.
func lastProcess(dir datadir.Dir) int {
	holder, _ := os.ReadFile(dir.Path("lock")) // after an error, there is no such process
	pid, _ := strconv.Atoi(strings.TrimSpace(string(holder)))
	return pid
}

// executableOf returns the link to a process's program, which only Linux has.
func executableOf(pid int) string { return fmt.Sprintf("/proc/%d/exe", pid) }

// isProtected reports whether only root or this user, with its group, can change a file.
func isProtected(path string) bool {
	info, err := os.Stat(path)
	if err != nil {
		return false
	}

	stat := info.Sys().(*syscall.Stat_t)
	byUser := stat.Uid != 0 && int(stat.Uid) != os.Geteuid()
	byGroup := info.Mode()&0o020 != 0 && int(stat.Gid) != os.Getegid()
	byAnybody := info.Mode()&0o002 != 0
	return !byUser && !byGroup && !byAnybody
}

func isTrivet(path string) bool {
	info, err := buildinfo.ReadFile(path)
	return err == nil && info.Path == "trivet/cmd/trivet"
}
