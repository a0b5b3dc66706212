package cluster

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// logs reports whether a quiet node has written something into its log.
func logs(n *harness.Node, text string) func() bool {
	return func() bool {
		log, err := os.ReadFile(n.Data + ".log")
		return err == nil && bytes.Contains(log, []byte(text))
	}
}

// TestLateAddress starts a node before its machine has one of the addresses, as at boot. When it does its work it tells systemd so.
func TestLateAddress(t *testing.T) {
	t.Parallel()
	w := harness.NewNetwork(t, 1)
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: filepath.Join(t.TempDir(), "notify"), Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	n := harness.SetUp(t, filepath.Join(t.TempDir(), "data"))
	late := harness.Subnet + ".77"
	n.Listen["smtp"] = late + ":2525"
	n.Netns, n.Quiet, n.Flags, n.Env = w.Namespace(0), true, []string{"--listen", n.ListenFlag()}, []string{"NOTIFY_SOCKET=" + manager.LocalAddr().String()}
	n.Launch()
	t.Cleanup(n.Stop)
	n.Wait("waiting for its address", logs(n, "cannot assign requested address"))
	w.Must("-n " + w.Namespace(0) + " addr add " + late + "/24 dev eth0")
	n.Wait("ready", n.Ready)
	said := make([]byte, 100)
	if err := manager.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	if size, err := manager.Read(said); err != nil || string(said[:size]) != "READY=1" {
		t.Errorf("systemd was told %q, %v", said[:size], err)
	}
}

// TestLateVolume has a data folder on a volume that is mounted after the start. Until then nothing takes the folder below for an empty one.
func TestLateVolume(t *testing.T) {
	// Not parallel: its mount namespace would keep the mounts of other tests.
	whole := harness.SetUp(t, filepath.Join(t.TempDir(), "data"))
	dir := t.TempDir()
	point, table, started := filepath.Join(dir, "a volume"), filepath.Join(dir, "fstab"), filepath.Join(dir, "started")
	if err := os.Mkdir(point, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(table, fmt.Appendf(nil, "/dev/late %s ext4 nofail 0 2\n", strings.ReplaceAll(point, " ", `\040`)), 0o600); err != nil {
		t.Fatal(err)
	}
	// A service sees its folder through a mount of that itself; the machine has a table of its own.
	script := fmt.Sprintf("#!/bin/sh\nexec unshare --mount --propagation private sh -c 'mount --bind \"$0\" \"$0\" && mount --bind \"%s\" /etc/fstab && exec \"%s\" \"$@\"' '%s' \"$@\"\n", table, harness.Binary, point)
	if err := os.WriteFile(started, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	if out, err := need.Command(t, started, "version").CombinedOutput(); err != nil {
		need.Kernel(t, "mount namespaces", fmt.Errorf("%w: %s", err, out))
	}
	n := &harness.Node{T: t, Binary: started, Data: filepath.Join(point, "node"), Listen: whole.Listen}
	if out, err := n.Try(password, "setup", "admin@"+domain, "--password-stdin"); err == nil || !strings.Contains(err.Error(), "is not mounted") {
		t.Errorf("a node is set up below the mount point: %s, %v", out, err)
	}
	n.Quiet, n.Data = true, point
	n.Launch()
	t.Cleanup(n.Stop)
	n.Wait("waiting for its volume", logs(n, "is not mounted"))
	if err := harness.Run(t, "nsenter", "--mount", "--target", fmt.Sprint(n.Process.Process.Pid), "mount", "--bind", whole.Data, point); err != nil {
		t.Fatal(err)
	}
	n.Wait("ready", n.Ready)
}

// readOnly is a folder where nothing can be written, as a service sees all but its own; empty: the test may not make one.
func readOnly(t *testing.T) string {
	if !harness.Possible(t, "read-only folder", func(t *testing.T) { harness.SmallDisk(t, "1m") }) {
		return ""
	}

	dir := t.TempDir() // not a disk in memory, which would be refused for that
	if err := unix.Mount(dir, dir, "", unix.MS_BIND, ""); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { unix.Unmount(dir, unix.MNT_DETACH) })

	if err := unix.Mount("", dir, "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, ""); err != nil {
		t.Fatal(err)
	}
	return dir
}
