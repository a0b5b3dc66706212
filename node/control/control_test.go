package control

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/node/datadir"
	"trivet/storage"
)

// startControl serves operations on a folder's socket.
func startControl(t *testing.T, dir datadir.Dir, operations map[string]Operation) {
	t.Helper()
	l, err := Listen(dir)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: Handler(operations, func(string, string, error) {})}
	done := make(chan error, 1)
	go func() { done <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Close()
		<-done
	})
}

func TestControl(t *testing.T) {
	dir := datadir.Dir(t.TempDir())
	refusal := &storage.Error{
		Op:   "create domain",
		Kind: storage.KindExists,
		Hint: "do something else",
		Err:  errors.New("the cause"),
	}
	startControl(t, dir, map[string]Operation{
		"echo":   Op(func(_ context.Context, in Named) (Named, error) { return in, nil }),
		"refuse": Op(func(context.Context, Nothing) (Nothing, error) { return Nothing{}, refusal }),
		"break": Op(func(context.Context, Nothing) (Nothing, error) {
			return Nothing{}, errors.New("no kind")
		}),
	})
	ctl := NewClient(dir)
	var out Named
	if err := ctl.Do(t.Context(), "echo", Named{Name: "<&>"}, &out); err != nil ||
		out.Name != "<&>" {
		t.Errorf("echo %q, %v", out.Name, err)
	}
	err := ctl.Do(t.Context(), "refuse", Nothing{}, &out)
	if storage.KindOf(err) != storage.KindExists || err.Error() != refusal.Error() {
		t.Errorf("refuse: %v", err)
	}
	if err := ctl.Do(t.Context(), "break", Nothing{}, &out); err == nil ||
		err.Error() != "no kind" {
		t.Errorf("break: %v", err)
	}
	if err := ctl.Do(t.Context(), "nonsense", Nothing{}, &out); err == nil ||
		!strings.Contains(err.Error(), "another release") {
		t.Errorf("nonsense: %v", err)
	}
	if err := ctl.Do(t.Context(), "echo", "a string",
		&out); storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("wrong input: %v", err)
	}
	if err := ctl.Do(t.Context(), "echo", Named{Name: strings.Repeat("x", MaxRequest)},
		&out); err == nil {
		t.Error("a request over the limit is taken")
	}
}

func TestControlSocketIsTheOwners(t *testing.T) {
	dir := datadir.Dir(t.TempDir())
	startControl(t, dir, nil)
	info, err := os.Stat(dir.Socket())
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
}

// shortTempDir returns a directory that leaves room in a socket's path, however long TMPDIR is.
func shortTempDir(t *testing.T) string {
	t.Setenv("TMPDIR", "/tmp")
	return t.TempDir()
}

func TestLongPathWithoutProc(t *testing.T) {
	dir := datadir.Dir(filepath.Join(t.TempDir(), strings.Repeat("x", maxSocketPath)))
	if err := dir.Create(); err != nil {
		t.Fatal(err)
	}
	startControl(t, dir, nil)

	path, done, err := linkedSocket(dir)
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.Dial("unix", path)
	done()
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()

	if _, err := os.Lstat(filepath.Dir(filepath.Dir(path))); !os.IsNotExist(err) {
		t.Errorf("the link's directory: got %v, want it removed", err)
	}
}

func TestControlOfLongPaths(t *testing.T) {
	base := shortTempDir(t)
	for _, length := range []int{maxSocketPath, maxSocketPath + 1, 250} {
		// The folder's name makes the path of the socket exactly that long.
		name := strings.Repeat("x", length-len(base)-len("//control.sock"))
		dir := datadir.Dir(filepath.Join(base, name))
		if err := dir.Create(); err != nil {
			t.Fatal(err)
		}
		if len(dir.Socket()) != length {
			t.Fatalf("%d bytes, want %d", len(dir.Socket()), length)
		}
		startControl(t, dir, map[string]Operation{
			"echo": Op(func(_ context.Context, in Named) (Named, error) { return in, nil }),
		})
		var out Named
		if err := NewClient(dir).Do(t.Context(), "echo", Named{Name: "x"}, &out); err != nil ||
			out.Name != "x" {
			t.Errorf("%d bytes: %v", length, err)
		}
	}
}

// A node that dies in the middle leaves the outcome open, and the command says so.
func TestControlCutOff(t *testing.T) {
	dir := datadir.Dir(t.TempDir())
	l, err := Listen(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		buffer := make([]byte, 4096)
		conn.Read(buffer)
		conn.Close()
	}()
	if err := NewClient(dir).OfAnyRelease().Do(t.Context(), "echo", Nothing{}, nil); err == nil ||
		errors.Is(err, ErrNotRunning) {
		t.Errorf("cut off: %v", err)
	}
}

func TestUnreachable(t *testing.T) {
	dir := datadir.Dir(shortTempDir(t))
	if err := datadir.WriteFile(dir.SettingsFile(), nil); err != nil {
		t.Fatal(err)
	}
	if err := NewClient(dir).Do(t.Context(), "echo", Nothing{}, nil); !errors.Is(err,
		ErrNotRunning) {
		t.Errorf("no socket: %v", err)
	}
	stale, err := net.ListenUnix("unix", &net.UnixAddr{Name: dir.Socket(), Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	stale.SetUnlinkOnClose(false)
	stale.Close()
	if err := NewClient(dir).Do(t.Context(), "echo", Nothing{}, nil); !errors.Is(err,
		ErrNotRunning) {
		t.Errorf("socket of a killed node: %v", err)
	}
	denied := NewClient(dir).unreachable(fs.ErrPermission)
	if errors.Is(denied, ErrNotRunning) || !strings.Contains(denied.Error(), "another user") {
		t.Errorf("somebody else's: %v", denied)
	}
}
