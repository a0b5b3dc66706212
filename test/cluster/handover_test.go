package cluster

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/protocol/mailconn/conntest"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// startSocketStore mocks systemd's file descriptor store. It returns the notification socket, and
// the files as they are stored.
func startSocketStore(t *testing.T) (path string, stored chan *os.File) {
	path, stored = filepath.Join(t.TempDir(), "notify"), make(chan *os.File, 32)
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { manager.Close() })
	go func() {
		for text, rights := make([]byte, 256), make([]byte, 256); ; {
			_, size, _, _, err := manager.ReadMsgUnix(text, rights)
			if err != nil {
				return
			}
			messages, _ := syscall.ParseSocketControlMessage(rights[:size])
			for _, m := range messages {
				fds, _ := syscall.ParseUnixRights(&m)
				if strings.HasPrefix(string(text), "FDSTORE=1") {
					stored <- os.NewFile(uintptr(fds[0]), "listener")
				} else {
					syscall.Close(fds[0]) // answers a barrier
				}
			}
		}
	}()
	return path, stored
}

// POP3 and ManageSieve clients that connect between two processes are served by the second.
func TestPortsAreHandedOver(t *testing.T) {
	t.Parallel()
	socket, stored := startSocketStore(t)
	n, _ := harness.NewAccessNode(t, "NOTIFY_SOCKET="+socket)
	n.Listen["sql"] = freeport.Addr(t)
	n.Run("listen sql " + n.At("sql")) // a port that opens later is handed over too
	n.Stop()
	n.Wait("done handing over", func() bool { return len(stored) == len(n.Listen) })
	pop3, pop3s := conntest.Dial(t, n.At("pop3")), conntest.Dial(t, n.At("pop3s"))
	sieve := conntest.Dial(t, n.At("sieve"))

	next := need.CommandContext(t.Context(), t, "sh", "-c", `LISTEN_PID=$$ exec "$0" "$@"`,
		n.Program(), "serve", "--data", n.Data, "--resolver", "off")
	next.Env = append(n.Env, fmt.Sprint("LISTEN_FDS=", len(stored)),
		"LISTEN_FDNAMES="+strings.Join(slices.Repeat([]string{"listener"}, len(stored)), ":"))
	for range n.Listen {
		file := <-stored
		defer file.Close()
		next.ExtraFiles = append(next.ExtraFiles, file)
	}
	if err := next.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = next.Wait() }) // the end of the test has killed it
	pop3.Expect("+OK…")
	pop3s.StartTLS()
	pop3s.Expect("+OK…")
	sieve.Until("OK …")
}
