package apps

import (
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/pelletier/go-toml/v2"
	"github.com/tailscale/hujson"
	"golang.org/x/tools/txtar"

	"trivet/internal/app/project"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestBesideWorkerd sends the same requests to a project in workerd and in Trivet, and compares the
// answers and the stored data. See the README in testdata/workerd.
func TestBesideWorkerd(t *testing.T) {
	t.Parallel()
	paths := filepath.SplitList(os.Getenv("TRIVET_PROJECTS"))
	if len(paths) == 0 {
		paths = must(filepath.Glob("testdata/workerd/*.txtar"))(t)
	}
	for _, path := range paths {
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			p := openCompared(t, path)
			want := p.expected(path)
			compareLines(t, p.inTrivet(), want)
		})
	}
}

func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

// compareLines reports, for each request, the lines that only one side has.
func compareLines(t *testing.T, got, want string) {
	theirs := strings.Split(want, requestMark)
	for i, ours := range strings.Split(got, requestMark) {
		a, b := strings.Split(ours, "\n"), strings.Split(theirs[min(i, len(theirs)-1)], "\n")
		if a[0] == dumpRequest { // random keys change the order
			slices.Sort(a[1:])
			slices.Sort(b[1:])
		}
		if !slices.Equal(a, b) {
			t.Errorf("%s\nTrivet:\n%.3000s\nworkerd:\n%.3000s", a[0], without(a, b), without(b, a))
		}
	}
}

func without(lines, others []string) string {
	shared := func(line string) bool { return slices.Contains(others, line) }
	return strings.Join(slices.DeleteFunc(slices.Clone(lines), shared), "\n")
}

const (
	requestMark = "\n=== "
	dumpRequest = "GET /stored-data"
)

// compared is a project that runs on both sides.
type compared struct {
	t        *testing.T
	dir      string
	config   map[string]any // wrangler's
	schema   string         // a file to load in place of migrations, or ""
	entry    string
	migrates bool
	requests []string
	ignored  []string // regular expressions
}

func openCompared(t *testing.T, path string) *compared {
	p := &compared{t: t, dir: path, ignored: []string{volatile}}
	if !harness.IsDir(path) {
		p.dir = t.TempDir()
		if err := os.CopyFS(p.dir, must(txtar.FS(must(txtar.ParseFile(path))(t)))(t)); err != nil {
			t.Fatal(err)
		}
	}
	opened := must(project.Open(os.DirFS(p.dir), project.Options{}))(t)
	if opened == nil {
		t.Fatal("Trivet finds no project")
	}
	p.config = must(p.readConfig())(t)
	p.entry = opened.Entry
	p.migrates = opened.Migrations != ""
	if !p.migrates && p.read("schema.sql") != "" {
		p.schema = "schema.sql"
	}
	for line := range strings.Lines(cmp.Or(p.read("requests.txt"), "GET /")) {
		if line, ignore := strings.CutPrefix(strings.TrimSpace(line), "ignore "); ignore {
			p.ignored = append(p.ignored, line)
		} else if line != "" {
			p.requests = append(p.requests, line)
		}
	}
	return p
}

// read returns an optional file of the project.
func (p *compared) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(p.dir, name))
	return string(text)
}

func (p *compared) readConfig() (config map[string]any, err error) {
	if text := cmp.Or(p.read("wrangler.json"), p.read("wrangler.jsonc")); text != "" {
		err = json.Unmarshal(must(hujson.Standardize([]byte(text+"\n")))(p.t), &config)
	} else {
		err = toml.Unmarshal([]byte(p.read("wrangler.toml")), &config)
	}
	return config, err
}

// bindings returns copies of the tables that an option lists.
func (p *compared) bindings(option string) (tables []map[string]any) {
	list, _ := p.config[option].([]any)
	for _, table := range list {
		tables = append(tables, maps.Clone(table.(map[string]any)))
	}
	return tables
}

// expected returns workerd's transcript, which is kept beside the project for runs without wrangler.
func (p *compared) expected(path string) string {
	recorded := strings.TrimSuffix(filepath.Clean(path), ".txtar") + ".answers"
	if os.Getenv("TRIVET_WRANGLER") == "" {
		return string(must(os.ReadFile(recorded))(p.t))
	}
	transcript := p.inWorkerd()
	if err := os.WriteFile(recorded, []byte(transcript), 0o644); err != nil {
		p.t.Fatal(err)
	}
	return transcript
}

func (p *compared) inTrivet() string {
	n := harness.NewSiteNode(p.t)
	settings := []string{"site", "set", "club", "--limit", "cpu=10s"}
	for name, value := range must(project.DevVars(os.DirFS(p.dir), project.Options{}))(p.t) {
		settings = append(settings, name+"="+value)
	}
	n.Command("", settings...)
	n.Command("", "site", "deploy", "club", p.dir)
	if p.schema != "" {
		n.Command(p.read(p.schema), "sql", "-d", "site_club_production")
	}
	transcript := p.ask(n.At("https"), p.requests...)
	if strings.Contains(transcript, "\nTrace: ") {
		p.t.Logf("%s", n.Plain("site", "log", "club"))
	}
	n.Command("", "site", "deploy", "club", p.dumper())
	return transcript + p.ask(n.At("https"), dumpRequest)
}

func (p *compared) inWorkerd() string {
	w := wrangler{p.t, p.t.TempDir()}
	for _, b := range p.bindings("d1_databases") {
		name := fmt.Sprint(b["binding"])
		if p.schema != "" {
			w.run(p.dir, "d1", "execute", name, "--local", "--file", p.schema)
		} else if p.migrates {
			w.run(p.dir, "d1", "migrations", "apply", name, "--local")
		}
	}
	command := []string{"dev", "--local", "--local-upstream", harness.SiteHost}
	if p.config["pages_build_output_dir"] != nil {
		command = []string{"pages", "dev"}
	} else if p.entry != "" && p.config["main"] == nil {
		command = append(command, p.entry)
	}
	address, stop := w.serve(p.dir, command...)
	transcript := p.ask(address, p.requests...)
	stop()
	address, _ = w.serve(p.dumper(), "dev", "--local")
	return transcript + p.ask(address, dumpRequest)
}

// storeKeys maps the options for stores to the prefix that dump.js expects, and to their identifying member.
var storeKeys = map[string][2]string{
	"d1_databases":  {"D1", "database_id"},
	"kv_namespaces": {"KV", "id"},
	"r2_buckets":    {"R2", "bucket_name"},
}

// dumper returns a project that lists the data of this one.
func (p *compared) dumper() string {
	config := map[string]any{"name": "dump", "main": "dump.js", "compatibility_date": "2025-10-01"}
	for option, keys := range storeKeys {
		renamed := []any{}
		for _, b := range p.bindings(option) {
			b[keys[1]] = cmp.Or(b[keys[1]], b["binding"])
			b["binding"] = fmt.Sprint(keys[0], "_", b["binding"])
			renamed = append(renamed, b)
		}
		config[option] = renamed
	}
	return harness.SiteFiles{
		"wrangler.json": string(must(json.Marshal(config))(p.t)),
		"dump.js":       string(must(os.ReadFile("testdata/workerd/dump.js"))(p.t)),
	}.Folder(p.t)
}

// volatile matches times and UUIDs.
const volatile = `\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d(\.\d+)?|\d\d:\d\d:\d\d GMT|\b[12]\d{9}(\d{3})?\b|` +
	`[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}`

// ask returns the transcript of some requests.
func (p *compared) ask(address string, requests ...string) string {
	v := harness.SiteVisitorOf(p.t, "", address)
	var transcript strings.Builder
	for _, request := range requests {
		target, rest, _ := strings.Cut(request, "|")
		header, body, _ := strings.Cut(rest, "|")
		method, path, _ := strings.Cut(strings.TrimSpace(target), " ")
		fields := append(strings.Split(strings.TrimSpace(header), " && "), "Accept-Encoding: gzip")
		answer := v.Ask(method, path, strings.TrimSpace(body), fields...)
		transcript.WriteString(requestMark + request + "\n" + describeAnswer(p.t, answer))
	}
	return regexp.MustCompile(strings.Join(p.ignored, "|")).ReplaceAllString(transcript.String(), "…")
}

// The header fields that each server adds by its own rules: to every answer, and to those with a file.
var (
	serverFields = strings.Fields(`Date Content-Length Content-Encoding Vary X-Trivet-Trace X-Content-Type-Options
		Strict-Transport-Security X-Server-Env`)
	fileFields = strings.Fields(`Etag Last-Modified Accept-Ranges Cache-Control Cf-Cache-Status
		Access-Control-Allow-Origin Referrer-Policy`)
)

func describeAnswer(t *testing.T, a harness.SiteAnswer) string {
	text := fmt.Sprintln(a.StatusCode)
	for _, name := range slices.Sorted(maps.Keys(a.Header)) {
		ofFile := a.Header.Get("Etag") != "" && slices.Contains(fileFields, name)
		if !ofFile && !slices.Contains(serverFields, name) {
			text += fmt.Sprintf("%s: %q\n", name, a.Header[name])
		}
	}
	if a.Header.Get("Content-Encoding") == "gzip" && a.Text != "" {
		a.Text = string(must(io.ReadAll(must(gzip.NewReader(strings.NewReader(a.Text)))(t)))(t))
	}
	return text + "\n" + a.Text + "\n"
}

// wrangler runs Cloudflare's tool on a local state, without its calls home.
type wrangler struct {
	t     *testing.T
	state string
}

func (w wrangler) command(dir string, args ...string) *exec.Cmd {
	program := need.Variable(w.t, "TRIVET_WRANGLER", "make workerd")
	cmd := need.Command(w.t, program, append(args, "--persist-to", w.state)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "CI=true", "XDG_CONFIG_HOME="+w.state, "CLOUDFLARE_CF_FETCH_ENABLED=false",
		"WRANGLER_SEND_METRICS=false", "WRANGLER_SEND_ERROR_REPORTS=false", "WRANGLER_HIDE_BANNER=true",
		"WRANGLER_LOG=error")
	cmd.Stderr = os.Stderr
	return cmd
}

func (w wrangler) run(dir string, args ...string) { must(w.command(dir, args...).Output())(w.t) }

func (w wrangler) serve(dir string, args ...string) (address string, stop func()) {
	address = freeport.Addr(w.t)
	host, port, _ := net.SplitHostPort(address)
	cmd := w.command(dir, append(args, "--ip", host, "--port", port, "--inspector-port", "0", "--local-protocol", "https")...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if err := cmd.Start(); err != nil {
		w.t.Fatal(err)
	}
	stop = sync.OnceFunc(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // with its workerd
		cmd.Wait()
	})
	w.t.Cleanup(stop)
	await.True(w.t, "wrangler", func() bool { return harness.Answers(address) })
	return address, stop
}
