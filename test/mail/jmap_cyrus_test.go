package mail

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestJMAPBesideCyrus plays testdata/jmap/*.txt on both servers and compares the answers. The lines:
//
//	mail NAME MAILBOX LINE|LINE   appends a message; {{NAME}} and {{tNAME}} are its ids in IMAP
//	imap COMMAND
//	> Foo/get {...}               a call
//	< PATTERN                     matches both answers, to give names to ids and states
//	! PATHS REASON                explains the call's differences at the paths that match an expression
func TestJMAPBesideCyrus(t *testing.T) {
	need.FullRun(t)
	t.Parallel()
	files, _ := filepath.Glob("testdata/jmap/*.txt")
	if files == nil {
		t.Fatal("there are no requests")
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			cyrus, trivet := harness.CyrusJMAPPeer(t), harness.TrivetJMAPPeer(harness.NewNode(t, "ann"))
			for _, step := range strings.Split(strings.ReplaceAll(string(text), "\n>", "\n\n>"), "\n\n") {
				compareJMAP(t, step, play(trivet, step), play(cyrus, step))
			}
		})
	}
}

// play runs lines with at most one call, and returns the values of its answer by path.
func play(p *harness.JMAPPeer, step string) map[string]string {
	var reply jmaptest.Reply
	for i, line := range strings.Split(step, "\n") {
		switch word, rest, _ := strings.Cut(line, " "); word {
		case "mail":
			words := strings.SplitN(rest, " ", 3)
			raw := strings.ReplaceAll("Message-ID: <"+words[0]+"@x>|"+words[2]+"|", "|", "\r\n")
			p.Must("APPEND %s \"22-Nov-2026 %d:00:00 +0000\" {%d+}\r\n%s", words[1], 13+i, len(raw), raw)
			p.Must("SELECT %s", words[1])
			ids := p.Must("FETCH * (EMAILID THREADID)")
			p.Vars[words[0]], p.Vars["t"+words[0]] = harness.ObjectIDIn("EMAILID", ids), harness.ObjectIDIn("THREADID", ids)
			p.Index()
		case "imap":
			p.Must("%s", rest)
		case ">":
			reply = p.Ask(rest)
			reply.Value = reply.Value.([]any)[0]
		case "<":
			reply.Want(rest)
		}
	}
	names, values := map[string]string{}, map[string]string{}
	for _, name := range slices.Backward(jmap.SortedKeys(p.Vars)) {
		if len(p.Vars[name]) > 2 { // Cyrus's states look like part ids
			names[p.Vars[name]] = name
		}
	}
	flattenJMAP("", reply.Value, names, values)
	return values
}

var (
	jmapOpaque    = regexp.MustCompile(`([sS]tate|/blobId|/description)$`)
	jmapUnordered = regexp.MustCompile(`^/(list|created|updated|destroyed|removed)$`)
)

// flattenJMAP stores the leaves of a value by path, with names in place of ids. It leaves out opaque
// strings and null, and does not tell an empty list or object from none.
func flattenJMAP(path string, value any, names, into map[string]string) {
	switch v := value.(type) {
	case jmap.Record:
		for key, member := range v {
			if path == "/updated" && member == nil {
				member = true
			}
			flattenJMAP(path+"/"+cmp.Or(names[key], key), member, names, into)
		}
	case []any:
		for i, item := range v {
			key, id := fmt.Sprint(i), item
			if record, ok := item.(jmap.Record); ok {
				id = cmp.Or(record["id"], record["emailId"])
			}
			if jmapUnordered.MatchString(path) {
				key = cmp.Or(names[fmt.Sprint(id)], key)
			}
			flattenJMAP(path+"/"+key, item, names, into)
		}
	case string:
		if !jmapOpaque.MatchString(path) {
			into[path] = cmp.Or(names[v], fmt.Sprintf("%q", v))
		}
	case bool, float64:
		into[path] = fmt.Sprint(v)
	}
}

// cyrusHabits matches what differs in many answers: Cyrus repeats the arguments of a query, lists
// invalid ones in an error, and cannot calculate changes for most mutable filters.
var cyrusHabits = regexp.MustCompile(`^/(filter|sort|collapseThreads|arguments|canCalculateChanges)`)

func compareJMAP(t *testing.T, step string, trivet, cyrus map[string]string) {
	paths := slices.Concat(jmap.SortedKeys(trivet), jmap.SortedKeys(cyrus))
	paths = slices.DeleteFunc(paths, cyrusHabits.MatchString)
	slices.Sort(paths)
	paths = slices.DeleteFunc(slices.Compact(paths), func(path string) bool { return trivet[path] == cyrus[path] })
	var problems []string
	for _, explained := range regexp.MustCompile(`(?m)^! (\S+) \S`).FindAllStringSubmatch(step, -1) {
		before := len(paths)
		if paths = slices.DeleteFunc(paths, regexp.MustCompile(explained[1]).MatchString); len(paths) == before {
			problems = append(problems, "no difference at "+explained[1])
		}
	}
	for _, path := range paths {
		problems = append(problems, fmt.Sprintf("%s: Trivet %s, Cyrus %s", path, trivet[path], cyrus[path]))
	}
	if problems != nil {
		t.Errorf("%.150s\n%s", step, strings.Join(problems, "\n"))
	}
}
