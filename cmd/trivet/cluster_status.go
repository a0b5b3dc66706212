package main

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"trivet/node/cluster"
	"trivet/node/config"
)

func statusText(w io.Writer, s cluster.Status) {
	ready := "ready"
	if !s.Ready {
		ready = "not ready: " + s.Problem
	} else if s.NoMail != "" {
		ready = "ready, but no mail is accepted: " + s.NoMail
	}

	leader := s.Leader
	if leader == "" {
		leader = "none is known"
	}

	fmt.Fprintf(w, "node\t%s (%s)\nleader\t%s\nterm\t%d\nlevel\t%d\napplied\t%d of %d\n", s.Node,
		ready, leader, s.Term, s.Level, s.AppliedIndex, s.CommitIndex)
	if q := s.Quorum; q.Voters > 1 {
		fmt.Fprintf(w, "quorum\t%d of %d voting nodes are healthy; %d more may fail\n", q.Healthy,
			q.Voters, q.FailureTolerance)
	}

	for _, l := range s.Quorum.BrokenLinks {
		fmt.Fprintf(w, "broken link\t%s cannot connect to %s; its log says why\n", l.From, l.To)
	}

	if s.ServiceName != "" {
		fmt.Fprintf(w, "service\t%s\n", s.ServiceName)
	}

	for _, name := range slices.Sorted(maps.Keys(s.Listen)) {
		fmt.Fprintf(w, "%s\t%s\n", name, s.Listen[name])
	}

	fmt.Fprintln(w,
		"\nNODE\tROLE\tADDRESS\tSTATE\tAPPLIED\tBEHIND\tFREE\tCLOCK\tVERSION\tLEVEL\tHOST")
	for _, n := range s.Nodes {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%d\t%s\t%s\t%+dms\t%s\t%d\t%s\n", n.ID, roleText(n),
			n.Address, stateText(n), n.AppliedIndex, lagText(n), config.Size(n.FreeBytes).Rounded(),
			n.ClockSkew, n.Version, n.Level, n.Host)
	}
}

func roleText(n cluster.NodeStatus) string {
	if n.Replica {
		return "replica"
	}
	return n.Role
}

func stateText(n cluster.NodeStatus) string {
	switch {
	case n.Ready && n.Full:
		return "ready, disk full: no mail"
	case n.Ready:
		return "ready"
	case !n.InContact && n.LastContact < 0:
		return "not in contact"
	case !n.InContact:
		return fmt.Sprintf("not in contact for %v",
			(time.Duration(n.LastContact) * time.Millisecond).Round(time.Second))
	case n.Problem != "":
		return n.Problem
	}
	return "not ready"
}

func lagText(n cluster.NodeStatus) string {
	if n.LagEntries == 0 {
		return "no"
	}
	return fmt.Sprintf("%d changes, %.1fs", n.LagEntries, n.LagSeconds)
}
