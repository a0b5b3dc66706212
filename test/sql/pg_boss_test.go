package sql

import (
	"bufio"
	"context"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// TestPgBoss runs the job queue pg-boss with four workers on three nodes, and kills the leader.
// Version 10 has a partition for each queue, and version 12 writes to a default partition.
func TestPgBoss(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"10.4.2", "12.40.0"} {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			modules := filepath.Join(harness.NPMPackage(t, "pg-boss@"+version), "node_modules")

			// The long heartbeat keeps a busy machine from causing a second outage.
			c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}, Flags: []string{"--heartbeat", "3s"}})
			createDatabaseIn(c, "postgresql", "jobs")
			c.Settle()
			runPgBoss(t, c, modules)
		})
	}
}

func runPgBoss(t *testing.T, c *harness.Cluster, modules string) {
	address := url.URL{Scheme: "postgres", User: url.UserPassword("admin@"+domain, password),
		Host: c.Nodes[0].Listen["sql"], Path: "jobs"}
	args := []string{"testdata/pg-boss.mjs", address.String()}
	for _, n := range c.Nodes {
		args = append(args, n.Listen["sql"])
	}
	ctx, cancel := context.WithTimeout(t.Context(), 4*patience)
	defer cancel()
	var messages strings.Builder
	cmd := need.CommandContext(ctx, t, "node", args...)
	cmd.Env = append(os.Environ(), "NODE_PATH="+modules)
	cmd.Stderr = &messages
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	working := bufio.NewScanner(output).Scan()
	if working {
		c.Leader().Kill()
	}
	input.Close()
	if err := cmd.Wait(); err != nil || !working {
		t.Fatalf("%v\n%s", err, &messages)
	}
}
