package harness

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/smtp"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"trivet/internal/feature/encryption"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/s3test"
)

// Node is a running `trivet serve` with its data folder.
type Node struct {
	T      testing.TB
	Data   string
	Listen map[string]string // by name, kept over restarts
	Env    []string          // for the process, beside the usual
	Flags  []string          // for serve
	Binary string            // empty: the one under test
	Quiet  bool              // its log goes into a file beside its data, and not through this process
	Dir    string            // working directory of the process; empty: that of the tests
	Netns  string            // network namespace to run in; empty: this one
	Verb   string            // the command that runs it; empty: serve
	// SystemDNS leaves the setting resolver at its default. It is only for a node in an enclave.
	SystemDNS bool
	// KeyFile has the master key with which the node is set up or joins; empty: it is plain.
	KeyFile string
	relay   string // at which the other nodes reach it; empty: its listener

	Mu      sync.Mutex
	Process *exec.Cmd
	Log     *bytes.Buffer
	Exited  chan struct{}
}

// SetUp prepares a data folder with an administrator, admin@test.example.
func SetUp(t testing.TB, data string) *Node {
	t.Helper()
	return SetUpWith(t, "", data)
}

// SetUpWith is SetUp with another binary than the one under test.
func SetUpWith(t testing.TB, binary, data string) *Node {
	t.Helper()
	n := &Node{T: t, Binary: binary, Data: data, Listen: UsualListeners(t)}
	n.SetUp()
	return n
}

// SetUp makes n the first node of a cluster.
func (n *Node) SetUp() {
	n.T.Helper()
	n.Command(Password, append([]string{"setup", "admin@" + Domain, "--password-stdin"}, n.setupFlags()...)...)
}

func (n *Node) setupFlags() []string {
	flags := []string{"--listen", n.ListenFlag()}
	if n.KeyFile != "" {
		flags = append(flags, "--encryption-key-file", n.KeyFile)
	}
	if n.Binary != "" && n.Listen["cluster"] != "" { // before 0.7.0 it would be 250 ms, and other tests stall the process
		flags = append(flags, "--heartbeat", "1s")
	}
	if n.relay != "" {
		flags = append(flags, "--cluster-address", n.relay)
	}
	return flags
}

// NewKeyFile returns the path of a new master key.
func NewKeyFile(t testing.TB) string {
	t.Helper()
	return SiteFiles{"key": string(encryption.NewMasterKey())}.Folder(t) + "/key"
}

func UsualListeners(t testing.TB) map[string]string {
	return map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t), "http": freeport.Addr(t)}
}

// NewNode sets a node up, starts it and stops it at the end of the test.
func NewNode(t testing.TB, accounts ...string) *Node {
	t.Helper()
	n := SetUp(t, t.TempDir())
	n.Start()
	for _, a := range accounts {
		n.Command(Password, "account", "add", a+"@"+Domain, "--password-stdin")
	}
	t.Cleanup(n.Stop)
	return n
}

func (n *Node) ListenFlag() string {
	var parts []string
	for name, addr := range n.Listen {
		parts = append(parts, name+"="+addr)
	}
	return strings.Join(parts, ",")
}

// Command runs trivet with --json on the node's data folder and returns what it printed.
func (n *Node) Command(stdin string, args ...string) []byte {
	n.T.Helper()
	out, err := n.Try(stdin, args...)
	if err != nil {
		n.T.Fatalf("trivet %s: %v\n%s", strings.Join(args, " "), err, n.Tail())
	}
	return out
}

// Try is Command for a command that may fail.
func (n *Node) Try(stdin string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience())
	defer cancel()
	cmd := n.Exec(ctx, append(args, "--data", n.Data, "--json")...)
	cmd.Env = append(os.Environ(), "GOGC=400") // saves a quarter of a short command's time
	cmd.Stdin = strings.NewReader(stdin + "\n")
	var errs bytes.Buffer
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%w: %s%s", err, out, errs.Bytes())
	}
	return out, err
}

// Exec prepares a run of the binary in the node's network namespace.
func (n *Node) Exec(ctx context.Context, args ...string) *exec.Cmd {
	if n.Netns == "" {
		return exec.CommandContext(ctx, n.Program(), args...)
	}
	args = append([]string{"netns", "exec", n.Netns, n.Program()}, args...) // stays one process
	return need.CommandContext(ctx, n.T, "ip", args...)
}

// Transport leads all requests to the node's HTTP listener.
func (n *Node) Transport() *http.Transport {
	return &http.Transport{DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return Dial(n.At("http"), Patience)
		}}
}

// Program returns the path of the binary that the node runs.
func (n *Node) Program() string {
	if n.Binary != "" {
		return n.Binary
	}
	return Binary
}

// Start runs the node and waits until it is ready.
func (n *Node) Start() {
	n.T.Helper()
	n.Launch()
	n.Wait("ready", n.Ready)
}

// Launch runs the node without waiting for it.
func (n *Node) Launch() {
	n.T.Helper()
	n.Mu.Lock()
	defer n.Mu.Unlock()
	// A node asks no DNS server but one that its test names: of two flags the last one counts.
	args := []string{cmp.Or(n.Verb, "serve"), "--data", n.Data, "--log-format", "json", "--resolver", "off"}
	args = append(args, n.Flags...)
	if n.SystemDNS {
		i := slices.Index(args, "--resolver")
		args = slices.Delete(args, i, i+2)
	}
	cmd := n.Exec(context.Background(), args...)
	cmd.Dir, cmd.Env = n.Dir, append(os.Environ(), n.Env...)
	n.Log = &bytes.Buffer{}
	cmd.Stdout = n.Log
	kept := n.keptLog()
	if kept != nil {
		cmd.Stdout = io.MultiWriter(n.Log, kept)
	}
	if n.Quiet {
		file, err := os.Create(n.Data + ".log")
		if err != nil {
			n.T.Fatal(err)
		}
		defer file.Close()
		cmd.Stdout = file
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		n.T.Fatal(err)
	}
	exited := make(chan struct{})
	go func() {
		cmd.Wait()
		kept.Close() // not with the test: a process outlives the subtest that started it
		close(exited)
	}()
	n.Process, n.Exited = cmd, exited
}

// keptLog is a file for the log in the folder that TRIVET_TEST_LOGS names, if it does.
func (n *Node) keptLog() *os.File {
	dir := os.Getenv("TRIVET_TEST_LOGS")
	if dir == "" {
		return nil
	}
	name := strings.ReplaceAll(n.T.Name(), "/", "-") + "-" + Port(n.Listen["imap"]) + n.Netns + "-*.log"
	f, err := os.CreateTemp(dir, name)
	if err != nil {
		n.T.Fatal(err)
	}
	return f
}

// Ready reports whether /readyz succeeds and SMTP and IMAP accept connections.
func (n *Node) Ready() bool {
	client := http.Client{Timeout: time.Second, Transport: n.Transport()}
	r, err := client.Get("http://node/readyz")
	if err != nil {
		return false
	}
	defer r.Body.Close()
	io.Copy(io.Discard, r.Body)
	return r.StatusCode == http.StatusOK && Answers(n.At("smtp")) && Answers(n.At("imap"))
}

// At is the address of a listener, for [Dial].
func (n *Node) At(name string) string {
	if n.Netns == "" {
		return n.Listen[name]
	}
	return n.Netns + "!" + n.Listen[name]
}

// Wait polls until a condition holds, and fails the test when it does not.
func (n *Node) Wait(what string, condition func() bool) {
	n.T.Helper()
	// Many conditions start a process: asking ever less often leaves the processor to the node.
	for begun := time.Now(); !condition(); time.Sleep(Backoff(begun)) {
		if time.Since(begun) > patience() || n.Gone() && !condition() {
			if n.Gone() {
				n.T.Logf("its process has ended: %v", n.Process.ProcessState)
			}
			n.T.Fatalf("the node is not %s\n%s", what, n.Tail())
		}
	}
}

// Backoff is the pause before asking again for what has been awaited since begun.
func Backoff(begun time.Time) time.Duration {
	return min(5*time.Millisecond+time.Since(begun)/4, 400*time.Millisecond)
}

// Gone reports whether the process has ended.
func (n *Node) Gone() bool {
	select {
	case <-n.Exited:
		return true
	default:
		return false
	}
}

// Kill ends the process as a crash does, and waits for its end.
func (n *Node) Kill() {
	n.Mu.Lock()
	process, exited := n.Process, n.Exited
	n.Mu.Unlock()
	process.Process.Kill()
	<-exited
}

// Stop ends the process as an operator does.
func (n *Node) Stop() {
	n.Mu.Lock()
	process, exited := n.Process, n.Exited
	n.Mu.Unlock()
	if process == nil {
		return
	}
	process.Process.Signal(syscall.SIGTERM)
	select {
	case <-exited:
	case <-time.After(Patience):
		process.Process.Signal(syscall.SIGQUIT) // which makes it write down what its goroutines do
		select {
		case <-exited:
		case <-time.After(10 * time.Second):
			process.Process.Kill()
			<-exited
		}
		n.T.Errorf("the node did not stop by itself\n%s", n.Last(64<<10))
	}
	if n.Log != nil && bytes.Contains(n.Log.Bytes(), []byte("stopping took too long")) {
		n.T.Errorf("the node could not close\n%s", n.Last(64<<10))
	}
}

// Tail is the end of the log. The process may still write to it, and is ended first.
func (n *Node) Tail() string { return n.Last(2000) }

// Last ends the process and returns the last bytes of its log.
func (n *Node) Last(octets int) string {
	if n.Log == nil {
		return ""
	}
	if n.Process != nil && !n.Gone() {
		n.Process.Process.Kill()
		<-n.Exited
	}
	b := n.Log.Bytes()
	return string(b[max(0, len(b)-octets):])
}

// Verification is what `trivet verify --json` prints.
type Verification struct {
	OK       bool              `json:"ok"`
	Checksum string            `json:"checksum"`
	Tables   map[string]string `json:"tables"`
	Messages int64             `json:"messages"`
	Problems []string          `json:"problems"`
}

// Verify fails the test unless files, bodies and counters are sound.
func (n *Node) Verify() Verification {
	n.T.Helper()
	var v Verification
	if err := json.Unmarshal(n.Command("", "verify"), &v); err != nil {
		n.T.Fatal(err)
	}
	if !v.OK || len(v.Problems) > 0 {
		n.T.Fatalf("the state is not sound: %s", strings.Join(v.Problems, "\n"))
	}
	return v
}

// Role is this node's in its cluster.
func (n *Node) Role() string {
	s, err := n.Status()
	if err != nil {
		return ""
	}
	for _, m := range s.Nodes {
		if m.ID == s.Node {
			return m.Role
		}
	}
	return ""
}

// WithClock restarts the node with a wall clock that the returned function sets ahead.
func (n *Node) WithClock() (ahead func(duration string)) {
	clock := filepath.Join(n.T.TempDir(), "clock")
	n.Stop()
	n.Env = append(n.Env, "TRIVET_CLOCK_FILE="+clock)
	n.Start()
	return func(duration string) {
		if err := os.WriteFile(clock, []byte(duration), 0o600); err != nil {
			n.T.Fatal(err)
		}
	}
}

// ToNextHour returns the offset that sets a clock to the start of the next hour. Sending limits start
// anew at each full hour, so a test that reaches one must not cross it.
func ToNextHour() string {
	return time.Until(time.Now().Truncate(time.Hour).Add(time.Hour)).String()
}

// RunAgainst runs a command with the credentials of an S3 server.
func (n *Node) RunAgainst(s3 *s3test.Server, line string) {
	n.T.Helper()
	cmd := n.Exec(n.T.Context(), append(strings.Fields(line), "--data", n.Data)...)
	cmd.Env = append(os.Environ(), s3.Env()...)
	if out, err := cmd.CombinedOutput(); err != nil {
		n.T.Fatalf("%s: %v: %s", line, err, out)
	}
}

func (n *Node) Signal(s os.Signal) { n.Process.Process.Signal(s) }

// Starve lets a node run for a tenth of the time.
func (n *Node) Starve() (undo func()) {
	stop := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			n.Signal(syscall.SIGSTOP)
			time.Sleep(45 * time.Millisecond)
			n.Signal(syscall.SIGCONT)
			select {
			case <-stop:
				return
			case <-time.After(5 * time.Millisecond):
			}
		}
	})
	return func() { close(stop); wg.Wait() }
}

// Step is a part of a test, for which the node answers meanwhile.
func (n *Node) Step(name string, do func(t *testing.T)) {
	whole := n.T
	defer func() { n.T = whole }()
	whole.(*testing.T).Run(name, func(t *testing.T) {
		n.T = t
		do(t)
	})
}

// NewAccessNode starts a node with POP3 and ManageSieve, and returns the file of its authority.
func NewAccessNode(t *testing.T, env ...string) (n Office, trust string) {
	n.Node = &Node{T: t, Data: t.TempDir(), Listen: UsualListeners(t), Env: env,
		Flags: []string{"--resolver", "off"}}
	for _, name := range []string{"pop3", "pop3s", "sieve"} {
		n.Listen[name] = freeport.Addr(t)
	}
	n.Command(Password, "setup", "admin@"+Domain, "--password-stdin", "--hostname", "mail."+Domain,
		"--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	n.Command(Password, "account", "add", "ann@"+Domain, "--password-stdin")
	return n, Client{t, t.TempDir()}.Write("trust.pem", string(n.Plain("certificate", "show")))
}

// Asks returns what the node answers to a path.
func (n *Node) Asks(path string) (status int, body string) {
	n.T.Helper()
	r, err := http.Get("http://" + n.At("http") + path)
	if err != nil {
		n.T.Fatal(err)
	}
	defer r.Body.Close()
	text, err := io.ReadAll(r.Body)
	if err != nil {
		n.T.Fatal(err)
	}
	return r.StatusCode, string(text)
}

// Hand hands a message in from outside, without TLS.
func (n *Node) Hand(from, to, mail string) {
	n.T.Helper()
	c, err := smtp.Dial(n.At("smtp"))
	if err != nil {
		n.T.Fatal(err)
	}
	defer c.Close()
	if err := errors.Join(c.Mail(from), c.Rcpt(to)); err != nil {
		n.T.Fatal(err)
	}
	w, err := c.Data()
	if err != nil {
		n.T.Fatal(err)
	}
	_, err = w.Write([]byte(mail))
	if err := errors.Join(err, w.Close()); err != nil {
		n.T.Fatal(err)
	}
}

// Plain runs trivet without --json.
func (n *Node) Plain(args ...string) []byte {
	n.T.Helper()
	out, err := exec.Command(Binary, append(args, "--data", n.Data)...).CombinedOutput()
	if err != nil {
		n.T.Fatalf("trivet %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// logContains reports whether text is in a segment of the node's Raft log.
func (n *Node) logContains(text string) bool {
	segments, _ := filepath.Glob(filepath.Join(n.Data, "raft", "*.wal"))
	return slices.ContainsFunc(segments, func(path string) bool {
		data, err := os.ReadFile(path)
		if err != nil {
			n.T.Fatal(err)
		}
		return bytes.Contains(data, []byte(text))
	})
}
