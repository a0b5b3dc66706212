package handover

import (
	"cmp"
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/coreos/go-systemd/v22/activation"
)

const (
	storedName     = "listener"
	managerTimeout = 5 * time.Second
)

// Managed reports whether the process has a systemd notification socket.
func Managed() bool { return os.Getenv("NOTIFY_SOCKET") != "" }

// Inherit returns the sockets that the previous process left with systemd. They are valid even if
// the error is not nil.
func Inherit() ([]net.Listener, error) {
	named, err := activation.ListenersWithNames()
	if len(named[storedName]) == 0 {
		return nil, err
	}
	return named[storedName], cmp.Or(notify("FDSTOREREMOVE=1\nFDNAME="+storedName, nil), barrier())
}

// store puts a socket into systemd's file descriptor store for the next process.
func store(socket syscall.Conn) error { return notify("FDSTORE=1\nFDNAME="+storedName, socket) }

// barrier waits until systemd has processed all earlier notifications.
func barrier() error {
	closed, token, err := os.Pipe()
	if err != nil {
		return err
	}
	defer closed.Close()
	if err := errors.Join(notify("BARRIER=1", token), token.Close(),
		closed.SetReadDeadline(time.Now().Add(managerTimeout))); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, closed)
	return err
}

// notify implements sd_pid_notify_with_fds(3), which go-systemd lacks. file may be nil.
func notify(state string, file syscall.Conn) error {
	manager, err := net.ListenUnixgram("unixgram", &net.UnixAddr{})
	if err != nil {
		return err
	}
	defer manager.Close()
	send := func(rights []byte) {
		_ = manager.SetDeadline(time.Now().Add(managerTimeout)) // fails only when it is closed
		_, _, err = manager.WriteMsgUnix([]byte(state), rights,
			&net.UnixAddr{Net: "unixgram", Name: os.Getenv("NOTIFY_SOCKET")})
	}
	if file == nil {
		send(nil)
		return err
	}
	unusable := control(file, func(fd uintptr) { send(syscall.UnixRights(int(fd))) })
	return cmp.Or(unusable, err)
}

// control calls use with the file's descriptor. It fails if the file is closed.
func control(file syscall.Conn, use func(fd uintptr)) error {
	raw, err := file.SyscallConn()
	if err != nil {
		return err
	}
	return raw.Control(use)
}
