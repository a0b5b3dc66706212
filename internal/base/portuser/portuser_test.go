package portuser

import (
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

func TestFindsOwnListener(t *testing.T) {
	need.Linux(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	all := All()
	i := slices.IndexFunc(all, func(found Listener) bool { return found.Address.String() == l.Addr().String() })
	if i < 0 || !strings.HasPrefix(all[i].Program, "portuser") || all[i].UID != os.Geteuid() {
		t.Errorf("got %+v, want this process at %v", all, l.Addr())
	}
}

func TestBlocks(t *testing.T) {
	for _, test := range []struct {
		has, wanted string
		blocks      bool
	}{
		{"127.0.0.1:25", ":25", true},
		{"[::1]:25", "0.0.0.0:25", true},
		{"0.0.0.0:25", "192.0.2.1:25", true},
		{"[::]:25", "192.0.2.1:25", true},
		{"127.0.0.1:25", "192.0.2.1:25", false},
		{"0.0.0.0:25", "[::1]:25", false},
		{"127.0.0.1:25", ":2525", false},
		{"127.0.0.1:25", "", false},
	} {
		if got := (Listener{Address: netip.MustParseAddrPort(test.has)}).Blocks(test.wanted); got != test.blocks {
			t.Errorf("%s blocks %q: got %v, want %v", test.has, test.wanted, got, test.blocks)
		}
	}
}

func TestServiceOf(t *testing.T) {
	for groups, want := range map[string]string{
		"0::/system.slice/exim4.service\n":                          "exim4",
		"0::/system.slice/system-postfix.slice/postfix@-.service\n": "postfix",
		"0::/system.slice/ssh.service\n":                            "",
		"0::/user.slice/user-0.slice/user@0.service\n":              "",
		"0::/system.slice/docker-1234.scope\n":                      "",
	} {
		if got := serviceOf(groups); got != want {
			t.Errorf("%q: got %q, want %q", groups, got, want)
		}
	}
}
