package compat

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// probe makes the requests of a transcript, and turns each answer into facts of one line.
type probe struct {
	t       *testing.T
	release release
	node    *harness.Node
	offset  time.Duration     // of the node's clock
	vars    map[string]string // for $name in a request

	user, password string
	browser        *harness.Caller // of the last login to the web
	header         http.Header     // for the next HTTP request
}

// ask makes one request. The README.md beside the transcripts describes the verbs.
func (p *probe) ask(request string) []string {
	p.t.Helper()
	request = os.Expand(request, func(name string) string { return p.vars[name] })
	verb, rest, _ := strings.Cut(request, " ")
	do := map[string]func(string) []string{
		"as": p.as, "help": p.help, "trivet": p.values, "keys": p.keys, "settings": p.settings,
		"header": p.setHeader, "http": p.route, "body": p.body, "event": p.event,
		"metrics": p.metrics, "web": p.enterWeb, "page": p.page,
		"dav": p.properties, "pg": p.postgres, "sql": p.rows, "columns": p.columns, "digest": p.digest,
		"login": p.logIn, "imap": p.imap, "capabilities": p.capabilities,
		"mailboxes": p.mailboxes, "counters": p.counters, "ehlo": p.ehlo, "send": p.send,
		"jmap": p.jmap, "pop3": p.pop3, "sieve": p.sieve, "tools": p.tools, "tool": p.tool, "catalog": p.catalog,
	}[verb]
	if do == nil {
		p.t.Fatalf("unknown request %q", request)
	}
	return do(rest)
}

func (p *probe) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *probe) as(credentials string) []string {
	p.user, p.password, _ = strings.Cut(credentials, " ")
	return nil
}

var (
	helpUsage   = regexp.MustCompile(`Usage:\n  (trivet(?: [a-z0-9][a-z0-9-]*)*)\s`)
	helpDefault = regexp.MustCompile(`(?m)^ +(?:-\w, )?(--[a-z0-9-]+).*\(default "?(.*?)"?\)$`)
)

// help passes flags beside --help, which fails for an unknown one and not for a hidden one.
func (p *probe) help(line string) []string {
	out, err := exec.Command(harness.Binary, append(strings.Fields(line), "--help")...).CombinedOutput()
	if err != nil {
		return []string{string(out)}
	}
	var facts []string
	if usage := helpUsage.FindSubmatch(out); usage != nil {
		facts = append(facts, string(usage[1]))
	}
	for _, flag := range helpDefault.FindAllStringSubmatch(string(out), -1) {
		facts = append(facts, flag[1]+" = "+flag[2])
	}
	return facts
}

var commandWord = regexp.MustCompile(`'[^']*'|\S+`)

// command runs the binary, and describes its exit status and the leaves of what it prints.
func (p *probe) command(line string, describe leafFact) []string {
	args := commandWord.FindAllString(line, -1)
	for i := range args {
		args[i] = strings.Trim(args[i], "'")
	}
	out, err := p.node.Try(password, args...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		p.t.Logf("trivet %s: %v", line, err)
		return append(jsonFacts(out, describe), fmt.Sprint("exit ", exit.ExitCode()))
	}
	p.must(err)
	return append(jsonFacts(out, describe), "exit 0")
}

func (p *probe) values(line string) []string { return p.command(line, leafValue) }
func (p *probe) keys(line string) []string   { return p.command(line, leafType) }

// settings lists the lines of `settings export`, each with its table.
func (p *probe) settings(string) (facts []string) {
	var export struct{ Text string }
	p.must(json.Unmarshal(p.node.Command("", "settings", "export"), &export))
	table := ""
	for line := range strings.Lines(export.Text) {
		line, _, _ = strings.Cut(line, "#")
		if line = strings.TrimSpace(line); strings.HasPrefix(line, "[") {
			table = line
		} else if line != "" {
			facts = append(facts, table+" "+line)
		}
	}
	return facts
}

// leafFact describes a string, number or boolean at a path of a JSON value; empty: no fact.
type leafFact func(path string, leaf any) string

func jsonFacts(text []byte, describe leafFact) (facts []string) {
	var walk func(path string, value any)
	walk = func(path string, value any) {
		switch value := value.(type) {
		case nil:
		case map[string]any:
			for key, member := range value {
				walk(path+"."+key, member)
			}
		case []any:
			for i, member := range value {
				walk(fmt.Sprintf("%s[%d]", path, i), member)
			}
		default:
			if fact := describe(path, value); fact != "" {
				facts = append(facts, fact)
			}
		}
	}
	var value any
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	if decoder.Decode(&value) == nil {
		walk("", value)
	}
	return facts
}

// volatileKeys have values that change by themselves while a node runs.
var volatileKeys = strings.Fields(`used used_messages used_recipients used_bytes next attempted
	attempts lag_seconds oldest next_try renew_at waiting bytes octets leased due pending last
	checked order link`)

func leafValue(path string, leaf any) string {
	for key := range strings.SplitSeq(path, ".") {
		if slices.Contains(volatileKeys, key) {
			return ""
		}
	}
	if text, ok := leaf.(string); ok {
		leaf = strconv.Quote(text)
	}
	return fmt.Sprintf("%s = %v", path, leaf)
}

var pathIndex = regexp.MustCompile(`\[\d+\]`)

func leafType(path string, leaf any) string {
	path = pathIndex.ReplaceAllString(path, "[]")
	if _, ok := leaf.(json.Number); ok {
		return path + " number"
	}
	return fmt.Sprintf("%s %T", path, leaf)
}
