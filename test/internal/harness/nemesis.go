package harness

import (
	"errors"
	"fmt"
	"hash/crc32"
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

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/test/powercut"
)

// NemesisTime is how long the nemesis plays; `make nemesis` sets it longer.
func NemesisTime(t *testing.T) time.Duration {
	if s := os.Getenv("TRIVET_NEMESIS"); s != "" {
		d, err := time.ParseDuration(s)
		if err != nil {
			t.Fatal(err)
		}
		return d
	}
	return 60 * time.Second
}

// NewTormented starts three nodes with a network and disks that can fail as far as the machine
// allows, and with small files, so that states are sent and packs sealed all the time. The last
// two nodes are encrypted.
func NewTormented(t *testing.T, long time.Duration) (c *Cluster, clocks []string) {
	t.Helper()
	folder := t.TempDir()
	for i := range 3 {
		clocks = append(clocks, filepath.Join(folder, fmt.Sprintf("clock%d", i)))
	}
	o := ClusterOptions{
		Env:       func(i int) []string { return []string{"TRIVET_CLOCK_FILE=" + clocks[i]} },
		Encrypted: func(i int) bool { return i > 0 },
		Users:     true,
		More:      []string{"sql"},
		Flags: []string{"--quota-notice=off", "--delivery-port", Port(freeport.Addr(t)), "--submission-messages", "0",
			"--submission-recipients", "0", "--disk-reserve", "4MiB", "--log-keep", "4MiB",
			"--log-snapshot", "4MiB", "--pack-size", "16MiB", "--housekeeping", "1s",
			"--queue-lease", "10s"}, // a lease whose answer was lost must expire within the test
	}
	if heartbeat := os.Getenv("TRIVET_NEMESIS_HEARTBEAT"); heartbeat != "" {
		o.Flags = append(o.Flags, "--heartbeat="+heartbeat)
	}
	if Possible(t, "network faults", func(t *testing.T) {
		need.Kernel(t, "traffic shaping", NewNetwork(t, 1).thin(0))
	}) {
		o.Net = NewNetwork(t, joinerPlace+1)
	}
	if !Possible(t, "full disks", func(t *testing.T) { SmallDisk(t, "1m") }) {
		return StartCluster(t, 3, o, AccountsOfTrial...), clocks
	}
	disks := SmallDisks(t, 3, fmt.Sprintf("%dm", 300+int(long.Minutes())*100))
	var forgetful *powercut.Disk
	if Possible(t, "power cuts", func(t *testing.T) { powercut.New(t) }) {
		forgetful = powercut.New(t)
		disks[2] = forgetful.Dir
	}
	o.Data = func(i int) string { return filepath.Join(disks[i], "data") }
	c = StartCluster(t, 3, o, AccountsOfTrial...)
	c.forgetful = forgetful
	return c, clocks
}

// Possible reports whether try runs without skipping. It runs as a subtest, so that a test which
// goes on without a kind of fault still appears in the list of skips.
func Possible(t *testing.T, name string, try func(*testing.T)) (ok bool) {
	t.Run(name, func(t *testing.T) {
		try(t)
		ok = true
	})
	return ok
}

// SmallDisks mounts file systems of some size, or skips the test.
func SmallDisks(t *testing.T, count int, size string) (dirs []string) {
	t.Helper()
	for range count {
		dirs = append(dirs, SmallDisk(t, size))
	}
	return dirs
}

// Torment does one bad thing after another to one node at a time, and returns
// how often it did which. It goes on beyond long until it has done each thing once.
func (c *Cluster) Torment(long time.Duration, clocks []string) map[string]int {
	if c.net != nil {
		c.inviteGuests()
		defer c.dismiss(c.guests.replica)
	}

	// Each test gets the faults in another order.
	random := seeds.Rand(uint64(crc32.ChecksumIEEE([]byte(c.T.Name()))))
	deeds := c.faults()
	var next []string // each once before one again
	did := map[string]int{}
	end := time.Now().Add(long)
	for count := 0; count < len(deeds) || time.Now().Before(end); count++ {
		i := random.IntN(len(c.Nodes))
		if random.IntN(3) == 0 {
			i = slices.Index(c.Nodes, c.Leader())
		}
		if random.IntN(2) == 0 {
			did["clock"]++
			c.SetClock(clocks[random.IntN(len(clocks))], time.Duration(random.IntN(12*3600)-6*3600)*time.Second)
		}
		if len(next) == 0 {
			next = slices.Clone(deeds)
			random.Shuffle(len(next), func(a, b int) { next[a], next[b] = next[b], next[a] })
		}
		deed := next[0]
		next = next[1:]
		did[deed]++
		i = c.place(deed, i)
		undo := c.harm(random, deed, i, (i+1+random.IntN(len(c.Nodes)-1))%len(c.Nodes))
		time.Sleep(time.Duration(200+random.IntN(2500)) * time.Millisecond)
		undo()
		if c.T.Failed() {
			break
		}
		time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
	}
	return did
}

// faults are what can be done to a node here.
func (c *Cluster) faults() []string {
	deeds := []string{"kill", "stop", "slow"}
	if c.net != nil {
		deeds = append(deeds, "cut", "mute", "thin", "depose", "join")
	}
	if c.Options.Data != nil {
		deeds = append(deeds, "fill")
	}
	if c.forgetful != nil {
		deeds = append(deeds, "lie")
	}
	return deeds
}

// place is the node that a deed is done to: only the last one's disk lies, and that one is never full.
func (c *Cluster) place(deed string, i int) int {
	last := len(c.Nodes) - 1
	switch {
	case deed == "lie":
		return last
	case deed == "fill" && c.forgetful != nil && i == last:
		return 0
	}
	return i
}

// harm does something to node i, or between it and j, and returns how to end it.
func (c *Cluster) harm(random *rand.Rand, deed string, i, j int) (undo func()) {
	n := c.Nodes[i]
	switch deed {
	case "kill":
		n.Kill()
		return n.Launch
	case "stop":
		n.Signal(syscall.SIGSTOP)
		return func() { n.Signal(syscall.SIGCONT) }
	case "slow":
		return n.Starve()
	case "cut":
		c.net.cut(i)
		return func() { c.net.heal(i) }
	case "depose":
		return c.depose()
	case "join":
		return c.deposeDuringJoin()
	case "thin":
		if err := c.net.thin(i); err != nil {
			c.T.Error(err)
		}
		return func() { c.net.Widen(i) }
	case "fill":
		ballast := FillDisk(c.T, filepath.Dir(n.Data), 0)
		return func() {
			os.Remove(ballast)
			if n.Gone() {
				c.T.Errorf("node %d died of a full disk\n%s", i, n.Tail())
			}
		}
	case "lie":
		c.forgetful.FailFsync(FilesOfNode[random.IntN(len(FilesOfNode))], 0)
		return func() { c.cutPower(random, i) }
	default:
		c.net.mute(i, j)
		return func() { c.net.unmute(i, j) }
	}
}

// cutPower ends a node whose disk has lied, and takes away all that it had not written.
func (c *Cluster) cutPower(random *rand.Rand, i int) {
	n := c.Nodes[i]
	n.Kill() // if it has not ended by itself
	c.forgetful.FailFsync("none", 0)
	c.forgetful.Cut(random.Uint64(), float64(random.IntN(2))/2)
	c.forgetful.PowerOn()
	if c.LostPower != nil {
		c.LostPower(i)
	}
	n.Launch()
}

// SetClock makes a node's clock wrong by some time.
func (c *Cluster) SetClock(file string, offset time.Duration) {
	c.T.Helper()
	if err := os.WriteFile(file, []byte(offset.String()), 0o600); err != nil {
		c.T.Fatal(err)
	}
}

// Heal sets all clocks right and waits until all nodes are there again.
func (c *Cluster) Heal(clocks []string) {
	c.T.Helper()
	for i, n := range c.Nodes {
		c.SetClock(clocks[i], 0)
		if n.Gone() {
			c.T.Errorf("node %d is gone\n%s", i, n.Tail())
			n.Start()
		}
	}
	c.Settle()
}

// SentMails is what was acknowledged.
type SentMails struct {
	mu    sync.Mutex
	mails []Mail
}

func (o *SentMails) Add(m Mail) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mails = append(o.mails, m)
}

func (o *SentMails) All() []Mail {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mails
}

var NextSeed atomic.Uint64

// KeepSending sends one message after another, each until some node has taken
// it, with a pause between: as a sending server does with several MX hosts.
func (c *Cluster) KeepSending(worker int, accounts []string, sent *SentMails, pause time.Duration, stop <-chan struct{}) {
	random := WorkerRandom(worker)
	for {
		select {
		case <-stop:
			return
		case <-time.After(pause):
		}
		m := NewMail(NextSeed.Add(1), 800+random.IntN(20_000), accounts[random.IntN(len(accounts))]+"@"+Domain)
		if random.IntN(100) == 0 {
			m = NewMail(NextSeed.Add(1), 700_000, m.To)
		}
		if err := c.Offer(m, random.IntN(len(c.Nodes))); err != nil {
			c.T.Error(err)
			return
		}
		sent.Add(m)
	}
}

// Offer tries one node after another until a message is accepted.
func (c *Cluster) Offer(m Mail, first int) error {
	var last error
	for i, begun := 0, time.Now(); time.Since(begun) < 5*Patience; i++ {
		s, err := DialSMTP(c.Nodes[(first+i)%len(c.Nodes)].At("smtp"))
		if err == nil {
			s.limit = 10 * time.Second // a stopped node answers nothing
			err = s.Send(m)
			s.Close()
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
	return fmt.Errorf("%s: never accepted: %w", m.Token, last)
}

// Who has mail in a trial: three get it by SMTP, dee keeps the registers, eve
// moves mail about.
var (
	ReceiversOfTrial = []string{"ann", "bob", "cy"}
	AccountsOfTrial  = append(slices.Clone(ReceiversOfTrial), "dee", "eve", SendsInVain)
	MailboxesOfTrial = map[string][]string{
		"ann": {"INBOX"}, "bob": {"INBOX"}, "cy": {"INBOX"},
		"dee": {FlagsBox, NumbersBox},
		"eve": MovingBoxes,
	}
)

const (
	FlagsBox   = "Flags"
	NumbersBox = "Numbers"
)

var MovingBoxes = []string{"Here", "There"}

func WorkerRandom(worker int) *rand.Rand {
	return seeds.Rand(uint64(worker))
}
