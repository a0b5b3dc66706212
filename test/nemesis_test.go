package test

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net/textproto"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/powercut"
)

// TestNemesis changes mail, mailboxes and accounts on all nodes while a nemesis
// does one bad thing after another to one node at a time, always leaving a
// majority, and sets clocks. In the end: what was acknowledged is there, once, on
// every node; what was refused is nowhere; no UID was used twice; whoever read
// what he had written saw it; the nodes agree, and stop when they are told to.
func TestNemesis(t *testing.T) {
	t.Parallel()
	long := nemesisTime(t)
	c, clocks := newTormented(t, long)
	tr := newTrial(c, long)
	tr.start()
	did := c.torment(long, clocks)
	tr.finish()
	c.heal(clocks)
	tr.judge()
	c.agree()
	for _, n := range c.nodes {
		n.stop()
	}
	t.Logf("%v; %s", did, tr.summary())
}

// nemesisTime is how long the nemesis plays; `make nemesis` sets it longer.
func nemesisTime(t *testing.T) time.Duration {
	if s := os.Getenv("TRIVET_NEMESIS"); s != "" {
		d, err := time.ParseDuration(s)
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	if testing.Short() {
		return 10 * time.Second
	}
	return 60 * time.Second
}

// newTormented starts three nodes with a network and disks that can fail as far as the machine
// allows, and with small files, so that states are sent and packs sealed all the time.
func newTormented(t *testing.T, long time.Duration) (c *cluster, clocks []string) {
	t.Helper()
	folder := t.TempDir()
	for i := range 3 {
		clocks = append(clocks, filepath.Join(folder, fmt.Sprintf("clock%d", i)))
	}
	o := clusterOptions{
		env:   func(i int) []string { return []string{"TRIVET_CLOCK_FILE=" + clocks[i]} },
		users: true,
		more:  []string{"sql"},
		flags: []string{defaultHeartbeat, "--delivery-port", port(free(t)), "--submission-messages", "0",
			"--submission-recipients", "0", "--disk-reserve", "4MiB", "--log-keep", "4MiB",
			"--log-snapshot", "4MiB", "--pack-size", "16MiB", "--housekeeping", "1s",
			"--queue-lease", "10s"}, // a lease whose answer was lost must expire within the test
	}
	if possible(t, "network faults", func(t *testing.T) {
		need.Kernel(t, "traffic shaping", newNetwork(t, 1).thin(0))
	}) {
		o.net = newNetwork(t, 3)
	}
	if !possible(t, "full disks", func(t *testing.T) { smallDisk(t, "1m") }) {
		return startCluster(t, 3, o, accountsOfTrial...), clocks
	}
	disks := smallDisks(t, 3, fmt.Sprintf("%dm", 300+int(long.Minutes())*100))
	var forgetful *powercut.Disk
	if possible(t, "power cuts", func(t *testing.T) { powercut.New(t) }) {
		forgetful = powercut.New(t)
		disks[2] = forgetful.Dir
	}
	o.data = func(i int) string { return filepath.Join(disks[i], "data") }
	c = startCluster(t, 3, o, accountsOfTrial...)
	c.forgetful = forgetful
	return c, clocks
}

// possible reports whether try runs without skipping. It runs as a subtest, so that a test which
// goes on without a kind of fault still appears in the list of skips.
func possible(t *testing.T, name string, try func(*testing.T)) (ok bool) {
	t.Run(name, func(t *testing.T) {
		try(t)
		ok = true
	})
	return ok
}

// smallDisks mounts file systems of some size, or skips the test.
func smallDisks(t *testing.T, count int, size string) (dirs []string) {
	t.Helper()
	for range count {
		dirs = append(dirs, smallDisk(t, size))
	}
	return dirs
}

// torment does one bad thing after another to one node at a time, and returns
// how often it did which.
func (c *cluster) torment(long time.Duration, clocks []string) map[string]int {
	random := rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 3))
	deeds := c.deeds()
	var next []string // each once before one again
	did := map[string]int{}
	for end := time.Now().Add(long); time.Now().Before(end); {
		i := random.IntN(len(c.nodes))
		if random.IntN(3) == 0 {
			i = slices.Index(c.nodes, c.leader())
		}
		if random.IntN(2) == 0 {
			did["clock"]++
			c.setClock(clocks[random.IntN(len(clocks))], time.Duration(random.IntN(12*3600)-6*3600)*time.Second)
		}
		if len(next) == 0 {
			next = slices.Clone(deeds)
			random.Shuffle(len(next), func(a, b int) { next[a], next[b] = next[b], next[a] })
		}
		deed := next[0]
		next = next[1:]
		did[deed]++
		i = c.place(deed, i)
		undo := c.harm(deed, i, (i+1+random.IntN(len(c.nodes)-1))%len(c.nodes))
		time.Sleep(time.Duration(200+random.IntN(2500)) * time.Millisecond)
		undo()
		if c.t.Failed() {
			break
		}
		time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
	}
	return did
}

// deeds are what can be done to a node here.
func (c *cluster) deeds() []string {
	deeds := []string{"kill", "stop", "slow"}
	if c.net != nil {
		deeds = append(deeds, "cut", "mute", "thin")
	}
	if c.options.data != nil {
		deeds = append(deeds, "fill")
	}
	if c.forgetful != nil {
		deeds = append(deeds, "lie")
	}
	return deeds
}

// place is the node that a deed is done to: only the last one's disk lies, and that one is never full.
func (c *cluster) place(deed string, i int) int {
	last := len(c.nodes) - 1
	switch {
	case deed == "lie":
		return last
	case deed == "fill" && c.forgetful != nil && i == last:
		return 0
	}
	return i
}

// harm does something to node i, or between it and j, and returns how to end it.
func (c *cluster) harm(deed string, i, j int) (undo func()) {
	n := c.nodes[i]
	switch deed {
	case "kill":
		n.kill()
		return n.launch
	case "stop":
		n.signal(syscall.SIGSTOP)
		return func() { n.signal(syscall.SIGCONT) }
	case "slow":
		return n.slow()
	case "cut":
		c.net.cut(i)
		return func() { c.net.heal(i) }
	case "thin":
		if err := c.net.thin(i); err != nil {
			c.t.Error(err)
		}
		return func() { c.net.widen(i) }
	case "fill":
		ballast := fill(c.t, filepath.Dir(n.data), 0)
		return func() {
			os.Remove(ballast)
			if n.gone() {
				c.t.Errorf("node %d died of a full disk\n%s", i, n.tail())
			}
		}
	case "lie":
		c.forgetful.FailFsync(filesOfNode[rand.IntN(len(filesOfNode))], 0)
		return func() { c.cutPower(i) }
	default:
		c.net.mute(i, j)
		return func() { c.net.unmute(i, j) }
	}
}

// cutPower ends a node whose disk has lied, and takes away all that it had not written.
func (c *cluster) cutPower(i int) {
	n := c.nodes[i]
	n.kill() // if it has not ended by itself
	c.forgetful.FailFsync("none", 0)
	c.forgetful.Cut(rand.Uint64(), float64(rand.IntN(2))/2)
	c.forgetful.PowerOn()
	if c.lostPower != nil {
		c.lostPower(i)
	}
	n.launch()
}

func (n *node) signal(s os.Signal) { n.process.Process.Signal(s) }

// slow lets a node run for a tenth of the time.
func (n *node) slow() (undo func()) {
	stop := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			n.signal(syscall.SIGSTOP)
			time.Sleep(45 * time.Millisecond)
			n.signal(syscall.SIGCONT)
			select {
			case <-stop:
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	})
	return func() { close(stop); wg.Wait() }
}

// setClock makes a node's clock wrong by some time.
func (c *cluster) setClock(file string, offset time.Duration) {
	c.t.Helper()
	if err := os.WriteFile(file, []byte(offset.String()), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

// heal sets all clocks right and waits until all nodes are there again.
func (c *cluster) heal(clocks []string) {
	c.t.Helper()
	for i, n := range c.nodes {
		c.setClock(clocks[i], 0)
		if n.gone() {
			c.t.Errorf("node %d is gone\n%s", i, n.tail())
			n.start()
		}
	}
	c.settle()
}

// outbox is what was acknowledged.
type outbox struct {
	mu    sync.Mutex
	mails []mail
}

func (o *outbox) add(m mail) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mails = append(o.mails, m)
}

func (o *outbox) all() []mail {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mails
}

var nextSeed atomic.Uint64

// keepSending sends one message after another, each until some node has taken
// it, with a pause between: as a sending server does with several MX hosts.
func (c *cluster) keepSending(worker int, accounts []string, sent *outbox, pause time.Duration, stop <-chan struct{}) {
	random := workerRandom(worker)
	for {
		select {
		case <-stop:
			return
		case <-time.After(pause):
		}
		m := newMail(nextSeed.Add(1), 800+random.IntN(20_000), accounts[random.IntN(len(accounts))]+"@"+domain)
		if random.IntN(100) == 0 {
			m = newMail(nextSeed.Add(1), 700_000, m.to)
		}
		if err := c.offer(m, random.IntN(len(c.nodes))); err != nil {
			c.t.Error(err)
			return
		}
		sent.add(m)
	}
}

// offer tries one node after another until a message is accepted.
func (c *cluster) offer(m mail, first int) error {
	var last error
	for i, begun := 0, time.Now(); time.Since(begun) < 5*patience; i++ {
		s, err := dialSMTP(c.nodes[(first+i)%len(c.nodes)].at("smtp"))
		if err == nil {
			s.limit = 10 * time.Second // a stopped node answers nothing
			err = s.send(m)
			s.close()
		}
		if err == nil {
			return nil
		}
		last = err
		var reply *textproto.Error
		if errors.As(err, &reply) && reply.Code >= 500 {
			break
		}
		time.Sleep(20 * time.Millisecond)
	}
	return fmt.Errorf("%s: never accepted: %w", m.token, last)
}
