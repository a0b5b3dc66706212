package founding

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

const testSecret = "0123456789abcdef0123456789abcdef"

var (
	testNames = []string{"a:7000", "b:7000", "c:7000"}

	errKilled     = errors.New("killed")
	errLost       = errors.New("no answer")
	errNoMajority = errors.New("no majority")
)

// A world simulates three machines, their network and Raft. Its tasks are coroutines that pause at
// each step, so the seed alone decides their order. It checks the guarantees of DESIGN.md as it goes.
type world struct {
	t        *testing.T
	random   *rand.Rand
	machines []*machine
	clusters []*cluster
	tasks    []func() (struct{}, bool)
	pause    func(struct{}) bool // of the running task

	steps   int
	atStep  func() // injects faults
	serial  int
	history []string
}

type machine struct {
	name    string
	disk    *disk
	process *process // nil while it is down
	cut     bool
	wiped   bool // since it last agreed to a founding
}

// A disk outlasts kills.
type disk struct {
	record  Record
	cluster *cluster // nil while the directory is empty
	node    string
}

type cluster struct {
	voters  map[string]string // node IDs by name
	removed map[string]bool   // by name
}

// A process runs on a machine until it is killed.
type process struct {
	*world
	machine  *machine
	disk     *disk
	newcomer *Newcomer
	busy     bool               // with a round
	heard    map[*machine]*disk // where the last answer of each machine came from
}

func newWorld(t *testing.T, random *rand.Rand) *world {
	w := &world{t: t, random: random, atStep: func() {}}
	for _, name := range testNames {
		w.machines = append(w.machines, &machine{name: name, disk: &disk{}, wiped: true})
	}
	return w
}

func describe(t *testing.T, self string) *Description {
	d, err := Describe(testNames, self, testSecret)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func (w *world) note(format string, args ...any) {
	w.history = append(w.history, fmt.Sprintf("step %d: ", w.steps)+fmt.Sprintf(format, args...))
}

func (w *world) fail(format string, args ...any) {
	w.t.Fatalf("%s, after:\n%s", fmt.Sprintf(format, args...), strings.Join(w.history, "\n"))
}

func (w *world) unique() string {
	w.serial++
	return fmt.Sprint(w.serial)
}

func (w *world) named(name string) *machine { return w.machines[slices.Index(testNames, name)] }

func (w *world) kill(m *machine) {
	w.note("kill %s", m.name)
	m.process = nil
}

func (w *world) wipe(m *machine) {
	w.note("wipe %s", m.name)
	m.process = nil
	m.disk = &disk{}
	m.wiped = true
}

func (w *world) cutOff(m *machine) {
	w.note("cut off %s", m.name)
	m.cut = true
}

// repair reconnects a machine, and starts it unless it runs.
func (w *world) repair(m *machine) {
	m.cut = false
	if m.process != nil {
		return
	}

	if m.disk.record.Incarnation == "" {
		m.disk.record.Incarnation = w.unique()
	}
	p := &process{world: w, machine: m, disk: m.disk, heard: map[*machine]*disk{}}
	p.newcomer = &Newcomer{Description: describe(w.t, m.name), Send: p.send, Record: m.disk.record, Save: p.save}
	m.process = p
}

// run advances random tasks. Older ones are chosen less often, so that some requests are very late.
func (w *world) run(turns int) {
	for range turns {
		for _, m := range w.machines {
			if m.process != nil {
				m.process.work()
			}
		}
		if len(w.tasks) == 0 {
			return
		}

		i := len(w.tasks) - 1
		if w.random.IntN(4) == 0 {
			i = w.random.IntN(len(w.tasks))
		}
		w.advance(i)
	}
}

func (w *world) advance(i int) {
	if _, more := w.tasks[i](); !more {
		w.tasks = slices.Delete(w.tasks, i, i+1)
	}
}

// settle ends all faults, and gives each machine enough rounds.
func (w *world) settle() {
	w.atStep = func() {}
	w.repairAll()

	for range 6 {
		w.run(1)
		for len(w.tasks) > 0 {
			w.advance(w.random.IntN(len(w.tasks)))
		}
	}
}

func (w *world) repairAll() {
	for _, m := range w.machines {
		w.repair(m)
	}
}

// votes reports whether the node on a machine's disk is a voter of c.
func (m *machine) votes(c *cluster) bool {
	return m.disk.cluster == c && c.voters[m.name] == m.disk.node
}

func (w *world) hasMajority(c *cluster) bool {
	present := 0
	for _, m := range w.machines {
		if m.votes(c) && m.process != nil && !m.cut {
			present++
		}
	}
	return 2*present > len(c.voters)
}

// work begins a newcomer's next round, or enters a node that has joined into the configuration.
func (p *process) work() {
	name := p.machine.name
	if c := p.disk.cluster; c != nil {
		if c.voters[name] == "" && !c.removed[name] && !p.machine.cut && p.hasMajority(c) {
			c.voters[name] = p.disk.node
		}
		return
	}
	if p.busy {
		return
	}

	p.busy = true
	next, _ := iter.Pull(func(pause func(struct{}) bool) { // settle runs it to its end
		p.pause = pause
		p.round()
		p.busy = false
	})
	p.tasks = append(p.tasks, next)
}

func (p *process) round() {
	decision, err := p.newcomer.Round(p.t.Context())
	if err != nil || p.step() != nil {
		return
	}

	p.disk.node = p.unique()
	if decision.Found {
		p.found()
	} else {
		var index int
		fmt.Sscan(decision.Invitation, &index)
		p.disk.cluster = p.clusters[index]
		p.note("%s joins cluster %d as node %s", p.machine.name, index, p.disk.node)
	}
	p.step()
}

func (p *process) found() {
	p.note("%s founds cluster %d", p.machine.name, len(p.clusters))
	for _, m := range p.machines {
		if !m.wiped {
			p.fail("another cluster is founded although %s was not wiped", m.name)
		}
		if m == p.machine || m.disk == p.heard[m] {
			m.wiped = false
		}
	}

	p.disk.cluster = &cluster{voters: map[string]string{p.machine.name: p.disk.node}, removed: map[string]bool{}}
	p.clusters = append(p.clusters, p.disk.cluster)
}

// crashPoint lets a fault happen, and returns an error if the process is dead.
func (p *process) crashPoint() error {
	p.steps++
	p.atStep()

	if p.machine.process != p {
		return errKilled
	}
	return nil
}

// step is a crash point before which other tasks may run.
func (p *process) step() error {
	pause := p.pause
	pause(struct{}{})
	p.pause = pause
	return p.crashPoint()
}

func (p *process) save(r Record) error {
	if err := p.crashPoint(); err != nil {
		return err
	}
	p.disk.record = r
	return p.crashPoint()
}

func (p *process) send(ctx context.Context, name string, request []byte) ([]byte, error) {
	if p.step() != nil || p.machine.cut {
		return nil, errLost
	}

	p.step() // the request arrives even if its sender dies now
	to := p.named(name).process
	if to == nil || to.machine.cut {
		return nil, errLost
	}

	answer, err := to.answer(ctx, request)
	if to.crashPoint() != nil || to.machine.cut || p.step() != nil || p.machine.cut {
		return nil, errLost
	}

	p.heard[to.machine] = to.disk
	return answer, err
}

func (p *process) answer(ctx context.Context, request []byte) ([]byte, error) {
	if p.disk.cluster == nil {
		return p.newcomer.Answer(ctx, request)
	}
	return Member{Description: p.newcomer.Description, Send: p.send, Cluster: p}.Answer(ctx, request)
}

// commit performs an operation of Raft, whose outcome may be lost.
func (p *process) commit(operation func(*cluster)) error {
	c := p.disk.cluster
	if p.step() != nil || p.machine.cut || !p.machine.votes(c) || !p.hasMajority(c) {
		return errNoMajority
	}

	operation(c)
	return p.step()
}

func (p *process) Holders(_ context.Context, name string) (nodes []string, removed bool, err error) {
	err = p.commit(func(c *cluster) {
		nodes = strings.Fields(c.voters[name])
		removed = c.removed[name]
	})
	return nodes, removed, err
}

func (p *process) Evict(_ context.Context, node string) error {
	return p.commit(func(c *cluster) {
		for _, m := range p.machines {
			if m.disk.node == node {
				p.fail("node %s is evicted although %s has its data", node, m.name)
			}
			if c.voters[m.name] == node {
				delete(c.voters, m.name)
			}
		}
	})
}

func (p *process) Invite(context.Context) (invitation string, err error) {
	err = p.commit(func(c *cluster) { invitation = fmt.Sprint(slices.Index(p.clusters, c)) })
	return invitation, err
}
