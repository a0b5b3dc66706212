package harness

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

// Client runs a mail client in a home folder of its own.
type Client struct {
	T    *testing.T
	Home string
}

// NewClient returns a client with an empty home, or skips the test if the program is missing.
func NewClient(t *testing.T, program string) Client {
	t.Helper()
	need.Program(t, program)
	return Client{t, t.TempDir()}
}

// Write puts a file into the home folder, for the owner only, and returns its path.
func (c Client) Write(name, text string) string {
	c.T.Helper()
	path := filepath.Join(c.Home, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		c.T.Fatal(err)
	}
	return path
}

// Try runs a program and returns all that it printed.
func (c Client) Try(program string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), Patience)
	defer cancel()
	cmd := need.CommandContext(ctx, c.T, program, args...)
	cmd.Env = append(os.Environ(), "HOME="+c.Home, "TERM=vt100", "LC_ALL=C.UTF-8", "FETCHMAILHOME="+c.Home)
	cmd.Dir = c.Home
	return cmd.CombinedOutput()
}

// Run is Try for a program that must succeed.
func (c Client) Run(program string, args ...string) []byte {
	c.T.Helper()
	out, err := c.Try(program, args...)
	if err != nil {
		c.T.Fatalf("%s: %v\n%s", program, err, out)
	}
	return out
}

// Running is a client that goes on while the test does other things.
type Running struct {
	t     *testing.T
	name  string
	Cmd   *exec.Cmd
	Keys  io.WriteCloser // its standard input
	ended chan error

	mu  sync.Mutex
	out bytes.Buffer
}

// Write takes what the client prints.
func (r *Running) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.out.Write(p)
}

// Printed is what it has printed so far.
func (r *Running) Printed() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.out.String()
}

// Start runs a client beside the test, which ends it at the latest.
func (c Client) Start(program string, args ...string) *Running {
	c.T.Helper()
	r := &Running{t: c.T, name: program, Cmd: need.Command(c.T, program, args...), ended: make(chan error, 1)}
	r.Cmd.Env = append(os.Environ(), "HOME="+c.Home, "TERM=vt100", "LC_ALL=C.UTF-8", "FETCHMAILHOME="+c.Home)
	r.Cmd.Dir = c.Home
	r.Cmd.Stdout, r.Cmd.Stderr = r, r
	r.Cmd.WaitDelay = Patience
	var err error
	if r.Keys, err = r.Cmd.StdinPipe(); err == nil {
		err = r.Cmd.Start()
	}
	if err != nil {
		c.T.Fatal(err)
	}
	go func() { r.ended <- r.Cmd.Wait() }()
	c.T.Cleanup(func() { _ = r.Cmd.Process.Kill() })
	return r
}

// Until waits for something to become so.
func (r *Running) Until(what string, so func() bool) {
	r.t.Helper()
	await.Success(r.t, what, func() error {
		if so() {
			return nil
		}
		return fmt.Errorf("%s printed\n%s", r.name, r.Printed())
	})
}

// End tells the client to, and waits for it.
func (r *Running) End(how syscall.Signal) {
	r.t.Helper()
	_ = r.Cmd.Process.Signal(how)
	_ = r.Wait()
}

// Wait is for the end of the client, and returns how it went.
func (r *Running) Wait() error {
	r.t.Helper()
	select {
	case err := <-r.ended:
		return err
	case <-time.After(Patience):
		r.t.Fatalf("%s does not end:\n%s", r.name, r.Printed())
		return nil
	}
}
