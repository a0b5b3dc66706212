// Package freeport chooses ports for servers that must be told their address before they start.
package freeport

import (
	"fmt"
	"math/rand/v2"
	"syscall"
	"testing"
)

// Addr returns an address on loopback that is free for TCP. Its port is below those that the kernel
// gives to clients, or one of them could take it while the server starts or restarts.
func Addr(t testing.TB) string {
	t.Helper()
	const first, ephemeral, attempts = 10_000, 32_768, 1000
	for range attempts {
		port := first + rand.IntN(ephemeral-first)
		if port >= 21_870 && port < 22_000 { // the stored states of test/compat have these in them
			continue
		}
		if reserve(port) && canBind(port) {
			return fmt.Sprintf("127.0.0.1:%d", port)
		}
	}
	t.Fatal("no port is free")
	return ""
}

// reserve reports whether no test has had the port yet, in this process or in another.
// The reservation is an abstract socket, which stays open until the process ends.
func reserve(port int) bool {
	socket, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	err = syscall.Bind(socket, &syscall.SockaddrUnix{Name: fmt.Sprint("@trivet-test-", port)})
	if err != nil {
		syscall.Close(socket)
	}
	return err == nil
}

// canBind reports whether a server could listen on a port of loopback. A child that another test
// forks meanwhile holds the probe open for a moment, so the probe does not listen. It then blocks no
// server that sets SO_REUSEADDR, as Go's do. Holding syscall.ForkLock would not be enough: Go forks
// without it when it checks for pidfds.
func canBind(port int) bool {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(socket)

	if err := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return false
	}

	return syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}) == nil
}
