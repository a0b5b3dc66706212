package app

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"trivet/app/monitor"
	"trivet/egress"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

var childBinary string

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "app")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	childBinary = filepath.Join(dir, "child")
	m.Run()
}

var buildChild = sync.OnceValues(func() ([]byte, error) {
	// Reading the folders makes the cache of test results depend on the child's sources.
	filepath.WalkDir(".", func(string, fs.DirEntry, error) error { return nil })
	build := exec.Command("go", "build", "-o", childBinary, "./testdata/child")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	return build.CombinedOutput()
})

func newPool(t *testing.T) *Pool {
	need.Linux(t)
	t.Helper()
	if output, err := buildChild(); err != nil {
		t.Fatalf("%v: %s", err, output)
	}
	p := NewPool(childBinary)
	t.Cleanup(p.Close)
	return p
}

type files = map[string]string

func build(t *testing.T, p *Pool, sources files) ([]byte, error) {
	return p.Build(t.Context(), Sources{Entry: "app.ts", Names: slices.Collect(maps.Keys(sources)),
		Read: func(name string) ([]byte, error) { return []byte(sources[name]), nil }})
}

// fixture is an application behind a server.
type fixture struct {
	*Runner
	t   *testing.T
	url string

	mu     sync.Mutex
	output strings.Builder // its log and its mail
}

func run(t *testing.T, sources files, changes ...func(*Config)) *fixture {
	t.Helper()
	pool, f := newPool(t), &fixture{t: t}
	program, err := build(t, pool, sources)
	if err != nil {
		t.Fatal(err)
	}
	c := Config{Program: program, Limits: Limits{CPU: 10 * second, Wall: 600 * second},
		ShowErrors: true, Database: echo{}, Cache: &Cache{}, Monitor: &monitor.Monitor{},
		Transport: new(egress.Dialer).Client().Transport, Log: f.record,
		Send: func(_ context.Context, from string, to []string, message []byte) error {
			f.record(fmt.Sprint(from, to), string(message))
			return nil
		}}
	for _, change := range changes {
		change(&c)
	}
	f.Runner = pool.NewRunner(c)
	f.url = serve(t, func(w http.ResponseWriter, r *http.Request) {
		f.Serve(w, r, Visitor{Origin: "https://app.example", Files: c.Files})
	})
	return f
}

// client has its own transport: closing any test server closes the connections of the default one,
// which can fail a request of a parallel test.
var client = &http.Client{Transport: &http.Transport{}}

func serve(t *testing.T, handler http.HandlerFunc) string {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// evaluator runs the body of each request as that of its handler.
var evaluator = files{"app.ts": `const AsyncFunction = (async () => {}).constructor
export default { async fetch(request, env, ctx) {
  const handler = AsyncFunction('request', 'env', 'ctx', await request.text())
  const result = await handler(request, env, ctx)
  return result instanceof Response ? result : new Response(String(result))
}, async email(message) {
  const { subject, text, html, attachments: [file] } = await message.parse()
  console.log([subject, text, html, file.name, file.type, await file.bytes()].join('|'))
} }`}

func limited(limits Limits) func(*Config) {
	return func(c *Config) { maps.Copy(c.Limits, limits) }
}

func (f *fixture) record(kind, text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	fmt.Fprintln(&f.output, kind, text)
}

func (f *fixture) recorded() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.output.String()
}

func (f *fixture) eventually(what string, holds func() bool) {
	f.t.Helper()
	await.Success(f.t, what, func() error {
		if holds() {
			return nil
		}
		return fmt.Errorf("output so far:\n%s", f.recorded())
	})
}

func (f *fixture) awaitOutput(text string) {
	f.t.Helper()
	f.eventually(text, func() bool { return strings.Contains(f.recorded(), text) })
}

func (f *fixture) children() int {
	f.pool.mu.Lock()
	defer f.pool.mu.Unlock()
	return len(f.pool.children)
}

// post returns the status and the body of the response, or an error.
func (f *fixture) post(body string) string {
	response, err := client.Post(f.url, "text/plain", strings.NewReader(body))
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%d %s", response.StatusCode, data)
}

func (f *fixture) expect(body, want string) {
	f.t.Helper()
	if got := f.post(body); !strings.Contains(got, want) {
		f.t.Errorf("%.200s\n got %.600s\nwant %s", body, got, want)
	}
}

// echo is a database that returns a row for each parameter.
type echo struct{ Database }

func (echo) Query(_ context.Context, s Statement, into *Result) error {
	for _, arg := range s.Args {
		if err := into.Row([]any{fmt.Sprintf("%T", arg), arg}); err != nil {
			return err
		}
	}
	return nil
}
