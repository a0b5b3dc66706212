package harness

import (
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"strings"
	"syscall"
	"testing"
	"time"
)

// FreeAddr is an address on loopback that nobody listens on. A node keeps its
// addresses when it is restarted, so they are chosen here; from below those that
// the kernel gives to connections, or one of them could take it meanwhile.
func FreeAddr(t testing.TB) string {
	t.Helper()
	const first, ephemeral, attempts = 10_000, 32_768, 1000
	// A child that another test forks meanwhile would hold the probing listener open.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	for range attempts {
		port := first + rand.IntN(ephemeral-first)
		if port >= 21_870 && port < 22_000 { // the stored states of test/compat have these in them
			continue
		}
		if !reserve(port) {
			continue
		}
		if l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port)); err == nil {
			defer l.Close()
			return l.Addr().String()
		}
	}
	t.Fatal("no port is free")
	return ""
}

// reserve reports whether no test has had the port yet, in this process or in that of another area.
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

// Answers reports whether an address accepts connections.
func Answers(addr string) bool {
	c, err := Dial(addr, time.Second)
	if err != nil {
		return false
	}
	return c.Close() == nil
}

func Port(addr string) string { return addr[strings.LastIndexByte(addr, ':')+1:] }

func portOf(t *testing.T, address string) int {
	t.Helper()
	at, err := netip.ParseAddrPort(address)
	if err != nil {
		t.Fatal(err)
	}
	return int(at.Port())
}
