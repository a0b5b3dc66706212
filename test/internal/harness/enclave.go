package harness

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
)

const (
	enclaveVariable = "TRIVET_TEST_ENCLAVE"
	// enclaveSubnet is reserved for documentation (RFC 5737). Nodes take its addresses for public ones.
	enclaveSubnet = "203.0.113"
	// EnclaveHost is the address of the test's own process in an enclave, and of its name server.
	EnclaveHost = enclaveSubnet + ".100"
)

// Enclave runs the test again in a process with its own network, mounts and process IDs, and calls
// body there. That process is plugged into a network of size machines, and has no other route. So
// unmodified clients can use standard ports and the system's resolver, and no process outlives the test.
func Enclave(t *testing.T, size int, body func(*Network)) {
	t.Helper()
	if os.Getenv(enclaveVariable) == t.Name() && os.Getpid() == 1 {
		body(furnishEnclave(t, size))
		return
	}
	need.Root(t)
	need.Program(t, "ip")
	flags := []string{"--net", "--pid", "--kill-child", "--mount-proc"}
	need.Kernel(t, "namespaces", need.Command(t, "unshare", append(flags, "true")...).Run())
	pattern := "^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"
	cmd := need.CommandContext(t.Context(), t, "unshare",
		append(flags, os.Args[0], "-test.v", "-test.timeout=1h", "-test.run="+pattern)...)
	cmd.Env = append(os.Environ(), enclaveVariable+"="+t.Name(), "TRIVET_BINARY="+Binary, "no_proxy=*")
	out, err := cmd.CombinedOutput()
	t.Log("\n| " + strings.ReplaceAll(string(out), "\n", "\n| "))
	if err == nil && strings.Contains(string(out), "--- SKIP") {
		_, missing, _ := strings.Cut(string(out), ": needs ")
		line, _, _ := strings.Cut(missing, "\n")
		what, remedy, _ := strings.Cut(line, ": ")
		need.Missing(t, what, remedy)
	}
	if err != nil || !strings.Contains(string(out), "--- PASS: "+t.Name()+" ") {
		t.Fatalf("the test did not pass in its namespaces: %v", err)
	}
}

func furnishEnclave(t *testing.T, size int) *Network {
	c := Client{t, t.TempDir()}
	c.Run("mount", "--mkdir", "-t", "tmpfs", "none", "/run/netns")
	for name, text := range map[string]string{
		"resolv.conf":   "nameserver " + EnclaveHost + "\n",
		"nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
	} {
		file := c.Write(name, text)
		c.Run("chmod", "a+r", file)
		c.Run("mount", "--bind", file, "/etc/"+name)
	}
	w := newNetwork(t, size, enclaveSubnet)
	w.Must("link add eth0 type veth peer name host netns " + w.hub())
	w.Must(w.link("set host master br0 up"))
	w.Must(fmt.Sprintf("addr add %s/24 dev eth0", EnclaveHost))
	w.Must("link set eth0 up")
	w.Must("link set lo up")
	return w
}
