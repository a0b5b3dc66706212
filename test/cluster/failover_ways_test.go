package cluster

import (
	"fmt"
	"io"
	"net"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/knot"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// way is one of the ways in which clients reach a node.
type way struct {
	attract func(node int)                // returns once clients are led to the node
	avoids  func(node int) bool           // reports whether they are led only to others
	inspect func(survivor harness.Office) // if set, checks what a node says during an outage
}

// passively returns a way that leads clients to every ready node by itself.
func (in *installation) passively(avoids func(node int) bool) way {
	return way{avoids: avoids, attract: func(node int) {
		awaitLong(in.t, "the node's return", func() error {
			if avoids(node) {
				return fmt.Errorf("node %d gets no clients", node+1)
			}
			return nil
		})
	}}
}

// daemon starts a program on a machine, and shows its output if the test fails.
func (in *installation) daemon(home harness.Client, machine int, command ...string) *harness.Running {
	r := home.Start("ip", append([]string{"netns", "exec", in.net.Namespace(machine)}, command...)...)
	in.t.Cleanup(func() {
		if in.t.Failed() {
			in.t.Logf("%s on machine %d:\n%s", command[0], machine+1, r.Printed())
		}
	})
	return r
}

func withHAProxy(in *installation) way {
	const machine = 3
	in.install(in.net.Addr(machine), fmt.Sprintf("proxy-protocol = %q", in.net.Addr(machine)))
	home := harness.NewClient(in.t, "haproxy")
	socket := home.Home + "/socket"
	in.daemon(home, machine, "haproxy",
		"-f", home.Write("haproxy.cfg", in.run(in.Nodes[1], "cluster", "failover", "haproxy")),
		"-f", home.Write("socket.cfg", "global\n stats socket "+socket+"\n"))
	return in.passively(func(node int) bool {
		conn, err := net.Dial("unix", socket)
		if err != nil {
			return true
		}
		defer conn.Close()
		conn.SetDeadline(time.Now().Add(patience))
		io.WriteString(conn, "show servers state imaps\n")
		states, _ := io.ReadAll(conn)
		const running = " 2 "
		return !strings.Contains(string(states), " "+in.net.Addr(node)+running)
	})
}

func withKeepalived(in *installation) way {
	virtual := in.net.Addr(9)
	in.install(virtual, fmt.Sprintf("virtual-address = %q", virtual))
	home := harness.NewClient(in.t, "keepalived")
	need.Program(in.t, "curl")
	var daemons [3]*harness.Running
	start := func(i int) {
		file := home.Write(fmt.Sprint(i), in.run(in.Nodes[i], "cluster", "failover", "keepalived", virtual))
		daemons[i] = in.daemon(home, i, "keepalived", "--dont-fork", "--log-console", "--no-syslog", "--vrrp",
			"--use-file", file, "--pid", file+".pid", "--vrrp_pid", file+".vrrp")
	}
	holds := func(i int) bool {
		return strings.Contains(string(home.Run("ip", "-n", in.net.Namespace(i%3), "address")), virtual+"/")
	}
	for i := range daemons {
		start(i)
	}
	return way{
		avoids: func(node int) bool { return !holds(node) && holds(node+1) != holds(node+2) },
		attract: func(node int) {
			others := []int{(node + 1) % 3, (node + 2) % 3}
			for _, i := range others {
				daemons[i].End(syscall.SIGTERM)
			}
			daemons[node].Until("the address", func() bool { return holds(node) })
			for _, i := range others {
				start(i)
			}
			for _, i := range others {
				daemons[i].Until("standing by", func() bool { return strings.Contains(daemons[i].Printed(), "Entering BACKUP") })
			}
			records := in.run(in.Nodes[node], "domain", "dns", "example.org")
			if regexp.MustCompile(`(?m)^mx\d.* ` + virtual + `$`).MatchString(records) {
				in.t.Errorf("a node takes the virtual address for its own:\n%s", records)
			}
		},
	}
}

func withDNS(in *installation) way {
	in.sharesName = true
	in.install(in.net.Addr(0), "")
	n := harness.Office{Node: in.Nodes[1]}
	n.Refuses("cluster failover dns --apply", "trivet domain provider set")
	n.Command(knot.Key, "domain", "provider", "set", "example.org", "rfc2136", "--credentials", "-",
		"--server", in.dns.Address)
	n.Run("cluster failover dns", "missing", `"ttl":600`, "a hostname other than "+readmeName)
	await.True(in.t, "all addresses", func() bool { // a node that is not ready at that moment is left out
		return !strings.Contains(n.Run("cluster failover dns --apply --ttl 5", `"ttl":5,`), "missing")
	})
	in.dns.Want(readmeName, "A", in.net.Addr(0), in.net.Addr(1), in.net.Addr(2))
	w := in.passively(func(node int) bool {
		addresses := in.dns.Values(readmeName, "A")
		if len(addresses) == 0 {
			in.t.Fatal("the last address was withdrawn")
		}
		return !slices.Contains(addresses, in.net.Addr(node))
	})
	w.inspect = func(survivor harness.Office) {
		survivor.Run("domain publish example.org", "Withdrawn until")
		survivor.Has(survivor.Outcome("doctor", "--offline"), "is withdrawn from "+readmeName)
	}
	return w
}
