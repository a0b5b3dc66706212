// Package freeport chooses ports for servers that must be told their address before they start.
package freeport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync"
	"syscall"
	"testing"
)

// ephemeral is the lowest port that a kernel gives to clients.
const ephemeral = 32_768

// Addr returns an address on loopback that is free for TCP. Its port is below those that the kernel
// gives to clients, or one of them could take it while the server starts or restarts.
func Addr(t testing.TB) string {
	t.Helper()
	const first, attempts = 10_000, 1000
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

// reservations keeps the sockets of reserve open until the process ends.
var reservations sync.Map

// reserve reports whether no test has had the port yet, in this process or in another.
// The reservation is a UDP socket on a higher port, because a test may use this one for UDP too.
func reserve(port int) bool {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port + ephemeral})
	if err != nil {
		return false
	}

	reservations.Store(port, socket)
	return true
}

// canBind reports whether a server could listen on a port of loopback. A child that another test
// forks meanwhile holds the probe open for a moment, so the probe does not listen. It then blocks no
// server that sets SO_REUSEADDR, as Go's do. Holding syscall.ForkLock is not enough: on Linux, Go forks
// without it when it checks for pidfds.
func canBind(port int) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()

	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
	if err != nil {
		return false
	}
	defer syscall.Close(socket)

	if err := syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1); err != nil {
		return false
	}

	return syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}) == nil
}
