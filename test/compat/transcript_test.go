package compat

import (
	"os"
	"slices"
	"strings"
	"time"

	"trivet/test/internal/harness"
)

// exchange is a line of a transcript, with the indented facts below it that its answer must have.
// An answer may have more: a later release may add to the interface.
type exchange struct {
	line    int
	request string
	facts   []string
}

func (e exchange) isComment() bool { return e.request == "" || e.request[0] == '#' }

func (p *probe) readTranscript(name string) (all []exchange) {
	p.t.Helper()
	text, err := os.ReadFile(p.release.file(name))
	if err != nil {
		p.t.Fatal(err)
	}
	for i, line := range strings.Split(strings.TrimSuffix(string(text), "\n"), "\n") {
		if fact, ok := strings.CutPrefix(line, "\t"); ok {
			all[len(all)-1].facts = append(all[len(all)-1].facts, fact)
		} else {
			all = append(all, exchange{line: i + 1, request: line})
		}
	}
	return all
}

// play checks transcripts. With TRIVET_RECORD set it fills in the requests that have no facts yet.
func (p *probe) play(names ...string) {
	p.t.Helper()
	if os.Getenv("TRIVET_RECORD") == "" {
		p.check(names...)
		return
	}
	for _, name := range names {
		p.record(name)
	}
}

func (p *probe) check(names ...string) {
	p.t.Helper()
	for _, name := range names {
		for _, e := range p.readTranscript(name) {
			p.expect(name, e)
		}
	}
}

func (p *probe) record(name string) {
	p.t.Helper()
	var text strings.Builder
	for _, e := range p.readTranscript(name) {
		got := p.expect(name, e)
		if e.facts == nil {
			e.facts = got
		}
		text.WriteString(strings.Join(append([]string{e.request}, e.facts...), "\n\t") + "\n")
	}
	err := os.WriteFile(p.release.file(name), []byte(text.String()), 0o644)
	if err != nil {
		p.t.Fatal(err)
	}
}

// expect makes a request, fails the test for each fact that is missing, and returns the answer.
func (p *probe) expect(name string, e exchange) []string {
	p.t.Helper()
	if e.isComment() {
		return nil
	}
	request, await := strings.CutPrefix(e.request, "await ")
	for begun := time.Now(); ; time.Sleep(harness.Backoff(begun)) {
		got := slices.Compact(slices.Sorted(slices.Values(p.ask(request))))
		missing := lacking(got, e.facts)
		if missing == "" {
			return got
		}
		if !await || time.Since(begun) > patience {
			p.t.Errorf("%s:%d: %s\nlacks\n%sand has instead\n%.2000s",
				name, e.line, request, missing, lacking(e.facts, got))
			return got
		}
	}
}

// lacking lists the facts of want that are not in have, one a line.
func lacking(have, want []string) (list string) {
	for _, fact := range want {
		if !slices.Contains(have, fact) {
			list += "\t" + fact + "\n"
		}
	}
	return list
}
