package config

import (
	"maps"
	"net"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
)

func TestListenMap(t *testing.T) {
	tests := []struct {
		text, want string // want: as String gives it, or what the error says after !
	}{
		{"smtp=:25", "smtp=:25"},
		{"smtp=127.0.0.1:0,imap=[::1]:143", "imap=[::1]:143,smtp=127.0.0.1:0"},
		{"", ""},
		{"smtp=:25,", "smtp=:25"},
		{"cluster=:7000,sql=:5432,https=:443,imaps=:993,submission=:587,submissions=:465",
			"cluster=:7000,https=:443,imaps=:993,sql=:5432,submission=:587,submissions=:465"},
		{"smtp", "!is not name=ADDR"},
		{"nntp=:119", "!unknown listener"},
		{"smtp=25", "!is not HOST:PORT"},
		{"smtp=::1:25", "!is not HOST:PORT"},
		{"smtp=:25,smtp=:26", "!given twice"},
	}
	for _, test := range tests {
		m := ListenMap{ListenHTTP: ":80"}
		err := m.Set(test.text)
		if wrong, ok := strings.CutPrefix(test.want, "!"); ok {
			if err == nil || !strings.Contains(err.Error(), wrong) {
				t.Errorf("%q: %v, want %q", test.text, err, wrong)
			}
			if m.String() != "http=:80" {
				t.Errorf("%q changed the map before it failed: %v", test.text, m)
			}
			continue
		}
		if err != nil || m.String() != test.want {
			t.Errorf("%q: %q, %v, want %q", test.text, m.String(), err, test.want)
		}
	}
}

func TestOpenAllOrNone(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	free := freeport.Addr(t)
	m := ListenMap{ListenSMTP: free, ListenIMAP: taken.Addr().String()}
	if _, err := m.Open(false); err == nil || !strings.Contains(err.Error(),
		"another program has it") {
		t.Fatalf("open = %v", err)
	}
	again, err := net.Listen("tcp", free)
	if err != nil {
		t.Fatalf("the other listener stays open: %v", err)
	}
	again.Close()
	opened, err := m.Open(true)
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	addresses := opened.Addresses()
	if addresses[ListenIMAP] == taken.Addr().String() || addresses[ListenSMTP] != free ||
		len(addresses) != 2 {
		t.Errorf("with fallback: %v", addresses)
	}
}

func TestUnservedIsNotOpened(t *testing.T) {
	opened, err := ListenMap{
		"of a later release": "127.0.0.1:0",
		ListenHTTP:           "127.0.0.1:0",
	}.Open(false)
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	if names := slices.Collect(maps.Keys(opened)); !slices.Equal(names, []string{ListenHTTP}) {
		t.Errorf("opened %v", names)
	}
}

func TestAdoptKeepsOnlyWhatIsStillWanted(t *testing.T) {
	before, err := ListenMap{ListenSMTP: "127.0.0.1:0", ListenIMAP: "127.0.0.1:0",
		ListenSQL: "127.0.0.1:0"}.Open(false)
	if err != nil {
		t.Fatal(err)
	}
	defer before.Close()
	now := ListenMap(before.Addresses())
	now[ListenIMAP] = strings.TrimPrefix(now[ListenIMAP], "127.0.0.1")
	delete(now, ListenSQL)
	adopted, rest := now.Adopt(slices.Collect(maps.Values(before)))
	if len(adopted) != 1 || adopted[ListenSMTP] != before[ListenSMTP] ||
		rest.String() != "imap="+now[ListenIMAP] {
		t.Errorf("adopted %v, left %v", adopted.Addresses(), rest)
	}
	if before[ListenIMAP].Close() == nil || before[ListenSQL].Close() == nil {
		t.Error("a listener that is not wanted stays open")
	}
}
