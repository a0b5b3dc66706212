package test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

// imapflow is the version of Node's client that the round was written for.
const imapflow = "imapflow@2.10.2"

// testImapflow plays testdata/imapflow_round.mjs, which asserts by itself. It needs node, and npm to get
// the client once from its registry; without them it is skipped, in CI too.
func testImapflow(t *testing.T, d *demo) {
	modules := npmPackage(t, imapflow)
	c := client{t, t.TempDir()}
	script, err := filepath.Abs(filepath.Join("testdata", "imapflow_round.mjs"))
	if err != nil {
		t.Fatal(err)
	}
	bob := d.Accounts[1]
	out := c.run("node", script, modules, port(d.Listen["imap"]), port(d.Listen["smtp"]), c.write("login", bob.Address+"\n"+bob.Password))
	if !bytes.HasSuffix(bytes.TrimSpace(out), []byte("all done")) {
		t.Errorf("the round ended early:\n%s", out)
	}
}

// npmPackage is a folder with node_modules in it that has packages, kept in the user's cache. What
// a package would run when it is installed is not run.
func npmPackage(t *testing.T, name string) string {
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
	install := exec.CommandContext(ctx, "npm", append(args, strings.Fields(name)...)...)
	if out, err := install.CombinedOutput(); err != nil {
		t.Logf("%v\n%s", err, out)
		need.Missing(t, name+" from npm", "let npm reach its registry")
	}
	if err := os.Rename(fresh, dir); err != nil && !isDir(dir) {
		t.Fatal(fmt.Errorf("keep %s: %w", name, err))
	}
	return dir
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
