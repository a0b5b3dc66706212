package sendmail

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"syscall"
)

// socketOf returns the socket for a data directory, however its path is spelt, and the directory's owner.
func socketOf(dir string) (_ *net.UnixAddr, owner uint32, _ error) {
	info, err := os.Stat(dir)
	if err != nil {
		return nil, 0, err
	}

	stat := info.Sys().(*syscall.Stat_t)
	return &net.UnixAddr{Net: "unix", Name: fmt.Sprintf("@trivet/sendmail/%d/%d", stat.Dev, stat.Ino)}, stat.Uid, nil
}

// peerOf returns the user at the other end of a connection.
func peerOf(conn *net.UnixConn) (uid uint32, _ error) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return 0, err
	}

	var peer *syscall.Ucred
	controlErr := raw.Control(func(fd uintptr) {
		peer, err = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	if err := cmp.Or(controlErr, err); err != nil {
		return 0, err
	}
	return peer.Uid, nil
}
