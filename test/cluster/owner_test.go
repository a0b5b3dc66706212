package cluster

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// serviceID is the user and group of a service in these tests.
const serviceID = 54321

// serviceDir returns an empty directory of the service's user.
func serviceDir(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	if err := os.Chown(dir, serviceID, serviceID); err != nil {
		t.Fatal(err)
	}
	return dir
}

// ownedBy fails the test unless all that is in dir belongs to one user.
func ownedBy(t *testing.T, uid uint32, dir, after string) {
	t.Helper()
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Sys().(*syscall.Stat_t).Uid != uid {
			t.Fatalf("after %s, %s does not belong to user %d", after, path, uid)
		}
		return nil // a running node removes files meanwhile
	})
	if err != nil {
		t.Fatal(err)
	}
}

// TestRootWorksAsTheOwner runs as root each command that writes a node's files. They all belong to
// the owner of the data directory afterwards, and the files that only root can use still work.
func TestRootWorksAsTheOwner(t *testing.T) {
	t.Parallel()
	need.Root(t)
	private, scheduled := t.TempDir(), serviceDir(t)
	if err := os.Chmod(private, 0o700); err != nil {
		t.Fatal(err)
	}
	n := &harness.Node{T: t, Data: serviceDir(t), Listen: harness.UsualListeners(t)}
	n.Listen["cluster"] = freeport.Addr(t)
	do := func(n *harness.Node, args ...string) []byte {
		t.Helper()
		out := n.Command(password, args...)
		ownedBy(t, serviceID, n.Data, strings.Join(args, " "))
		return out
	}
	do(n, "setup", "admin@"+domain, "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)

	mbox, key := filepath.Join(private, "mbox"), filepath.Join(private, "key")
	err := os.WriteFile(mbox, []byte("From a Mon Jan  5 10:00:00 2026\nSubject: x\n\nx\n"), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	do(n, "import", "mbox", mbox, "--account", "admin@"+domain)
	recipient := jsonField(t, do(n, "backup", "key", key), "recipient")
	do(n, "backup", scheduled)
	ownedBy(t, serviceID, scheduled, "a backup")
	do(n, "backup", private, "--recipient", recipient)
	do(n, "export", "mbox", filepath.Join(private, "export"), "--account", "admin@"+domain)
	ownedBy(t, 0, private, "a backup and an export into root's directory")
	do(n, "restore", private, "--identity", key, "--account", "admin@"+domain)
	do(&harness.Node{T: t, Data: serviceDir(t)}, "restore", private, "--identity", key)

	invitation := strings.Fields(jsonField(t, do(n, "cluster", "invite"), "command"))
	do(&harness.Node{T: t, Data: serviceDir(t)}, "cluster", "join", invitation[3],
		"--listen", "cluster="+freeport.Addr(t))

	stray := filepath.Join(n.Data, "local", "stray")
	if err := os.Mkdir(stray, 0o700); err != nil {
		t.Fatal(err)
	}
	if out, _ := n.Try("", "doctor", "--offline"); !strings.Contains(string(out), stray) {
		t.Errorf("the doctor does not name %s: %s", stray, out)
	}
	n.Stop()
	if _, err := n.Try("", "doctor"); err == nil || !strings.Contains(err.Error(), stray) {
		t.Errorf("the doctor of a stopped node does not name %s: %v", stray, err)
	}
	if err := os.Remove(stray); err != nil {
		t.Fatal(err)
	}
	do(n, "verify")
	do(n, "cluster", "recover", "--yes-the-other-nodes-are-lost")
}

// TestServiceNamesFilesOfRoot starts the service on files that an earlier release left to root.
func TestServiceNamesFilesOfRoot(t *testing.T) {
	t.Parallel()
	need.Root(t)
	n := harness.SetUp(t, serviceDir(t))
	program := filepath.Join(filepath.Dir(n.Data), "trivet") // where the service can reach it
	if err := harness.Run(t, "install", "-m", "755", n.Program(), program); err != nil {
		t.Fatal(err)
	}
	if err := harness.Run(t, "chmod", "755", filepath.Dir(n.Data)); err != nil {
		t.Fatal(err)
	}
	if err := harness.Run(t, "chown", "-R", "0", filepath.Join(n.Data, "raft")); err != nil {
		t.Fatal(err)
	}
	n.Binary = program
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	serve := n.Exec(ctx, "serve", "--data", n.Data, "--resolver", "off")
	serve.SysProcAttr = &syscall.SysProcAttr{
		Credential: &syscall.Credential{Uid: serviceID, Gid: serviceID},
	}
	out, err := serve.CombinedOutput()
	if want := "sudo chown -R 54321 '" + n.Data; err == nil || !strings.Contains(string(out), want) {
		t.Errorf("%v: %s\nwant %s", err, out, want)
	}
}
