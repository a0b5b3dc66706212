package harness

import (
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/kernel"
	"trivet/internal/testkit/need"
)

// Network is a bridge with a network namespace for each node, in which the
// test can cut cables. The bridge has a namespace too, so nothing leads out and the machine's own
// interfaces do not change: a browser drops its requests when they do.
type Network struct {
	t      testing.TB
	prefix string // of the names of what it makes
	size   int
	subnet string
}

// Subnet is that of [NewNetwork].
const Subnet = "10.231.0"

// networks counts them, for their names.
var networks atomic.Int32

// NewNetwork makes a network, or skips the test.
func NewNetwork(t testing.TB, size int) *Network {
	t.Helper()
	return newNetwork(t, size, Subnet)
}

func newNetwork(t testing.TB, size int, subnet string) *Network {
	t.Helper()
	need.Root(t)
	need.Program(t, "ip")
	w := &Network{t: t, prefix: fmt.Sprintf("trivet-%d-%d", os.Getpid(), networks.Add(1)),
		size: size, subnet: subnet}
	t.Cleanup(w.remove)
	need.Kernel(t, "network namespaces", w.build())
	return w
}

func (w *Network) build() error {
	commands := []string{
		"netns add " + w.hub(),
		w.link("add br0 type bridge"),
		w.link("set br0 up"),
	}
	for i := range w.size {
		ns, cable := w.Namespace(i), w.cable(i)
		commands = append(commands,
			"netns add "+ns,
			w.link("add "+cable+" type veth peer name eth0 netns "+ns),
			w.link("set "+cable+" master br0 up"),
			"-n "+ns+" addr add "+w.Addr(i)+"/24 dev eth0",
			"-n "+ns+" link set eth0 up",
			"-n "+ns+" link set lo up")
	}
	for _, c := range commands {
		if err := IP(w.t, c); err != nil {
			return err
		}
	}
	return nil
}

func (w *Network) hub() string                { return w.prefix + "hub" }
func (w *Network) link(command string) string { return "-n " + w.hub() + " link " + command }
func (w *Network) Namespace(i int) string     { return fmt.Sprintf("%sn%d", w.prefix, i) }
func (w *Network) cable(i int) string         { return fmt.Sprintf("cable%d", i) }
func (w *Network) Addr(i int) string          { return fmt.Sprintf("%s.%d", w.subnet, i+1) }
func (w *Network) blackhole(j int) string     { return "blackhole " + w.Addr(j) + "/32" }

// Must fails the test when the command does.
func (w *Network) Must(command string) {
	w.t.Helper()
	w.mustRun(append([]string{"ip"}, strings.Fields(command)...)...)
}

// cut takes a node off the network, both ways; heal puts it back.
func (w *Network) cut(i int)  { w.t.Helper(); w.Must(w.link("set " + w.cable(i) + " down")) }
func (w *Network) heal(i int) { w.t.Helper(); w.Must(w.link("set " + w.cable(i) + " up")) }

// mute takes what one node sends to another, and nothing else; unmute lets it through again.
func (w *Network) mute(from, to int) {
	w.Must("-n " + w.Namespace(from) + " route add " + w.blackhole(to))
}
func (w *Network) unmute(from, to int) {
	w.Must("-n " + w.Namespace(from) + " route del " + w.blackhole(to))
}

// Unplug takes a machine off the network, until undo is called.
func (w *Network) Unplug(i int) (undo func()) {
	w.cut(i)
	return func() { w.heal(i) }
}

// Separate drops the packets between a machine and some others, until undo is called.
func (w *Network) Separate(i int, others ...int) (undo func()) {
	each := func(change func(from, to int)) {
		for _, other := range others {
			change(i, other)
			change(other, i)
		}
	}
	each(w.mute)
	return func() { each(w.unmute) }
}

// refuse ends the connections of some machines with others, and refuses new ones until undo is called.
// They route the others' addresses to themselves, where nothing listens on them.
func (w *Network) refuse(some, others []int) (undo func()) {
	route := func(verb string) {
		for _, other := range slices.Backward(others) { // the first is cut off last
			for _, i := range some {
				w.Must(fmt.Sprintf("-n %s route %s local %s dev lo", w.Namespace(i), verb, w.Addr(other)))
			}
		}
	}
	route("add")

	// Without the kernel's help, a connection ends only when it is next written to.
	for _, i := range some {
		_ = IP(w.t, fmt.Sprintf("netns exec %s ss --kill --tcp dst %s", w.Namespace(i), w.Addr(others[0])))
	}
	return func() { route("del") }
}

// thin makes the cable of a node carry little, one way: what it says to the others.
func (w *Network) thin(i int) error { return w.Limit(i, "2mbit") }

// Limit sets the rate at which a node can send, in the notation of tc.
func (w *Network) Limit(i int, rate string) error {
	return Run(w.t, "tc", "-n", w.Namespace(i), "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "16kb", "latency", "1s")
}
func (w *Network) Widen(i int) {
	w.t.Helper()
	w.mustRun("tc", "-n", w.Namespace(i), "qdisc", "del", "dev", "eth0", "root")
}

func (w *Network) mustRun(command ...string) {
	w.t.Helper()
	if err := Run(w.t, command...); err != nil {
		w.t.Fatal(err)
	}
}

// remove takes down whatever of it was made.
func (w *Network) remove() {
	for i := range w.size {
		_ = IP(w.t, "netns del "+w.Namespace(i)) // may never have been made
	}
	_ = IP(w.t, "netns del "+w.hub())
}

// IP runs a command of ip(8).
func IP(t testing.TB, command string) error {
	return Run(t, append([]string{"ip"}, strings.Fields(command)...)...)
}

// Dial connects to an address, in a network namespace when it names one before
// an exclamation mark.
func Dial(addr string, limit time.Duration) (net.Conn, error) {
	ns, addr, inside := strings.Cut(addr, "!")
	if !inside {
		return net.DialTimeout("tcp", ns, limit)
	}
	return InNamespace(ns, func() (net.Conn, error) { return net.DialTimeout("tcp", addr, limit) })
}

// InNamespace opens a socket in a network namespace.
func InNamespace[T any](ns string, open func() (T, error)) (socket T, err error) {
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
	if err := kernel.EnterNetwork(there); err != nil {
		return socket, err
	}
	socket, err = open()
	if backErr := kernel.EnterNetwork(home); backErr != nil {
		return socket, errors.Join(err, backErr)
	}
	runtime.UnlockOSThread()
	return socket, err
}
