package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"trivet/test/internal/harness"
)

// past has the states of one installation to which it can go back, each any number of times.
type past struct {
	*disaster
	laptop  laptop
	members []*harness.Node
	// The older backup and the single copy are a month older than the rest.
	older, newer, single string

	attempts   int
	remembered []string
	validity   string
}

type wayToPast struct {
	name string
	take func(*past)
}

var (
	toOlderBackup = wayToPast{"older backup", func(p *past) { p.restore(p.shelf, p.older) }}
	toNewerBackup = wayToPast{"newer backup", func(p *past) { p.restore(p.shelf, p.newer) }}
	// toLastAttempt goes to a state that has itself gone back before.
	toLastAttempt = wayToPast{"backup of the last attempt", func(p *past) {
		shelf := p.t.TempDir() // a copy may not write to its original's
		backup := p.at.BackUp(shelf).ID
		p.attempt()
		p.restore(shelf, backup)
	}}
)

var waysToPast = []wayToPast{
	toOlderBackup, toNewerBackup, toLastAttempt,
	{"one copy", func(p *past) {
		p.replaceFiles(p.single)
		p.at.Start()
	}},
	{"unnoticed", func(p *past) {
		p.replaceFiles(p.single)
		hideCopy(p.at.Node)
		p.at.Start()
	}},
	{"after-snapshot", func(p *past) {
		p.replaceFiles(p.single)
		p.offline("cluster", "recover", "--after-snapshot")
		p.at.Start()
	}},
	{"recover", func(p *past) {
		p.replaceFiles(p.copies[p.members[0]])
		p.offline("cluster", "recover", "--yes-the-other-nodes-are-lost")
		p.at.Start()
	}},
	{"all copies", func(p *past) { p.launchCopies(3) }},
	{"trust-copy", func(p *past) {
		p.launchCopies(2)
		for _, n := range p.Nodes {
			n.Wait("trusting the copy", func() bool {
				_, err := n.Try("", "cluster", "trust-copy")
				return err == nil || n.Ready()
			})
		}
	}},
}

func newPast(t *testing.T) *past {
	clock := filepath.Join(t.TempDir(), "clock")
	p := &past{laptop: laptop{harness.NewClient(t, "mbsync")}}
	c := harness.StartCluster(t, 1, harness.ClusterOptions{
		Env: func(int) []string { return []string{"TRIVET_CLOCK_FILE=" + clock} }}, "ann")
	p.disaster = &disaster{Cluster: c, t: t, at: harness.Office{Node: c.Nodes[0]}, shelf: t.TempDir(),
		copies: map[*harness.Node]string{}}

	p.validity = p.inbox("UIDVALIDITY")
	p.older = p.at.BackUp(p.shelf).ID
	p.copyAll()
	p.single = p.copies[p.at.Node]

	p.attempt()
	p.stop()
	p.at.Must(os.WriteFile(clock, []byte("720h"), 0o600))
	p.at.Start()
	c.Add()
	c.Add()
	c.Settle()
	p.members = c.Nodes
	p.newer = p.at.BackUp(p.shelf).ID
	p.copyAll()

	p.attempt()
	return p
}

// replaceFiles stops all nodes, and keeps the first ones, each with a new copy of a directory.
func (p *past) replaceFiles(dirs ...string) {
	p.stop()
	p.keep(p.members[:len(dirs)]...)
	for i, n := range p.Nodes {
		p.at.Must(os.RemoveAll(n.Data))
		p.at.Must(harness.Run(p.t, "cp", "-a", dirs[i], n.Data))
	}
}

func (p *past) launchCopies(count int) {
	var dirs []string
	for _, n := range p.members[:count] {
		dirs = append(dirs, p.copies[n])
	}
	p.replaceFiles(dirs...)
	p.launch()
}

// offline runs a command on the stopped node, with the node's clock.
func (p *past) offline(args ...string) {
	command := p.at.Exec(p.t.Context(), append(args, "--data", p.at.Data)...)
	command.Env = append(os.Environ(), p.at.Env...)
	if out, err := command.CombinedOutput(); err != nil {
		p.t.Fatalf("trivet %s: %v\n%s", args, err, out)
	}
}

func (p *past) restore(shelf, backup string) {
	p.stop()
	p.keep(p.members[0])
	p.at.Must(os.RemoveAll(p.at.Data))
	p.offline("restore", shelf, "--at", backup)
	p.at.Start()
}

// attempt delivers new mail. mbsync must fetch it, and must expunge none of it when its user deletes all older mail.
func (p *past) attempt() {
	p.t.Helper()
	p.attempts++
	kind := fmt.Sprint("attempt", p.attempts)
	older := p.laptop.files(cachedMail, "")
	fresh := p.write(kind, 3)
	p.t.Log(kind, "ends at", p.inbox("UIDNEXT"))

	for _, path := range older {
		p.at.Must(os.Remove(path))
	}
	p.laptop.syncMail(p.at)
	p.at.Has(p.at.IMAP(harness.DAVAnn, password, "EXAMINE INBOX", "FETCH 1:* ENVELOPE"), fresh...)
	for _, name := range fresh {
		if files := p.laptop.files(cachedMail, name); len(files) != 1 {
			p.t.Fatalf("the laptop has %s in %q, want one file", name, files)
		}
	}

	for _, id := range p.identifiers(kind) {
		if slices.Contains(p.remembered, id) {
			p.t.Fatalf("%s stood for something else before", id)
		}
		p.remembered = append(p.remembered, id)
	}
	if got := p.inbox("UIDVALIDITY"); got != p.validity {
		p.t.Fatalf("the inbox has %s, want %s", got, p.validity)
	}
}

func (p *past) goBack(ways ...wayToPast) {
	p.t.Helper()
	defer p.stop()

	for _, way := range ways {
		p.t.Log("going back:", way.name)
		way.take(p)
		p.attempt()
	}
	p.at.Verify()
}

func TestRepeatedRestoresGiveNewUIDs(t *testing.T) {
	t.Parallel()
	newPast(t).goBack(toNewerBackup, toOlderBackup, toOlderBackup, toLastAttempt, toNewerBackup)
}

// TestEachPairOfWaysBack takes each way twice, and then before and after each of the ways that follow it.
func TestEachPairOfWaysBack(t *testing.T) {
	t.Parallel()
	for i, way := range waysToPast {
		t.Run(way.name, func(t *testing.T) {
			t.Parallel()
			ways := []wayToPast{way, way}
			for _, other := range waysToPast[i+1:] {
				ways = append(ways, other, way)
			}
			newPast(t).goBack(ways...)
		})
	}
}
