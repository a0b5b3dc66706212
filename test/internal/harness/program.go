package harness

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

// NPMPackage is a folder with node_modules in it that has packages, kept in the user's cache. What
// a package would run when it is installed is not run.
func NPMPackage(t *testing.T, name string) string {
	t.Helper()
	need.Program(t, "node")
	need.Program(t, "npm")
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	dir := filepath.Join(cache, "trivet-test", name)
	if _, err := os.Stat(filepath.Join(dir, "node_modules")); err == nil {
		return dir
	}
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		t.Fatal(err)
	}
	fresh, err := os.MkdirTemp(filepath.Dir(dir), "new-")
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(fresh)
	args := []string{"install", "--prefix", fresh, "--ignore-scripts", "--no-audit", "--no-fund"}
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	install := need.CommandContext(ctx, t, "npm", append(args, strings.Fields(name)...)...)
	if out, err := install.CombinedOutput(); err != nil {
		t.Logf("%v\n%s", err, out)
		need.Missing(t, name+" from npm", "let npm reach its registry")
	}
	if err := os.Rename(fresh, dir); err != nil && !IsDir(dir) {
		t.Fatal(fmt.Errorf("keep %s: %w", name, err))
	}
	return dir
}

func IsDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

// Run runs an outside program. Its error includes the output.
func Run(t testing.TB, command ...string) error {
	out, err := need.Command(t, command[0], command[1:]...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(command, " "), err, out)
	}
	return nil
}

// lockedBuffer collects what a process writes.
type lockedBuffer struct {
	mu   sync.Mutex
	text strings.Builder
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text.String()
}

// Tool runs a program and returns what it says on both streams.
func Tool(t *testing.T, stdin string, name string, args ...string) (string, error) {
	t.Helper()
	cmd := need.CommandContext(t.Context(), t, name, args...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
