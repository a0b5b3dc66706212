package founding

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
)

// wantWhole fails unless all three machines vote in one cluster, and count were founded.
func (w *world) wantWhole(count int) {
	if len(w.clusters) != count {
		w.fail("%d clusters were founded, want %d", len(w.clusters), count)
	}
	for _, m := range w.machines {
		if !m.votes(w.clusters[count-1]) {
			w.fail("%s does not vote", m.name)
		}
	}
}

// needsAdministrator reports whether wipes have caused one of the two states that DESIGN.md lists.
func (w *world) needsAdministrator() bool {
	if slices.ContainsFunc(w.machines, func(m *machine) bool { return m.disk.cluster != nil }) {
		return slices.ContainsFunc(w.machines, func(m *machine) bool {
			return m.disk.cluster != nil && !w.hasMajority(m.disk.cluster)
		})
	}

	founder := w.machines[0].disk.record.Incarnation
	return slices.ContainsFunc(w.machines, func(m *machine) bool {
		return m.disk.record.Promised != "" && m.disk.record.Promised != founder
	})
}

func foundedWorld(t *testing.T) *world {
	w := newWorld(t, seeds.Rand(0))
	w.settle()
	w.wantWhole(1)
	return w
}

func TestFaultAtEachStep(t *testing.T) {
	need.FullRun(t)

	beginnings := map[string]func(*testing.T) *world{
		"founding": func(t *testing.T) *world { return newWorld(t, seeds.Rand(0)) },
	}
	for i, name := range testNames {
		beginnings["return of "+name] = func(t *testing.T) *world {
			w := foundedWorld(t)
			w.wipe(w.machines[i])
			return w
		}
	}
	faults := map[string]func(*world, *machine){"kill": (*world).kill, "cut": (*world).cutOff, "wipe": (*world).wipe}

	for beginning, begin := range beginnings {
		for kind, fault := range faults {
			for _, victim := range testNames {
				t.Run(fmt.Sprint(beginning, "/", kind, " ", victim), func(t *testing.T) {
					for step, reached := 1, true; reached; step++ {
						w := begin(t)
						reached = w.runWithFault(step, func() { fault(w, w.named(victim)) })
						if kind != "wipe" || !w.needsAdministrator() {
							w.wantWhole(1)
						}
					}
				})
			}
		}
	}
}

// runWithFault causes a fault at a step, lets it last a while, and settles. It reports whether the
// machines took that many steps.
func (w *world) runWithFault(step int, fault func()) (reached bool) {
	w.steps = 0
	w.atStep = func() {
		if w.steps == step {
			reached = true
			fault()
		}
	}

	w.repairAll()
	w.run(step + 30)
	w.settle()
	return reached
}

func TestFaultsAtRandom(t *testing.T) {
	need.FullRun(t)

	for stream := range uint64(400) {
		w := newWorld(t, seeds.Rand(stream))
		events := []func(*machine){w.kill, w.cutOff, w.repair, w.repair, func(*machine) { w.repairAll() }}
		wipes := stream%4 != 0
		if wipes {
			events = append(events, w.wipe, w.wipe)
		}

		for range 40 {
			events[w.random.IntN(len(events))](w.machines[w.random.IntN(clusterSize)])
			w.run(w.random.IntN(40))
		}
		w.settle()

		switch {
		case !wipes:
			w.wantWhole(1)
		case !w.needsAdministrator():
			w.wantWhole(max(len(w.clusters), 1))
		}
	}
}

func TestLateRequestEvictsNobody(t *testing.T) {
	for steps := range 20 {
		w := foundedWorld(t)
		m := w.machines[1]
		w.wipe(m)
		w.repair(m)
		w.run(steps)

		late := w.tasks
		w.tasks = nil
		w.wipe(m)
		w.settle()

		w.tasks = late
		w.settle()
		w.wantWhole(1)
	}
}

func TestTwoWipedMachinesWait(t *testing.T) {
	for survivor := range clusterSize {
		w := foundedWorld(t)
		w.wipe(w.machines[(survivor+1)%clusterSize])
		w.wipe(w.machines[(survivor+2)%clusterSize])

		w.repairAll()
		w.cutOff(w.machines[survivor])
		w.run(200)
		w.settle()
		for i, m := range w.machines {
			if i != survivor && m.disk.cluster != nil {
				w.fail("%s is set up without a majority", m.name)
			}
		}

		w.wipe(w.machines[survivor])
		w.settle()
		w.wantWhole(2)
	}
}

func TestRemovedNameIsRefused(t *testing.T) {
	w := foundedWorld(t)
	m := w.machines[0]
	delete(w.clusters[0].voters, m.name)
	w.clusters[0].removed[m.name] = true
	w.wipe(m)
	w.repair(m)

	w.pause = func(struct{}) bool { return true }
	if got, err := m.process.newcomer.Round(t.Context()); !errors.Is(err, ErrRemoved) || got != (Decision{}) {
		t.Errorf("got %+v, %v; want ErrRemoved", got, err)
	}
}

func TestOnlyTheRightMachineAnswers(t *testing.T) {
	answerAs := func(names []string, self, secret string) Transport {
		d, err := Describe(names, self, secret)
		if err != nil {
			t.Fatal(err)
		}
		return func(ctx context.Context, _ string, request []byte) ([]byte, error) {
			return (&Newcomer{Description: d}).Answer(ctx, request)
		}
	}
	survey := func(send Transport) error {
		_, err := describe(t, "a").ask(t.Context(), send, "b:7000", request{Kind: kindSurvey})
		return err
	}

	var earlier []byte
	err := survey(func(ctx context.Context, name string, request []byte) (_ []byte, err error) {
		earlier, err = answerAs([]string{"C", " b.", "a:7000"}, "b", testSecret)(ctx, name, request)
		return earlier, err
	})
	if err != nil {
		t.Fatal(err)
	}

	for name, test := range map[string]struct {
		send Transport
		want string
	}{
		"secret":  {answerAs(testNames, "b", testSecret+"x"), "secrets differ"},
		"members": {answerAs([]string{"a", "b", "d"}, "b", testSecret), "its members are"},
		"machine": {answerAs(testNames, "c", testSecret), "calls itself c:7000"},
		"replay":  {func(context.Context, string, []byte) ([]byte, error) { return earlier, nil }, "secrets differ"},
		"echo":    {func(_ context.Context, _ string, sent []byte) ([]byte, error) { return sent, nil }, "secrets differ"},
	} {
		if err := survey(test.send); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %q", name, err, test.want)
		}
	}
}

func TestDescribe(t *testing.T) {
	for _, test := range []struct{ names, self, secret, want string }{
		{"a,b:7001,c", "B", testSecret, "b:7001"},
		{"h:1,h:2,h:3", "h:2", testSecret, "h:2"},
		{"2001:db8::1,[2001:db8::2],c", "2001:db8::2", testSecret, "[2001:db8::2]:7000"},
		{"h:1,h:2,h:3", "h", testSecret, "not exactly one"},
		{"a,b,c", "d", testSecret, "not exactly one"},
		{"a,b", "a", testSecret, "three different"},
		{"a,b,A:7000", "b", testSecret, "three different"},
		{"a,b,https://c", "a", testSecret, "not HOST"},
		{"a,b,c", "a", "correct horse", "32 random"},
		{"a,b,c", "a", strings.Repeat("ab", 32), "32 random"},
	} {
		d, err := Describe(strings.Split(test.names, ","), test.self, test.secret)
		if err == nil && d.Self() != test.want || err != nil && !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s as %s: got %+v, %v; want %q", test.names, test.self, d, err, test.want)
		}
	}
}

func TestReadSecret(t *testing.T) {
	path := filepath.Join(t.TempDir(), "secret")
	for text, want := range map[string]string{
		"a b": "a b", "\ufeffa b\r\n\r\n": "a b", "\n": "", "a\nb\n": "", "\xff\xfea\x00": "a", "a\x00": "", "\xa3": "",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := ReadSecret(path); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}
