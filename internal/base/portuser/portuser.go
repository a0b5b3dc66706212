// Package portuser finds the programs that listen on TCP ports, from Linux's /proc.
package portuser

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Listener is a listening socket.
type Listener struct {
	Address netip.AddrPort
	UID     int
	Program string // empty unless this process may inspect it, as root may
	Service string // the program's service in systemd, if it has one
}

// All returns the listeners of this network namespace, or none on another system.
func All() []Listener {
	sockets := map[string]*Listener{} // by the target of their links in /proc/PID/fd
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		for line := range strings.Lines(read(table)) {
			if l, inode, ok := parse(line); ok {
				sockets["socket:["+inode+"]"] = &l
			}
		}
	}

	links, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, link := range links {
		target, _ := os.Readlink(link) // the process may have ended
		// systemd holds copies of its services' sockets.
		if l := sockets[target]; l != nil && (l.Program == "" || l.Program == "systemd") {
			process := path.Dir(path.Dir(link))
			l.Program, l.Service = strings.TrimSpace(read(process+"/comm")), serviceOf(read(process+"/cgroup"))
		}
	}

	var all []Listener
	for _, l := range sockets {
		all = append(all, *l)
	}
	slices.SortFunc(all, func(a, b Listener) int { return a.Address.Compare(b.Address) })
	return all
}

func read(file string) string {
	text, _ := os.ReadFile(file) // what cannot be read stays unknown
	return string(text)
}

// parse reads a line of /proc/net/tcp, and reports whether it describes a listener.
func parse(line string) (l Listener, inode string, ok bool) {
	const listening = "0A"
	fields := strings.Fields(line)
	if len(fields) < 10 || fields[3] != listening {
		return l, "", false
	}

	host, portText, _ := strings.Cut(fields[1], ":")
	words, _ := hex.DecodeString(host) // AddrFromSlice checks the length
	for i := 0; i+4 <= len(words); i += 4 {
		binary.NativeEndian.PutUint32(words[i:], binary.BigEndian.Uint32(words[i:]))
	}

	ip, isAddress := netip.AddrFromSlice(words)
	port, portErr := strconv.ParseUint(portText, 16, 16)
	uid, uidErr := strconv.Atoi(fields[7])
	l = Listener{Address: netip.AddrPortFrom(ip.Unmap(), uint16(port)), UID: uid}
	return l, fields[9], isAddress && portErr == nil && uidErr == nil
}

// launchers are services whose control groups also have the programs that people start through them.
var launchers = []string{"ssh", "sshd", "cron", "crond", "rc-local", "supervisor", "docker", "containerd"}

// serviceOf returns the system service that a process's control groups name, or "".
func serviceOf(groups string) string {
	for line := range strings.Lines(groups) {
		name, isService := strings.CutSuffix(path.Base(strings.TrimSpace(line)), ".service")
		if isService && strings.Contains(line, ":/system.slice/") && !slices.Contains(launchers, name) {
			name, _ = strings.CutSuffix(name, "@-") // Debian's postfix@-.service is part of postfix.service
			return name
		}
	}
	return ""
}

// Blocks reports whether l keeps another program from listening on a HOST:PORT.
func (l Listener) Blocks(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if err != nil || port != fmt.Sprint(l.Address.Port()) {
		return false
	}

	has := l.Address.Addr()
	wanted, err := netip.ParseAddr(host)
	switch {
	case host == "", wanted.IsUnspecified(), has == netip.IPv6Unspecified():
		return true
	case err != nil: // a name
		return has.IsUnspecified()
	}
	return has == wanted || has.IsUnspecified() && wanted.Is4()
}

// String names the program, as far as it is known.
func (l Listener) String() string {
	if l.Program == "" {
		return fmt.Sprintf("another program listens on port %d (%s)", l.Address.Port(), l.Address.Addr())
	}
	return fmt.Sprintf("the program %s listens on port %d (%s)", l.Program, l.Address.Port(), l.Address.Addr())
}

// HowToStop returns the next step for an administrator who wants the port.
func (l Listener) HowToStop() string {
	switch {
	case l.Program == "docker-proxy":
		return "stop the container that 'docker ps' shows with this port"
	case l.Service != "":
		return fmt.Sprintf("stop it with 'systemctl disable --now %s', or remove it", l.Service)
	}
	return fmt.Sprintf("stop or remove it; as root, 'ss -ltnp sport %d' shows its process", l.Address.Port())
}
