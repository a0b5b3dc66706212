package raft

import (
	"net"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// maxUnsent limits the unsent bytes in a socket's buffer, which pacing can no longer hold back when
// a link becomes slow.
const maxUnsent = 128 << 10

// limitUnsent applies maxUnsent to a connection.
func limitUnsent(conn net.Conn) {
	onSocket(conn, func(fd int) error {
		return unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, maxUnsent)
	})
}

// linkInfo returns the kernel's TCP statistics for a connection.
func linkInfo(conn net.Conn) (l link, known bool) {
	known = onSocket(conn, func(fd int) error {
		info, err := unix.GetsockoptTCPInfo(fd, unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return err
		}
		queued, err := unix.IoctlGetInt(fd, unix.SIOCOUTQ)
		l = link{int64(queued), int64(info.Snd_mss), time.Duration(info.Min_rtt) * time.Microsecond}
		return err
	})
	return l, known
}

// onSocket calls do with the file descriptor of conn, and reports whether there is one and do has
// succeeded.
func onSocket(conn net.Conn, do func(fd int) error) bool {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return false
	}

	raw, err := socket.SyscallConn()
	if err != nil {
		return false
	}

	var opErr error
	err = raw.Control(func(fd uintptr) { opErr = do(int(fd)) })
	return err == nil && opErr == nil
}
