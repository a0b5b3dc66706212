package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/node/config"
	"trivet/node/nodetest"
	"trivet/raft"
)

// startDemoProcess runs a demo of three nodes as a process of its own.
func startDemoProcess(t *testing.T) (d demoInfo, demo *exec.Cmd) {
	t.Helper()
	demo = exec.Command("trivet", "demo", "--nodes", "3", "--json", freePorts, patientHeartbeat)
	demo.Env = append(os.Environ(), "TMPDIR="+t.TempDir())
	var stderr strings.Builder
	demo.Stderr = &stderr

	out, err := demo.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := demo.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { demo.Process.Kill() })

	if err := json.NewDecoder(out).Decode(&d); err != nil {
		demo.Wait()
		t.Fatalf("%v: %s", err, stderr.String())
	}
	return d, demo
}

// untilGone waits until the demo's processes have exited and its files are removed.
func untilGone(t *testing.T, d demoInfo) {
	t.Helper()
	await.Success(t, "the demo is gone", func() error {
		alive := 0
		for _, n := range d.Nodes {
			if syscall.Kill(n.PID, 0) == nil {
				alive++
			}
		}

		left, err := filepath.Glob(filepath.Dir(d.Data) + "/*")
		if alive > 0 || len(left) > 0 {
			return fmt.Errorf("%d nodes are alive, left behind: %v", alive, left)
		}
		return err
	})
}

func TestDemoOfThreeNodes(t *testing.T) {
	t.Parallel()
	need.FullRun(t)

	d, demo := startDemoProcess(t)
	var leader *demoNode
	for _, n := range d.Nodes {
		if n.Role == raft.RoleLeader {
			leader = n
		}
	}

	if len(d.Nodes) != 3 || leader == nil || d.Messages != 7 || d.PID != demo.Process.Pid {
		t.Fatalf("demonstration %+v, want three nodes, a leader, 7 messages and the demo's PID", d)
	}
	if err := syscall.Kill(leader.PID, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}

	for _, n := range d.Nodes {
		if n == leader {
			continue
		}

		ctx, cancel := context.WithTimeout(t.Context(), nodetest.Timeout)
		if sent, err := deliverSamples(ctx, n.Listen[config.ListenSMTP], d.Accounts[0],
			d.Accounts[1]); sent != 7 || err != nil {
			t.Errorf("to %s: %d messages, %v, want 7", n.ID, sent, err)
		}
		cancel()
	}

	if err := demo.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	if err := demo.Wait(); err != nil {
		t.Errorf("the demo ended with %v", err)
	}
	untilGone(t, d)
}

// The nodes exit even if the demo is killed before it can stop them.
func TestDemoOfThreeNodesIsKilled(t *testing.T) {
	t.Parallel()
	need.FullRun(t)

	d, demo := startDemoProcess(t)
	if err := demo.Process.Kill(); err != nil {
		t.Fatal(err)
	}

	demo.Wait()
	untilGone(t, d)
}

func TestDemoOfNodesText(t *testing.T) {
	d := demoInfo{
		Domain:   config.DemoDomain,
		Data:     "/tmp/x",
		Accounts: demoAccounts(),
		Nodes: []*demoNode{
			{
				ID:     "n-1",
				PID:    11,
				Role:   raft.RoleVoter,
				Data:   "/tmp/x/node-1",
				Listen: map[string]string{config.ListenSMTP: "127.0.0.1:2525"},
			},
			{
				ID:     "n-2",
				PID:    12,
				Role:   raft.RoleLeader,
				Data:   "/tmp/x/node-2",
				Listen: map[string]string{config.ListenSMTP: "127.0.0.1:2526"},
			},
		},
	}

	var text strings.Builder
	d.text(&text)
	for _, want := range []string{"n-1\tfollower\tsmtp 127.0.0.1:2525",
		"n-2\tleader\tsmtp 127.0.0.1:2526", "kill -9 12", "cluster status --data /tmp/x/node-1"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no %q in %s", want, text.String())
		}
	}
}
