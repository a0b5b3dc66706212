package need

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	testCode = regexp.MustCompile(`(_test|(^|/)([a-z0-9]*test|testkit)/.*)\.go$`)
	// packaging is a module of its own, and testreport is not a test.
	exempt = regexp.MustCompile(`^packaging/|/testdata/|/need/|/testreport/main\.go$`)
	// ownProgram matches the expressions that name Go, the binary under test or the test itself.
	ownProgram = regexp.MustCompile(
		`^("go"|"trivet"|(harness\.|child)?Binary|.*\.Program\(\)|os\.Args\[0\]|self)$`)
)

// bypasses returns the places in a source file that start or look for an outside program directly.
func bypasses(t *testing.T, name string, source any) (found []string) {
	t.Helper()
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	programArgument := map[string]int{"exec.Command": 0, "exec.CommandContext": 1,
		"exec.LookPath": 0, "os.StartProcess": 0}
	for node := range ast.Preorder(file) {
		call, ok := node.(*ast.CallExpr)
		if !ok {
			continue
		}
		i, starts := programArgument[types.ExprString(call.Fun)]
		if starts && !ownProgram.MatchString(types.ExprString(call.Args[i])) {
			found = append(found, positions.Position(call.Pos()).String())
		}
	}
	return found
}

func TestNoTestBypassesCommand(t *testing.T) {
	tree := os.DirFS("../../..")
	checked := 0
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if entry.IsDir() && (name == "bin" || strings.HasPrefix(name, ".")) {
			return fs.SkipDir
		}
		if !testCode.MatchString(name) || exempt.MatchString(name) {
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		checked++
		for _, place := range bypasses(t, name, source) {
			t.Errorf("%s: the program may not be installed; start it with need.Command", place)
		}
		return nil
	})
	if err != nil || checked == 0 {
		t.Errorf("checked %d files: %v", checked, err)
	}
}

func TestBypassesAreFound(t *testing.T) {
	for call, want := range map[string]int{
		`exec.Command("swaks")`:                    1,
		`exec.CommandContext(ctx, program)`:        1,
		`exec.LookPath("psql")`:                    1,
		`exec.CommandContext(ctx, harness.Binary)`: 0,
		`need.Command(t, "swaks")`:                 0,
	} {
		if found := bypasses(t, "a.go", "package a; var _ = "+call); len(found) != want {
			t.Errorf("%s: found %v, want %d", call, found, want)
		}
	}
}

// skipRecorder records the reasons for skipping, and lets the test go on.
type skipRecorder struct {
	testing.TB
	reasons string
}

func (r *skipRecorder) Skipf(format string, args ...any) {
	r.reasons += fmt.Sprintf(format, args...)
}

func TestMissingProgramSkips(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	r := &skipRecorder{TB: t}
	Command(r, "mbsync")
	if !strings.HasSuffix(r.reasons, "needs mbsync: apt-get install isync") {
		t.Errorf("skipped with %q", r.reasons)
	}
}

func TestInstalledProgramSkipsOnlyShortRuns(t *testing.T) {
	r := &skipRecorder{TB: t}
	Command(r, os.Args[0])
	if skipped := r.reasons != ""; skipped != testing.Short() {
		t.Errorf("skipped with %q", r.reasons)
	}
}
