package main

import (
	"bufio"
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// oldRelease is the commit of the last release.
const oldRelease = "6eea31f"

// member is a node of the cluster, on a loopback address of its own.
type member struct {
	*container
	name, host string
}

// testUpgrade upgrades three nodes as the manual says, and then installs the new package over
// itself. Clients of each node write all the while and never try again. None may fail.
func testUpgrade(t *testing.T, packages string) {
	members := startCluster(t, oldPackage(t), packages)
	load := startLoad(t, members)
	load.advance()

	tool := members["n1"].command(t.Context(), "dpkg -x "+debFile+` /tmp/new; cd /tmp/new/usr/bin
		./trivet upgrade ./trivet --timeout 2m --run 'echo $TRIVET_NODE' 2>&1`)
	said, _ := tool.StdoutPipe()
	if err := tool.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(said); lines.Scan(); {
		t.Log(lines.Text())
		if m := members[lines.Text()]; m != nil {
			m.restartBy("apt install -y " + debFile)
			load.advance()
		}
	}
	if err := tool.Wait(); err != nil {
		t.Fatal(err)
	}

	for _, m := range members { // one of them leads
		m.run("trivet version | grep -F 1.2.3")
		await(t, "a node that may fail", func() bool {
			return m.holds(`trivet cluster status --json | grep '"failure_tolerance":1'`)
		})
		m.restartBy("dpkg -i " + debFile)
		load.advance()
	}
	load.finish()
}

// oldPackage returns a directory with a .deb of the old release's binary and service.
// TRIVET_OLD_BINARY saves building the binary.
func oldPackage(t *testing.T) string {
	r := &release{source: "..", work: t.TempDir(), out: t.TempDir(), version: "0.7.0"}
	unit, err := r.run(nil, "git", "show", oldRelease+":"+copied[service])
	if err != nil {
		t.Log(err)
		t.Skip("needs the Git history: git fetch --unshallow")
	}
	path := os.Getenv("TRIVET_OLD_BINARY")
	if path == "" {
		path = filepath.Join(r.work, "old")
		shell(t, r.source, fmt.Sprintf(`test/earlier/checkout %[1]s %[2]s
			toolchain=$(test/earlier/toolchain %[1]s)
			GOTOOLCHAIN=$toolchain CGO_ENABLED=0 go -C %[2]s build -o %[3]s ./cmd/trivet`, oldRelease, t.TempDir(), path))
	}
	binary, err := os.ReadFile(path)
	r.binaries = map[string][]byte{runtime.GOARCH: binary}
	r.shared = map[string][]byte{service: unit}
	if err := cmp.Or(err, r.writePackage(runtime.GOARCH, families[0])); err != nil {
		t.Fatal(err)
	}
	return r.out
}

func startCluster(t *testing.T, old, packages string) map[string]*member {
	members, subnet := map[string]*member{}, 1+rand.IntN(250)
	for i := 1; i <= 3; i++ {
		m := &member{container: boot(t, "--bind-ro", old+":/old", "--bind-ro", packages+":/new"),
			name: fmt.Sprint("n", i), host: fmt.Sprintf("127.77.%d.%d", subnet, i)}
		members[m.name] = m
		command := "setup " + account + " --password-stdin"
		if i > 1 {
			invitation := members["n1"].run("trivet cluster invite --json")
			command = "cluster join " +
				regexp.MustCompile(`"token":"(.*?)"`).FindStringSubmatch(invitation)[1]
		}
		listen := strings.ReplaceAll("smtp=@"+smtpPort+",imap=@"+imapPort+",sql=@"+sqlPort+
			",http=@"+httpPort+",cluster=@:7946", "@", m.host)
		// The times are for a busy machine, on which sessions and answers take long.
		m.run(fmt.Sprintf(`dpkg -i /old/*.deb
			echo %s | runuser -u trivet -- trivet %s --node %s --listen %s --resolver off \
				--shutdown-timeout 1m --heartbeat 2s
			systemctl enable --now trivet`, password, command, m.name, listen))
		await(t, m.name+" to vote", func() bool {
			status, err := m.try("curl -fs http://" + m.host + httpPort + "/readyz\n" +
				"trivet cluster status --json")
			return err == nil && !strings.Contains(status, `"learner"`)
		})
	}
	return members
}
