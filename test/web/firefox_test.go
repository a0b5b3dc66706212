package web

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// firefox is Debian's Firefox without a window, driven by its protocol Marionette.
type firefox struct {
	node *harness.Node
	conn net.Conn
	in   *bufio.Reader
}

// firefoxPrefs choose a free port, keep it from reaching any host by name, and spare processes.
const firefoxPrefs = `user_pref("marionette.port", 0);
user_pref("network.dns.disabled", true);
user_pref("network.trr.mode", 5);
user_pref("dom.ipc.processPrelaunch.enabled", false);
user_pref("browser.newtabpage.enabled", false);
`

func newFirefox(t *testing.T, n *harness.Node) *firefox {
	t.Helper()
	need.Program(t, "firefox-esr")
	profile := t.TempDir()
	cmd := need.Command(t, "firefox-esr", "--headless", "--marionette", "--profile", profile)
	cmd.Env = append(os.Environ(), "HOME="+profile)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	err := os.WriteFile(filepath.Join(profile, "user.js"), []byte(firefoxPrefs), 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
		cmd.Wait()
	})
	var port []byte
	for end := time.Now().Add(5 * patience); len(port) == 0; time.Sleep(50 * time.Millisecond) {
		port, err = os.ReadFile(filepath.Join(profile, "MarionetteActivePort"))
		if time.Now().After(end) {
			t.Fatalf("Firefox does not listen: %v", err)
		}
	}
	conn, err := net.Dial("tcp", "127.0.0.1:"+strings.TrimSpace(string(port)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	f := &firefox{n, conn, bufio.NewReader(conn)}
	f.receive(new(any)) // its greeting
	f.must("NewSession", map[string]any{"acceptInsecureCerts": true})
	return f
}

func (f *firefox) receive(into any) {
	f.node.T.Helper()
	f.conn.SetDeadline(time.Now().Add(5 * patience))
	size := 0
	_, err := fmt.Fscanf(f.in, "%d:", &size)
	packet := make([]byte, size)
	_, readErr := io.ReadFull(f.in, packet)
	if err := errors.Join(err, readErr, json.Unmarshal(packet, into)); err != nil {
		f.node.T.Fatal(err)
	}
}

// call runs a command, and returns its value or what went wrong.
func (f *firefox) call(command string, arguments map[string]any) (value, failure any) {
	f.node.T.Helper()
	packet, err := json.Marshal([]any{0, 1, "WebDriver:" + command, arguments})
	if err != nil {
		f.node.T.Fatal(err)
	}
	fmt.Fprintf(f.conn, "%d:%s", len(packet), packet)
	var answer [4]any
	f.receive(&answer)
	result, _ := answer[3].(map[string]any)
	return result["value"], answer[2]
}

func (f *firefox) must(command string, arguments map[string]any) {
	f.node.T.Helper()
	if _, failure := f.call(command, arguments); failure != nil {
		f.node.T.Fatalf("%s: %v", command, failure)
	}
}

func (f *firefox) Open(path string) {
	f.must("Navigate", map[string]any{"url": "https://" + f.node.At("https") + path})
}

func (f *firefox) resize(width int64) {
	f.must("SetWindowRect", map[string]any{"width": width, "height": 844})
}

// Until waits until something is true of the page.
func (f *firefox) Until(expression string) {
	f.node.T.Helper()
	f.node.Wait(expression, func() bool {
		value, _ := f.call("ExecuteScript", map[string]any{"script": "return " + expression})
		return value == true
	})
}
