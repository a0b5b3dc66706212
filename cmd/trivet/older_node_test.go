package main

import (
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"trivet/cmd/trivet/cli"
	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/node/datadir"
)

// localFlags has, by command, the unreleased flags that work with every node. "*" stands for all.
var localFlags = map[string]string{"import imap": "again", "import maildir": "again", "import mbox": "again",
	"account import": "partial", "addressbook import": "partial", "calendar import": "partial",
	"cluster join": "*", "database import": "existing", "demo": "*", "restore": "plain keep-closed", "serve": "*", "setup": "*", "start": "*", "upgrade": "*",
	"sieve import": "charset", "sql": "charset", "spam sender block": "forged", "spam sender reject": "forged"}

// releasedFlags returns the flags of the last release by their commands.
func releasedFlags(t *testing.T) map[string][]string {
	text, err := os.ReadFile("../../test/compat/testdata/released/interface/commands.txt")
	if err != nil {
		t.Fatal(err)
	}

	flags := map[string][]string{}
	for line := range strings.Lines(string(text)) {
		request, ok := strings.CutPrefix(strings.TrimSpace(line), "help ")
		if !ok {
			continue
		}

		words := strings.Split(request, " --")
		for _, flag := range words[1:] {
			name, _, _ := strings.Cut(strings.Fields(flag)[0], "=")
			flags[words[0]] = append(flags[words[0]], name)
		}
	}
	return flags
}

func TestNewFlagsAreListed(t *testing.T) {
	root := rootCommand(&cli.Invocation{})
	known := releasedFlags(t)
	commandAt(root, "serve").Flags().VisitAll(func(setting *pflag.Flag) { // they are for the node that it makes
		known["restore"] = append(known["restore"], setting.Name)
	})

	for _, added := range laterFlags {
		for path, flags := range added.flags {
			for name := range strings.FieldsSeq(strings.ReplaceAll(flags, "=", "")) {
				if cmd := commandAt(root, path); cmd.CommandPath() != "trivet "+path || cmd.Flag(name) == nil {
					t.Errorf("laterFlags has %s --%s, which does not exist under that name", path, name)
				}
				known[path] = append(known[path], name)
			}
		}
	}

	for all := []*cobra.Command{root}; len(all) > 0; all = append(all[1:], all[0].Commands()...) {
		path := strings.TrimPrefix(all[0].CommandPath(), "trivet ")
		if known[path] == nil || localFlags[path] == "*" { // an older node refuses a new command's operation
			continue
		}

		all[0].LocalFlags().VisitAll(func(f *pflag.Flag) {
			if !slices.Contains(slices.Concat(known[path], strings.Fields(localFlags[path])), f.Name) {
				t.Errorf("%s --%s is new: add it to laterFlags under %s if the node must understand it, or else to localFlags",
					path, f.Name, nextRelease)
			}
		})
	}
}

// olderNode returns the directory of a node that tells its status, and counts and fails the operations that it knows.
func olderNode(t *testing.T, version string, level int, requests *atomic.Int32) string {
	dir, err := os.MkdirTemp("", "node") // short enough for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	listener, err := control.Listen(datadir.Dir(dir))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { listener.Close() })

	status := cluster.Status{Node: "n2", Version: version, Level: 4,
		Nodes: []cluster.NodeStatus{{ID: "n1", Level: 4}, {ID: "n2", Version: version, Level: level}}}
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/status":
			control.Respond(w, status, nil)
		case "/" + control.OpRelease:
			control.Respond(w, nil, errors.New("unknown operation"))
		default:
			requests.Add(1)
			control.Respond(w, nil, context.Canceled)
		}
	}))
	return dir
}

// runAtOlderNode runs a command line, and reports whether the node got a request.
func runAtOlderNode(t *testing.T, version string, level int, line string) (output string, asked bool) {
	var requests atomic.Int32
	var out strings.Builder
	args := append(strings.Fields(line), "--data", olderNode(t, version, level, &requests))
	if run(t.Context(), func() {}, args, cli.Streams{In: strings.NewReader(""), Out: &out, Err: &out}) == 0 {
		t.Errorf("%s succeeds, although the node fails all operations: %s", line, &out)
	}
	return out.String(), requests.Load() > 0
}

func TestNodeBeforeLastReleaseGetsOnlyBackups(t *testing.T) {
	for _, test := range []struct {
		version string
		level   int
		line    string
		refused bool
	}{
		{"0.6.0", 19, "account offboard a@b.test c@b.test --keep-closed", true},
		{"0.6.0", 19, "account list", true},
		{"0.6.0", 19, "sql -c select", true},
		{"0.0.1", 4, "domain add b.test", true},
		{"0.6.0", 19, "backup --plain " + t.TempDir(), false},
		{"0.7.0", 20, "account offboard a@b.test c@b.test --keep-closed", false},
	} {
		out, asked := runAtOlderNode(t, test.version, test.level, test.line)
		if refused := strings.Contains(out, "needs 0.7.0 or later"); refused != test.refused || asked == test.refused {
			t.Errorf("%+v: the node was asked: %t; output: %s", test, asked, out)
		}
	}
}

func TestOlderNodeGetsNoFlagThatItIgnores(t *testing.T) {
	defer func(real []addedFlags) { laterFlags = real }(laterFlags)
	laterFlags = []addedFlags{{"0.10.0", map[string]string{"account set": "admin=", "account add": "invite"}}}

	for _, test := range []struct{ version, line, refused string }{
		{"0.7.0", "account add a@b.test --invite", "--invite"},
		{"0.9.1", "account set a@b.test --admin=false", "--admin"},
		{"0.7.0", "account add a@b.test --invite=false", ""},
		{"0.7.0", "gateway add 192.0.2.1", ""},
		{"0.10.0-dev.1", "account add a@b.test --invite", ""},
		{"1.0.0", "account add a@b.test --invite", ""},
	} {
		out, asked := runAtOlderNode(t, test.version, 20, test.line)
		refused := strings.Contains(out, test.refused+" needs release")
		if want := test.refused != ""; refused != want || asked == want {
			t.Errorf("%+v: the node was asked: %t; output: %s", test, asked, out)
		}
	}
}
