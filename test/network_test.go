package test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"trivet/internal/testkit/need"
)

// network is a bridge with a network namespace for each node, in which the
// test can cut cables. The bridge has a namespace too, so nothing leads out and the machine's own
// interfaces do not change: a browser drops its requests when they do.
type network struct {
	t      testing.TB
	prefix string // of the names of what it makes
	size   int
}

// subnet is that of every network.
const subnet = "10.231.0"

// networks counts them, for their names.
var networks atomic.Int32

// newNetwork makes a network, or skips the test.
func newNetwork(t testing.TB, size int) *network {
	t.Helper()
	need.Root(t)
	need.Program(t, "ip")
	w := &network{t: t, prefix: fmt.Sprintf("trivet-%d-%d", os.Getpid(), networks.Add(1)),
		size: size}
	t.Cleanup(w.remove)
	need.Kernel(t, "network namespaces", w.build())
	return w
}

func (w *network) build() error {
	commands := []string{
		"netns add " + w.hub(),
		w.link("add br0 type bridge"),
		w.link("set br0 up"),
	}
	for i := range w.size {
		ns, cable := w.namespace(i), w.cable(i)
		commands = append(commands,
			"netns add "+ns,
			w.link("add "+cable+" type veth peer name eth0 netns "+ns),
			w.link("set "+cable+" master br0 up"),
			"-n "+ns+" addr add "+w.addr(i)+"/24 dev eth0",
			"-n "+ns+" link set eth0 up",
			"-n "+ns+" link set lo up")
	}
	for _, c := range commands {
		if err := ip(c); err != nil {
			return err
		}
	}
	return nil
}

func (w *network) hub() string                { return w.prefix + "hub" }
func (w *network) link(command string) string { return "-n " + w.hub() + " link " + command }
func (w *network) namespace(i int) string     { return fmt.Sprintf("%sn%d", w.prefix, i) }
func (w *network) cable(i int) string         { return fmt.Sprintf("cable%d", i) }
func (w *network) addr(i int) string          { return fmt.Sprintf("%s.%d", subnet, i+1) }
func (w *network) blackhole(j int) string     { return "blackhole " + w.addr(j) + "/32" }

// must fails the test when the command does.
func (w *network) must(command string) {
	w.t.Helper()
	w.mustRun(append([]string{"ip"}, strings.Fields(command)...)...)
}

// cut takes a node off the network, both ways; heal puts it back.
func (w *network) cut(i int)  { w.t.Helper(); w.must(w.link("set " + w.cable(i) + " down")) }
func (w *network) heal(i int) { w.t.Helper(); w.must(w.link("set " + w.cable(i) + " up")) }

// mute takes what one node sends to another, and nothing else; unmute lets it through again.
func (w *network) mute(from, to int) {
	w.must("-n " + w.namespace(from) + " route add " + w.blackhole(to))
}
func (w *network) unmute(from, to int) {
	w.must("-n " + w.namespace(from) + " route del " + w.blackhole(to))
}

// thin makes the cable of a node carry little, one way: what it says to the others.
func (w *network) thin(i int) error { return w.limit(i, "2mbit") }

// limit is thin with a rate as tc has it; it replaces the one before.
func (w *network) limit(i int, rate string) error {
	return run("tc", "-n", w.namespace(i), "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "16kb", "latency", "1s")
}
func (w *network) widen(i int) {
	w.t.Helper()
	w.mustRun("tc", "-n", w.namespace(i), "qdisc", "del", "dev", "eth0", "root")
}

func (w *network) mustRun(command ...string) {
	w.t.Helper()
	if err := run(command...); err != nil {
		w.t.Fatal(err)
	}
}

// remove takes down whatever of it was made.
func (w *network) remove() {
	for i := range w.size {
		_ = ip("netns del " + w.namespace(i)) // may never have been made
	}
	_ = ip("netns del " + w.hub())
}

func ip(command string) error { return run(append([]string{"ip"}, strings.Fields(command)...)...) }

func run(command ...string) error {
	out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, out)
	}
	return nil
}

// dial connects to an address, in a network namespace when it names one before
// an exclamation mark.
func dial(addr string, limit time.Duration) (net.Conn, error) {
	ns, addr, inside := strings.Cut(addr, "!")
	if !inside {
		return net.DialTimeout("tcp", ns, limit)
	}
	return inNamespace(ns, func() (net.Conn, error) { return net.DialTimeout("tcp", addr, limit) })
}

// inNamespace opens a socket in a network namespace.
func inNamespace[T any](ns string, open func() (T, error)) (socket T, err error) {
	there, err := os.Open("/run/netns/" + ns)
	if err != nil {
		return socket, err
	}
	defer there.Close()
	runtime.LockOSThread() // and never unlocked when it cannot go back: the thread then ends with the goroutine
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return socket, err
	}
	defer home.Close()
	if err := unix.Setns(int(there.Fd()), unix.CLONE_NEWNET); err != nil {
		return socket, err
	}
	socket, err = open()
	if backErr := unix.Setns(int(home.Fd()), unix.CLONE_NEWNET); backErr != nil {
		return socket, errors.Join(err, backErr)
	}
	runtime.UnlockOSThread()
	return socket, err
}
