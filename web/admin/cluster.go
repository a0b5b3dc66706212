package admin

import (
	"math"
	"time"
)

// clusterActions are the forms of the cluster page.
var clusterActions = map[string]action{
	"invite": {op: "cluster.invite", show: true, input: func(_ *call, f form) (any, error) {
		valid, err := f.hours("hours")
		if valid == 0 || valid > maxInvitation {
			valid = maxInvitation
		}
		return object{"valid": valid, "replica": f.on("replica")}, err
	}},
	"service-name": {op: "cluster.name", input: named("name")},
	"service-forget": {op: "cluster.name", subject: by("name"), sure: "service.sure-forget",
		input: func(_ *call, f form) (any, error) {
			return object{"name": f.text("name"), "forget": true}, nil
		}},
	"listen": {op: "cluster.listen", input: named("name")},
	"verify": {
		op: "verify.begin",
		input: func(_ *call, f form) (any, error) {
			return object{
				"compare": f.on("compare"),
			}, nil
		},
	},
	"node-remove": {
		op:      "cluster.remove",
		subject: by("node"),
		input:   named("node"),
		sure:    "admin.sure-node", asksOf: "host",
	},
	"node-transfer": {op: "cluster.transfer", subject: by("node"), input: named("node")},
}

// maxInvitation is the longest validity of an invitation.
const maxInvitation = 7 * 24 * time.Hour

type (
	status struct {
		Node, Leader, Problem, Version string
		Ready                          bool
		AppliedIndex                   uint64 `json:"applied_index"`
		Level                          int
		Listen                         map[string]string // addresses by listener name
		Nodes                          []member
		Quorum                         struct {
			Voters, Healthy  int
			FailureTolerance int                         `json:"failure_tolerance"`
			BrokenLinks      []struct{ From, To string } `json:"broken_links"`
		}
	}
	member struct {
		ID, Host, Role, Address, Problem, Version string
		Replica, Ready                            bool
		InContact                                 bool    `json:"in_contact"`
		AppliedIndex                              uint64  `json:"applied_index"`
		LagEntries                                uint64  `json:"lag_entries"`
		LagSeconds                                float64 `json:"lag_seconds"`
		LastContact                               int64   `json:"last_contact_ms"`
		FreeBytes                                 int64   `json:"free_bytes"`
		Full                                      bool    `json:"disk_full"`
		ClockSkew                                 int64   `json:"clock_skew_ms"`
	}
)

// State returns the node's state: ready, full, behind, away (not ready) or lost (no contact).
func (m member) State() string {
	switch {
	case !m.InContact:
		return "lost"
	case !m.Ready:
		return "away"
	case m.Full:
		return "full"
	case m.LagSeconds > 1:
		return "behind"
	}
	return "ready"
}

// Kind returns the node's Raft role, or "replica" for a node that never votes.
func (m member) Kind() string {
	if m.Replica {
		return "replica"
	}
	return m.Role
}

// CanLead reports whether the node could become the leader now.
func (m member) CanLead() bool { return !m.Replica && m.Role != "learner" && m.InContact && m.Ready }

// Lag returns the node's replication lag in seconds, rounded to tenths.
func (m member) Lag() float64 { return math.Round(m.LagSeconds*10) / 10 }

type clusterPage struct {
	status
	Check job[verification]
	Names struct {
		Service string   `json:"service_name"`
		Former  []string `json:"former_names"`
		Issuer  string
	}
	Preference struct{ Preferred string }
	DNS        *missingRecords // nil if they were not checked
}

// missingRecords lists the DNS records of the nodes and the service that are absent or wrong.
type missingRecords struct {
	Findings  findings
	Unchecked int // domains
}

// OwnHost returns the host name of this node.
func (s status) OwnHost() string {
	for _, m := range s.Nodes {
		if m.ID == s.Node {
			return m.Host
		}
	}
	return ""
}

// verification is the result of checking this node's files, messages and state.
type verification struct {
	OK                 bool
	Messages, Repaired int
	Octets             int64
	Problems           []string
	Nodes              []struct {
		Node, Checksum, Problem string
		Differs                 []string // tables
	}
}

func loadCluster(c *call) (any, error) {
	var p clusterPage
	err := c.askAll([]question{
		{"status", object{}, &p.status},
		{"errand.show", object{"name": "verify"}, &p.Check},
		{"cluster.name.show", object{}, &p.Names},
		{"cluster.prefer.show", object{}, &p.Preference},
	})
	if err == nil && p.Ready && (len(p.Nodes) > 1 || p.Names.Service != "") {
		err = c.ask("cluster.dns", object{}, &p.DNS)
	}
	return &p, err
}
