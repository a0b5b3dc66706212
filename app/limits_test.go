package app

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

func TestSandbox(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	newPool(t)
	file, err := os.Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	address := strings.TrimPrefix(serve(t, nil), "http://")
	child := exec.Command(childBinary, file.Name(), address)
	child.ExtraFiles = []*os.File{file}
	output, err := child.CombinedOutput()
	outside, inside, _ := strings.Cut(string(output), "\n")
	if err != nil || strings.Count(outside, "true") != 10 || strings.Count(inside, "false") != 10 {
		t.Errorf("%v; what works outside, and inside:\n%s", err, output)
	}
}

func TestRunawayProgramsAreEnded(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	const cpu = 50 * time.Millisecond
	f := run(t, evaluator, limited(Limits{CPU: int64(cpu)}))
	for _, c := range [][2]string{
		{`for (;;);`, "cpu=50ms"},
		{`for (;;) try { for (;;); } catch {}`, "cpu=50ms"},
		{`const again = () => (async () => { await 0; for (;;); })().catch(again); await again()`,
			"cpu=50ms"},
		{`for (;;) await 0`, "cpu=50ms"},
		{`for (;;) await new Promise(resolve => setTimeout(resolve))`, "cpu=50ms"},
		{`/(?=a)(a+)+$/.test('a'.repeat(40) + 'b')`, "cpu=50ms"},
		{`for (;;) (7n ** 300000n).toString()`, "cpu=50ms"},
		{`for (;;) eval('[' + '1,'.repeat(5e5) + ']')`, "cpu=50ms"},
		{`new Array(2 ** 32 - 1).includes(1)`, "cpu=50ms"},
		{`'x'.repeat(2 ** 29)`, "memory=64MiB"},
		{`try { new ArrayBuffer(1e9) } catch {}`, "memory=64MiB"},
	} {
		f.expect(c[0], c[1])
		f.eventually("the end of the child", func() bool { return f.children() == 0 })
	}
	// Wall time would measure the machine's other work.
	for _, trace := range f.Monitor.Report().Traces {
		if trace.Error != "" && trace.CPU > cpu+time.Second {
			t.Errorf("%v of processor time before %s", trace.CPU, trace.Error)
		}
	}
	f.expect(`return 'well'`, "200 well")
}

func TestMemory(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	f := run(t, evaluator, limited(Limits{Memory: 8 * mebibyte}))
	f.expect(`for (globalThis.all = null; ;) all = { all }`, "memory=8MiB")
	f.expect(`const f = () => f(); f()`, "stack overflow")
	f.expect(`JSON.parse('['.repeat(3e5))`, "stack overflow")
	f.expect(`const live = [4e6, 1e6].map(size => new Uint8Array(size))
		for (let i = 0; i < 1e5; i++) { const cycle = {}; cycle.self = cycle }`, "200")
	if peak := f.Monitor.Report().Usage.PeakMemory; peak < 7*mebibyte {
		t.Errorf("the peak is %d bytes", peak)
	}

	f = run(t, evaluator, limited(Limits{ChildMemory: 160 * mebibyte, Memory: 1024 * mebibyte}))
	f.expect(`new ArrayBuffer(3e8)`, "child-memory=160MiB")
}

func TestRunawaySparesOtherRequests(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	release := make(chan struct{})
	f := run(t, evaluator, limited(Limits{CPU: 100 * millisecond}), blockFiles(release))
	answer := make(chan string)
	go func() { answer <- f.post(`console.log('waiting'); return env.FILES.fetch('/')`) }()
	f.awaitOutput("waiting")
	f.expect(`for (;;);`, "cpu=100ms")
	close(release)
	if got := <-answer; got != "200 " {
		t.Error(got)
	}
}

func TestIdleChildrenMakeRoom(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	f := run(t, evaluator)
	const count = `return globalThis.n = (globalThis.n ?? 0) + 1`
	f.expect(count, "200 1")
	f.expect(count, "200 2")
	for range maxChildren {
		if err := f.pool.NewRunner(f.Config).Start(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	f.expect(count, "200 1")
	if f.children() != maxChildren {
		t.Errorf("%d children", f.children())
	}
}

func TestWallTime(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	const wall, hang = 300 * time.Millisecond, `await new Promise(() => {})`
	f := run(t, evaluator, limited(Limits{Wall: int64(wall)}))
	for _, signal := range []os.Signal{syscall.SIGCONT, syscall.SIGSTOP} {
		if err := f.Start(t.Context()); err != nil {
			t.Fatal(err)
		}
		f.eventually("its start", func() bool { return f.current.idleFor() > 0 })
		child, start := f.current, time.Now()
		child.pipes.command.Process.Signal(signal)
		f.expect(hang, "504 limit exceeded: wall time (wall=300ms)")
		f.eventually("the kill", func() bool { return child.ctx.Err() != nil })
		if late := time.Since(start) - wall; late > time.Second {
			t.Errorf("answered and killed %v after the limit", late)
		}
		f.eventually("the end of the child", func() bool { return f.children() == 0 })
	}
	run(t, files{"app.ts": hang}, limited(f.Limits)).expect("", "wall=300ms")
}

func TestCountedLimitsAreTold(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	f := run(t, evaluator, func(c *Config) { c.ShowErrors = false },
		limited(Limits{Body: 2048, Queries: 2, Rows: 3, Mails: 1, CacheSize: 1024}))
	const query = `await env.DB.prepare('').bind(1).all();`
	for program, want := range map[string]string{
		query + query:         "200",
		query + query + query: "queries=2",

		`await env.DB.prepare('').bind(1, 2, 3, 4).all()`:       "rows=3",
		`await env.DB.prepare('').bind('x'.repeat(3000)).all()`: "body=2KiB",
		`await env.MAIL.send({ to: ['a@b.c', 'b@b.c'] })`:       "mails=1",
		`await env.CACHE.put('k', 'x'.repeat(2000))`:            "cache=1KiB",

		`return 'x'.repeat(2048)`: "200",
		`return 'x'.repeat(2049)`: "body=2KiB",
		`return 'x'.repeat(1e6)`:  "body=2KiB",
		strings.Repeat(" ", 2049): "413 limit exceeded",
		`throw Error('private')`:  "500 The application could not answer",

		`const pull = controller => controller.enqueue(new Uint8Array(999))
		return new Response(new ReadableStream({ pull }))`: "EOF",
	} {
		f.expect(program, want)
	}
	f.eventually("all buffers", func() bool { return f.buffers.TryAcquire(256 * mebibyte) })
}

func TestSetLimit(t *testing.T) {
	limits := Limits{}
	for name, text := range limits.All() {
		if err := limits.Set(name, text); err != nil || limits[name] != limitTable[name].standard {
			t.Errorf("%s=%s is read as %d: %v", name, text, limits[name], err)
		}
	}
	for name, text := range map[Limit]string{CPU: "11s", Wall: "5", Rows: "-1", "speed": "1"} {
		if limits.Set(name, text) == nil {
			t.Errorf("%s=%s is taken", name, text)
		}
	}
}
