package powercut

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"testing"

	"trivet/internal/testkit/kernel"
	"trivet/internal/testkit/need"
)

// Disk is a directory on a simulated disk whose power can be cut.
type Disk struct {
	Dir string

	t       testing.TB
	orders  io.WriteCloser
	answers *bufio.Scanner
}

// New mounts an empty disk for the duration of a test, and skips the test if FUSE is not available.
func New(t testing.TB) *Disk {
	t.Helper()
	need.FullRun(t)
	d, err := Mount(t)
	if err != nil {
		t.Log(err)
		need.Missing(t, "FUSE", "apt-get install fuse3, and allow the use of /dev/fuse")
	}
	return d
}

// Mount is like New, but returns an error instead of skipping the test.
func Mount(t testing.TB) (*Disk, error) {
	t.Helper()
	if _, err := os.Stat("/dev/fuse"); err != nil {
		return nil, err
	}
	d := &Disk{Dir: t.TempDir(), t: t}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	server := exec.Command(self)
	server.Env = append(os.Environ(), mountVariable+"="+d.Dir)
	server.Stderr = os.Stderr
	if d.orders, err = server.StdinPipe(); err != nil {
		t.Fatal(err)
	}
	answers, err := server.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	d.answers = bufio.NewScanner(answers)
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		d.orders.Close()
		if err := server.Wait(); err != nil {
			t.Errorf("the file system: %v", err)
		}
		_ = kernel.Detach(d.Dir) // in case the server has not unmounted it
	})
	if mounted := d.answer(); mounted != "ok" {
		return nil, errors.New(mounted)
	}
	return d, nil
}

func (d *Disk) answer() string {
	d.t.Helper()
	if !d.answers.Scan() {
		d.t.Fatalf("the file system has ended: %v", d.answers.Err())
	}
	return d.answers.Text()
}

func (d *Disk) order(format string, args ...any) string {
	d.t.Helper()
	if _, err := fmt.Fprintf(d.orders, format+"\n", args...); err != nil {
		d.t.Fatal(err)
	}
	return d.answer()
}

func (d *Disk) must(format string, args ...any) {
	d.t.Helper()
	if answer := d.order(format, args...); answer != "ok" {
		d.t.Fatalf("the file system: %s", answer)
	}
}

// FailFsync makes one fsync fail the way it does on Linux: it returns EIO, and the dirty pages are
// marked clean but never written. The failing fsync is that of a file whose path in Dir matches
// pattern (see [path.Match]); the first after such fsyncs succeed.
func (d *Disk) FailFsync(pattern string, after int) { d.must("fail %s %d", pattern, after) }

// Failed returns how many fsyncs have failed so far.
func (d *Disk) Failed() int {
	n, err := strconv.Atoi(d.order("failed"))
	if err != nil {
		d.t.Fatal(err)
	}
	return n
}

// Cut cuts the power: further operations in the directory fail with EIO. About the fraction share
// of the unsynced data survives, chosen by seed.
func (d *Disk) Cut(seed uint64, share float64) { d.must("cut %d %g", seed, share) }

// PowerOn remounts the disk with the data that survived. Processes that used it before should have
// exited.
func (d *Disk) PowerOn() { d.must("on") }
