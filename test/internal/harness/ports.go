package harness

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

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
