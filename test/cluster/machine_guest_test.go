package cluster

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const (
	guestAddress = "203.0.113.1"
	// guestPatience bounds every command and wait. Emulation is slow, and nothing is measured with it.
	guestPatience = 10 * time.Minute
)

// guest is a Debian server in QEMU. Its only cable leads to the mocks in the test's enclave.
type guest struct {
	t        *testing.T
	dir      string // has the disks, and the files of releases
	disk     string // the directory of the disk, its kernel and root's key
	home     harness.Client
	internet *guideInternet
}

// withGuest boots a new machine with one core, and calls body. It first builds the disk and the releases
// of the commits, unless the directory TRIVET_GUEST has them from an earlier run.
func withGuest(t *testing.T, mebibytes int, commits []string, body func(*guest)) {
	withGuestOf(t, "containers", mebibytes, commits, body)
}

// withGuestOf is like withGuest, with one of the kinds of disk that testdata/guest/build knows.
func withGuestOf(t *testing.T, kind string, mebibytes int, commits []string, body func(*guest)) {
	need.Root(t)
	need.Program(t, "qemu-system-x86_64")
	need.Program(t, "ssh")

	dir := cmp.Or(os.Getenv("TRIVET_GUEST"), t.TempDir())
	t.Setenv("TRIVET_GUEST", dir)
	g := &guest{t: t, dir: dir, disk: filepath.Join(dir, kind), home: harness.NewClient(t, "qemu-img")}
	if !g.has(kind + "/disk.img") {
		need.Program(t, "mmdebstrap")
		g.onHost("testdata/guest/build", g.disk, kind)
	}
	for _, commit := range commits {
		g.buildRelease(commit)
	}

	harness.Enclave(t, 0, func(network *harness.Network) {
		network.Must("link del eth0")
		network.Must("tuntap add dev tap0 mode tap")
		network.Must("addr add " + harness.EnclaveHost + "/24 dev tap0")
		network.Must("link set tap0 up")
		g.internet = newGuideInternet(t)

		g.boot(mebibytes)
		body(g)
	})
}

// testedCommit returns the commit whose packages and guides are tried.
func testedCommit() string { return cmp.Or(os.Getenv("TRIVET_MACHINE_COMMIT"), "HEAD") }

func (g *guest) has(name string) bool {
	_, err := os.Stat(filepath.Join(g.dir, name))
	return err == nil
}

func (g *guest) onHost(program string, args ...string) string {
	g.t.Helper()
	out, err := need.Command(g.t, program, args...).CombinedOutput()
	if err != nil {
		g.t.Fatalf("%s %q: %v\n%s", program, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// source returns the directory of a commit's clone, whose bin/package has the files of its release.
func (g *guest) source(commit string) string {
	return filepath.Join(g.dir, g.onHost("git", "rev-parse", commit+"^{commit}"))
}

func (g *guest) buildRelease(commit string) {
	source := g.source(commit)
	hash := filepath.Base(source)
	if g.has(hash + "/bin/package/SHA256SUMS") {
		return
	}

	g.onHost("git", "clone", "-q", "--shared", "--no-checkout", "../..", source)
	g.onHost("git", "-C", source, "checkout", "-q", "--detach", hash)
	g.onHost("env", "GOTOOLCHAIN="+g.onHost("../earlier/toolchain", hash), "go", "-C", source+"/packaging", "run", ".", "-arch", "amd64")
}

// accelerators lets QEMU try KVM only if the processor supports it. Some hosts offer a KVM in software,
// which opens but cannot run Debian's kernel.
func accelerators() string {
	processor, _ := os.ReadFile("/proc/cpuinfo")
	if flags := strings.Fields(string(processor)); slices.Contains(flags, "vmx") || slices.Contains(flags, "svm") {
		return "kvm:tcg"
	}
	return "tcg"
}

func (g *guest) boot(mebibytes int) {
	g.home.Run("qemu-img", "create", "-q", "-f", "qcow2", "-F", "raw", "-b", g.disk+"/disk.img", "disk.qcow2")

	// Westmere lacks AVX, which is slower to emulate than what programs use in its place.
	qemu := g.home.Start("qemu-system-x86_64", "-machine", "accel="+accelerators(), "-cpu", "Westmere",
		"-smp", "1", "-m", fmt.Sprint(mebibytes), "-nodefaults", "-display", "none", "-serial", "file:console",
		"-kernel", g.disk+"/vmlinuz", "-initrd", g.disk+"/initrd.img",
		"-append", "root=/dev/vda console=ttyS0 net.ifnames=0 mitigations=off no_timer_check quiet "+
			"systemd.default_device_timeout_sec=900 systemd.default_timeout_start_sec=900",
		"-drive", "file=disk.qcow2,if=virtio,cache=unsafe", "-device", "virtio-rng-pci",
		"-nic", "tap,ifname=tap0,script=no,downscript=no,model=virtio-net-pci")
	g.t.Cleanup(func() {
		if g.t.Failed() {
			journal, _ := g.try("journalctl -n 80 -u trivet -u cron -u docker -u dovecot -u postfix")
			console, _ := g.home.Try("cat", "console")
			g.t.Logf("QEMU:\n%s%s\nthe journal:\n%s", qemu.Printed(), console, journal)
		}
		qemu.End(syscall.SIGTERM)
	})

	g.await("true")
}

// reboot restarts the machine, and waits until it answers again.
func (g *guest) reboot() {
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	before := g.run(bootID)
	g.run("systemd-run --on-active=1 --timer-property=AccuracySec=1 systemctl reboot")
	g.await("test $(" + bootID + ") != " + before)
}

// ssh runs a command of root's shell. The guest reaches the certificate authority on its own loopback.
func (g *guest) ssh(command string, input *strings.Reader) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), guestPatience)
	defer cancel()

	directory, _ := g.internet.authority.Directory()
	authority := strings.Split(directory, "/")[2]
	cmd := need.CommandContext(ctx, g.t, "ssh", "-F", "none", "-i", g.disk+"/key", "-R", authority+":"+authority,
		"-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null", "-o", "LogLevel=error",
		"-o", "ConnectTimeout=30", "-o", "ServerAliveInterval=20", "-o", "Ciphers=chacha20-poly1305@openssh.com",
		"-o", "ControlMaster=auto", "-o", "ControlPath=ssh", "-o", "ControlPersist=yes",
		"root@"+guestAddress, "set -e; "+command)
	cmd.Dir, cmd.Stdin = g.home.Home, input

	out, err := cmd.CombinedOutput()
	return strings.TrimSpace(string(out)), err
}

func (g *guest) try(command string) (string, error) { return g.ssh(command, strings.NewReader("")) }

func (g *guest) note(command string) { g.t.Log(time.Now().Format(time.TimeOnly), "$", command) }

// run returns what a command prints, and ends the test if it fails.
func (g *guest) run(command string) string {
	g.t.Helper()
	g.note(command)
	out, err := g.try(command)
	if err != nil {
		g.t.Fatalf("%v\n%s", err, out)
	}
	return out
}

// await repeats a command until it succeeds.
func (g *guest) await(command string) string {
	g.t.Helper()
	g.note(command)
	for began := time.Now(); ; time.Sleep(3 * time.Second) {
		out, err := g.try(command)
		if err == nil {
			return out
		}
		if time.Since(began) > guestPatience {
			g.t.Fatalf("waited in vain: %v\n%s", err, out)
		}
	}
}

// expect runs a command, whatever its status, and checks that it prints the lines of an excerpt.
func (g *guest) expect(command string, excerpt ...string) {
	g.t.Helper()
	g.note(command)
	out, _ := g.try(command)
	if line := (guideStep{output: strings.Join(excerpt, "\n")}).missingLine(out); line != "" {
		g.t.Errorf("%s printed no %q in\n%s", command, line, out)
	}
}

// put copies the files that match a pattern into a directory of the guest.
func (g *guest) put(pattern, dir string) {
	g.t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		g.t.Fatalf("no file matches %s (%v)", pattern, err)
	}

	for _, file := range files {
		content, err := os.ReadFile(file)
		if err != nil {
			g.t.Fatal(err)
		}

		command := fmt.Sprintf("mkdir -p %s; cat >%[1]s/%s", dir, filepath.Base(file))
		if out, err := g.ssh(command, strings.NewReader(string(content))); err != nil {
			g.t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
}
