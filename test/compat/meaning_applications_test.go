package compat

import (
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"path"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// requestTime lets the heaviest application answer on a busy machine.
const requestTime = 5 * patience

func applicationPrograms(t *testing.T, in inputs) (programs []program) {
	const entry = `/(wrangler\.(toml|jsonc?)|app\.ts)`

	for _, name := range in.find(t, `test/.+`+entry, `docs/.+`+entry, `more/applications/.+`+entry) {
		dir := path.Dir(name)
		files := in.below(dir)
		if strings.Contains(dir, "/starters/") || strings.Contains(in[name], "from 'hono'") {
			t.Logf("%s is left out: it needs packages from npm", dir)
			continue
		}

		requests := cmp.Or(files["requests.txt"], in["more/requests/"+path.Base(dir)+".txt"], "GET /")
		programs = append(programs, applicationProgram(dir, harness.SiteFiles(files).Folder(t), requests))
	}
	return programs
}

// applicationProgram visits an application as it was stored, and after it is deployed again unchanged.
func applicationProgram(name, folder, requests string) program {
	store := func(s *session) {
		s.Command("", "site", "add", s.id, "--host", s.host())
		s.Command("", "site", "set", s.id, "--limit", "cpu=10s", "--limit", "wall="+requestTime.String())
		s.Command("", "site", "deploy", s.id, folder)
		s.visit("new", requests)
	}

	run := func(s *session) {
		s.visit("stored", requests)

		_, status := s.try("", "site", "deploy", s.id, folder)
		s.observe("deploy", status)
		s.visit("deployed again", requests)

		if harness.IsDir(path.Join(folder, "migrations")) {
			s.observeTables("site_" + s.id + "_production")
		}
	}
	return program{name, store, run}
}

func (s *session) host() string { return s.id + "." + domain }

// visit makes requests of the form "METHOD PATH | Name: value && Other: value | BODY".
func (s *session) visit(phase, requests string) {
	visitor := harness.NewSiteVisitor(s.Node)
	visitor.Timeout = requestTime

	for request := range strings.Lines(requests) {
		parts := strings.Split(request+"||", "|")
		method, target, _ := strings.Cut(strings.TrimSpace(parts[0]), " ")
		fields := strings.Split(strings.TrimSpace(parts[1]), " && ")
		answer := visitor.Ask(method, "http://"+s.host()+target, strings.TrimSpace(parts[2]), fields...)

		step := phase + ", " + request
		s.observe(step, fmt.Sprintf("%d %q", answer.StatusCode, unpacked(answer.Text)))

		answer.Header.Del("Date")
		answer.Header.Del("X-Trivet-Trace")
		answer.Header.Del("Content-Length")
		answer.Header.Del("Last-Modified")
		for field, values := range answer.Header {
			s.observe(step+" "+field, fmt.Sprintf("%q", values))
		}
	}
}

// unpacked replaces a body in gzip with its marked content, because each Go may compress it to other bytes.
func unpacked(body string) string {
	reader, err := gzip.NewReader(strings.NewReader(body))
	if err != nil {
		return body
	}

	content, err := io.ReadAll(reader)
	if err != nil {
		return body
	}
	return "gzip of " + string(content)
}
