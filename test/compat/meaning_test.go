package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// program is something that people store, and that a node interprets later.
type program struct {
	name  string
	store func(*session) // with the earlier release
	run   func(*session) // with each release, on equal copies of what was stored
}

// programKind is a set of programs that share a node.
type programKind struct {
	find      func(*testing.T, inputs) []program
	sendsMail bool // to servers of the test; otherwise outgoing mail stays in the queue
}

// programKinds has the kinds by name.
var programKinds = map[string]programKind{
	"addresses":    {find: addressPrograms, sendsMail: true},
	"sql":          {find: sqlPrograms},
	"sieve":        {find: sievePrograms},
	"imports":      {find: importPrograms},
	"hooks":        {find: hookPrograms},
	"applications": {find: applicationPrograms},
}

// TestUpgradeKeepsMeaning stores the last release's own programs with that release, and compares what they
// do with and without an upgrade. testdata/meaning/README.md describes the inputs and corrections.
func TestUpgradeKeepsMeaning(t *testing.T) {
	need.Long(t, "make meaning")
	t.Parallel()

	old := earlierBinary(t, lastRelease.commit)
	in := readInputs(t, earlierSource(t, lastRelease.commit))

	for name, kind := range programKinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			file := filepath.Join("testdata", "meaning", "corrections", lastRelease.commit, name+".txt")
			corrections := readCorrections(t, file)
			programs := kind.find(t, in)

			data := storePrograms(t, kind.node(t, old), programs)
			before := runPrograms(t, kind.node(t, old), data, programs)
			after := runPrograms(t, kind.node(t, harness.Binary), data, programs)
			t.Logf("%d programs, %d answers", len(programs), len(before))

			for _, problem := range unexplained(before, after, corrections) {
				t.Errorf("%s: %s", file, problem)
			}
		})
	}
}

// storePrograms returns the data directory of a stopped node that has the programs.
func storePrograms(t *testing.T, n *harness.Node, programs []program) string {
	n.SetUp()
	n.Start()
	defer n.Stop()

	inSessions(t, n, programs, func(s *session, p program) { p.store(s) })
	return n.Data
}

// runPrograms runs the programs on a copy of a data directory.
func runPrograms(t *testing.T, n *harness.Node, data string, programs []program) []observation {
	// Without its stamp, the copy opens as after an upgrade in place.
	err := errors.Join(os.CopyFS(n.Data, os.DirFS(data)), os.RemoveAll(filepath.Join(n.Data, "stamp")))
	if err != nil {
		t.Fatal(err)
	}

	n.Start()
	defer n.Stop()
	n.Wait("at the level of its binary", func() bool { return isAtOwnLevel(n) })

	return inSessions(t, n, programs, func(s *session, p program) { p.run(s) })
}

// inSessions calls do for several programs at a time, and returns the observations in their order.
func inSessions(t *testing.T, n *harness.Node, programs []program, do func(*session, program)) []observation {
	const workers = 5
	observed := make([][]observation, len(programs))

	var wg sync.WaitGroup
	for first := range workers {
		work := func(t *testing.T) {
			client := &harness.Node{T: t, Binary: n.Binary, Data: n.Data, Listen: n.Listen}
			for i := first; i < len(programs); i += workers {
				s := &session{Node: client, name: programs[i].name, id: fmt.Sprintf("program%03d", i)}
				do(s, programs[i])
				observed[i] = s.observed
			}
		}
		wg.Go(func() { t.Run("worker", work) })
	}
	wg.Wait()

	if t.Failed() {
		t.Fatalf("%s did not finish the programs\n%s", n.Program(), n.Tail())
	}
	return slices.Concat(observed...)
}

// node prepares a node for programs of this kind.
func (k programKind) node(t *testing.T, binary string) *harness.Node {
	n := &harness.Node{T: t, Binary: binary, Data: t.TempDir(), Listen: harness.UsualListeners(t)}
	n.Listen["sql"] = freeport.Addr(t)
	n.Flags = append([]string{"--listen", n.ListenFlag()}, harness.AllowLoopback...)
	if !k.sendsMail {
		n.Flags = append(n.Flags, "--queue-connections", "0")
	}
	return n
}

func isAtOwnLevel(n *harness.Node) bool {
	own := decode[struct{ Level int }](n.T, n.Command("", "version"))
	status, err := n.Status()
	return err == nil && status.Level == own.Level
}

// session is one program's use of a node.
type session struct {
	*harness.Node
	name     string // of the program
	id       string // names the program's database, site or account
	observed []observation
}

func (s *session) must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

func (s *session) address() string { return s.id + "@" + domain }

func (s *session) addAccount() {
	s.Command(password, "account", "add", s.address(), "--password-stdin")
}

const succeeded = "exit status 0"

// try runs a command that may fail, and returns its output and exit status.
func (s *session) try(stdin string, args ...string) (out []byte, status string) {
	out, err := s.Try(stdin, args...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return out, exit.Error()
	}

	s.must(err)
	return out, succeeded
}

var (
	randomUUID = regexp.MustCompile(`[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}`)
	ownVersion = regexp.MustCompile(`\(Trivet [^,]+, SQLite\)`) // in the result of version()
	timestamp  = regexp.MustCompile(`\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d(\.\d+)?`)
)

// observe records the answer to a step, without what differs in each run or build.
func (s *session) observe(step, answer string) {
	answer = randomUUID.ReplaceAllString(answer, "UUID")
	answer = ownVersion.ReplaceAllString(answer, "(VERSION)")
	answer = timestamp.ReplaceAllStringFunc(answer, hidePresent)
	answer = strings.NewReplacer(s.id, "ID", "\n", `\n`, "\r", `\r`).Replace(answer)

	step = s.name + ": " + strings.Join(strings.Fields(step), " ")
	s.observed = append(s.observed, observation{step: step, answer: strings.TrimSpace(answer)})
}

// hidePresent replaces a timestamp that can be the present in some time zone. It keeps the separator.
func hidePresent(text string) string {
	day, err := time.Parse(time.DateOnly, text[:10])
	if err != nil || time.Since(day).Abs() > 48*time.Hour {
		return text
	}
	return "<date>" + text[10:11] + "<time>"
}

func decode[T any](t testing.TB, text []byte) (value T) {
	t.Helper()
	if err := json.Unmarshal(text, &value); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	return value
}
