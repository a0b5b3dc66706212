package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"slices"
	"time"

	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/raft"
)

const (
	pollEvery   = 200 * time.Millisecond
	maxLag      = 5 * time.Second
	catchUpTime = 10 * time.Second // for a node that is behind when the upgrade begins
)

func (u *Upgrade) mayBegin(ctx context.Context, to control.Release) error {
	s, err := u.await(ctx, catchUpTime, to, nil)
	switch {
	case needsAllStopped(s):
		return errors.New(allNodesStop)
	case err != nil:
		return fmt.Errorf("an upgrade needs all nodes: %w", err)
	case len(pending(s, to)) == 0:
		return fmt.Errorf("all nodes run %v already", to)
	case s.Quorum.Voters < 3:
		u.say("with fewer than three voting nodes, mail waits while one restarts")
	}
	return nil
}

// roll upgrades one node at a time, and waits until all nodes are healthy before each.
func (u *Upgrade) roll(ctx context.Context, to control.Release) (done []string, err error) {
	for {
		s, err := u.await(ctx, u.Patience, to, done)
		left := pending(s, to)
		if err != nil || len(left) == 0 {
			return done, err
		}
		if left[0].ID == s.Leader && s.Quorum.Voters > 1 {
			if err := control.NewClient(u.Dir).Ask(ctx, "cluster.transfer", control.Named{},
				&cluster.Transferred{}); err != nil {
				u.say("the leader stays, and an election follows its restart: %v", err)
			}
		}
		if err := u.install(ctx, left[0]); err != nil {
			return done, fmt.Errorf("install on %s: %w", left[0].ID, err)
		}
		done = append(done, left[0].ID)
	}
}

// pending returns the nodes that do not run the release yet, in upgrade order. Non-voters come
// first, because nothing depends on them. The leader comes last, because an older node cannot load
// a newer node's state.
func pending(s cluster.Status, to control.Release) (left []cluster.NodeStatus) {
	for _, role := range []string{raft.RoleLearner, raft.RoleVoter, raft.RoleLeader} {
		for _, n := range s.Nodes {
			if n.Role == role && (control.Release{Version: n.Version, Level: n.Level}) != to {
				left = append(left, n)
			}
		}
	}
	return left
}

func (u *Upgrade) install(ctx context.Context, n cluster.NodeStatus) error {
	host, _, _ := net.SplitHostPort(n.Address)
	host = cmp.Or(host, "localhost")
	if u.Install == "" {
		u.say("node %s is next: install the release on %s and restart it", n.ID, host)
		return nil
	}
	u.say("upgrading node %s on %s", n.ID, host)
	cmd := exec.CommandContext(ctx, "sh", "-c", u.Install)
	cmd.Env = append(cmd.Environ(), "TRIVET_NODE="+n.ID, "TRIVET_HOST="+host)
	cmd.Stdout, cmd.Stderr = u.Progress, u.Progress
	return cmd.Run()
}

// await waits until all nodes are healthy and the nodes named in some run the release.
func (u *Upgrade) await(
	ctx context.Context, timeout time.Duration, to control.Release, some []string,
) (cluster.Status, error) {
	for deadline := time.Now().Add(timeout); ctx.Err() == nil; time.Sleep(pollEvery) {
		s, err := u.healthy(ctx)
		for _, n := range pending(s, to) {
			if err == nil && slices.Contains(some, n.ID) {
				err = fmt.Errorf("node %s does not run %v", n.ID, to)
			}
		}
		if err == nil || time.Now().After(deadline) {
			return s, err
		}
	}
	return cluster.Status{}, ctx.Err()
}

// healthy fails unless every node is ready, has caught up and can connect to the others.
func (u *Upgrade) healthy(ctx context.Context) (s cluster.Status, err error) {
	if err := control.NewClient(u.Dir).Ask(ctx, "status", control.Nothing{}, &s); err != nil {
		return s, err
	}
	return s, checkStatus(s)
}

func checkStatus(s cluster.Status) error {
	// A node that cannot ask the leader may list only itself.
	leads := func(n cluster.NodeStatus) bool { return n.Role == raft.RoleLeader }
	if !s.Ready || !slices.ContainsFunc(s.Nodes, leads) {
		return errors.New("no leader answers; see 'trivet cluster status'")
	}
	for _, n := range s.Nodes {
		if !n.Ready || !isHeard(n) || n.Version == "" || n.LagSeconds > maxLag.Seconds() {
			return fmt.Errorf("node %s is not ready; see 'trivet cluster status'", n.ID)
		}
	}
	if broken := s.Quorum.BrokenLinks; len(broken) > 0 {
		return fmt.Errorf("node %s cannot connect to %s; see its log", broken[0].From, broken[0].To)
	}
	return nil
}

func isHeard(n cluster.NodeStatus) bool {
	return n.LastContact >= 0 && n.LastContact <= maxLag.Milliseconds()
}
