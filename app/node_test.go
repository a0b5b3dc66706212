package app

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

func readText(t *testing.T, path ...string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// inNode returns the lines with which a program in testdata answers a request in Node.
func inNode(t *testing.T, program, body string) []string {
	t.Helper()
	need.Program(t, "node")
	node := need.CommandContext(t.Context(), t, "node", "--input-type=module", "-e", `
		import { webcrypto } from 'node:crypto'
		import { text } from 'node:stream/consumers'
		globalThis.crypto ??= webcrypto
		const app = await import('data:text/javascript,' + encodeURIComponent(process.argv[1]))
		const init = { method: 'POST', body: await text(process.stdin) }
		const response = await app.default.fetch(new Request('https://app.example', init))
		process.stdout.write(await response.text(), () => process.exit())`,
		readText(t, "testdata", program))
	var problems strings.Builder
	node.Stdin, node.Stderr = strings.NewReader(body), &problems
	output, err := node.Output()
	if err != nil {
		t.Fatalf("node: %v\n%.2000s", err, &problems)
	}
	return strings.Split(string(output), "\n")
}

func inTrivet(t *testing.T, program, body string) []string {
	t.Helper()
	got := run(t, files{"app.ts": readText(t, "testdata", program)}).post(body)
	if !strings.HasPrefix(got, "200 ") {
		t.Fatal(got)
	}
	return strings.Split(got[len("200 "):], "\n")
}

func TestInterfacesAsInNode(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	compareWithNode(t, "interfaces.js", inNode(t, "keys.js", "")[0])
}

func compareWithNode(t *testing.T, program, body string) {
	t.Helper()
	compareLines(t, inNode(t, program, body), inTrivet(t, program, body))
}

func compareLines(t *testing.T, want, got []string) {
	t.Helper()
	if len(got) != len(want) {
		t.Fatalf("%d lines here, %d in Node", len(got), len(want))
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("\n here %s\n Node %s", got[i], want[i])
		}
	}
}

// score counts tests of web-platform-tests.
type score struct{ all, node, here, onlyNode int }

// compare fails for each test that only Node passes, unless testdata/differences.txt says why.
func (s *score) compare(t *testing.T, program, body string) {
	t.Helper()
	patterns := slices.DeleteFunc(strings.Split(readText(t, "testdata/differences.txt"), "\n"),
		func(line string) bool { return line == "" || line[0] == '#' })
	known := regexp.MustCompile(strings.Join(patterns, "|"))
	node, here := inNode(t, program, body), inTrivet(t, program, body)
	s.all += max(len(node), len(here))
	s.here += strings.Count("\n"+strings.Join(here, "\n"), "\npass")
	slices.Sort(here)
	for _, line := range node {
		if name, passes := strings.CutPrefix(line, "pass"); passes {
			s.node++
			if _, both := slices.BinarySearch(here, line); both {
				continue
			}
			s.onlyNode++
			if !known.MatchString(t.Name() + " " + name) {
				t.Errorf("only Node passes %s", name)
			}
		}
	}
}

// The module of the URL parser has a copy of the data.
func TestURLData(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	list := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/nlnwa/whatwg-url")
	output, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(strings.TrimSpace(string(output)), "testdata")
	var s score
	s.compare(t, "urls.js",
		"["+readText(t, dir, "urltestdata.json")+","+readText(t, dir, "setters_tests.json")+"]")
	t.Logf("%+v", s)
	if s.here < 1000 {
		t.Error("too few cases pass")
	}
}

var (
	wptScript = regexp.MustCompile(`(?m)^// META: script=(\S+)`)
	// These need a server or a browser.
	wptSkipped = regexp.MustCompile(
		`idlharness|cache|bad-port|header-values|no-cors|realm|guard|(replacement|unsupported)-enc`)
)

func TestWebPlatform(t *testing.T) {
	root := need.Variable(t, "TRIVET_WPT", "make wpt WPT=DIR")
	for _, folder := range []string{
		"url", "encoding", "fetch/api/headers", "fetch/api/request", "fetch/api/response",
	} {
		var s score
		names, _ := filepath.Glob(filepath.Join(root, folder, "*.any.js"))
		if len(names) == 0 {
			t.Errorf("no tests in %s", folder)
		}
		for _, name := range names {
			if base := filepath.Base(name); !wptSkipped.MatchString(base) {
				t.Run(base, func(t *testing.T) { s.compare(t, "wpt.js", wptJob(t, root, name)) })
			}
		}
		t.Logf("%s: %+v", folder, s)
	}
}

func wptJob(t *testing.T, root, name string) string {
	test, dir := readText(t, name), filepath.Dir(name)
	var scripts []string
	for _, m := range wptScript.FindAllStringSubmatch(test, -1) {
		switch {
		case m[1] == "/common/sab.js": // it goes by way of WebAssembly
			scripts = append(scripts, "const createBuffer = (type, n) => new globalThis[type](n)")
		case filepath.IsAbs(m[1]):
			scripts = append(scripts, readText(t, root, m[1]))
		default:
			scripts = append(scripts, readText(t, dir, m[1]))
		}
	}
	resources := files{}
	for _, path := range regexp.MustCompile(`"resources/[\w-]+\.json`).FindAllString(test, -1) {
		resources[path[1:]] = readText(t, dir, path[1:])
	}
	return string(encode(map[string]any{"harness": readText(t, root, "resources/testharness.js"),
		"script": strings.Join(append(scripts, test), "\n;"), "resources": resources}))
}
