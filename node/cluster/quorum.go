package cluster

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"trivet/node/replica"
	"trivet/raft"
)

// lagWarning is the largest lag at which a node still counts as healthy. A node further behind
// would delay commits that need it for a majority.
const lagWarning = 5 * time.Second

// Quorum describes how many more failures the cluster can survive.
type Quorum struct {
	Voters int `json:"voters"`
	// voters that are ready, in contact and caught up
	Healthy int `json:"healthy"`
	// how many more voters may fail before mail stops
	FailureTolerance int `json:"failure_tolerance"`
	// connections between voters that cannot be opened
	BrokenLinks []Link `json:"broken_links,omitempty"`

	Missing []string `json:"-"` // unhealthy nodes, including non-voters
}

// Link is a connection from one node to another.
type Link struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// QuorumOf counts the voters among members, and those that are healthy. Only voters that can all
// connect to each other count towards the failure tolerance.
func QuorumOf(members []raft.Member) (q Quorum) {
	for _, m := range members {
		votes, healthy := m.Role != raft.RoleLearner, m.Ready && m.LagTime <= lagWarning
		if votes {
			q.Voters++
		}
		if votes && healthy {
			q.Healthy++
		}
		if !healthy {
			q.Missing = append(q.Missing, m.ID)
		}
	}
	q.BrokenLinks = brokenLinks(members)
	connected := q.Healthy - fewestToExclude(linksWithout(q.BrokenLinks, q.Missing...))
	q.FailureTolerance = max(connected-(q.Voters/2+1), 0)
	return q
}

// brokenLinks returns the links that fail between voters that are in contact.
func brokenLinks(members []raft.Member) (broken []Link) {
	voters := slices.DeleteFunc(slices.Clone(members), func(m raft.Member) bool {
		return m.Role == raft.RoleLearner || !m.InContact()
	})
	for _, from := range voters {
		for _, to := range voters {
			if slices.Contains(strings.Fields(from.Unreachable), to.ID) {
				broken = append(broken, Link{from.ID, to.ID})
			}
		}
	}
	return broken
}

// fewestToExclude returns how many nodes must be left out so that no broken link remains.
func fewestToExclude(broken []Link) int {
	if len(broken) == 0 {
		return 0
	}
	return 1 + min(fewestToExclude(linksWithout(broken, broken[0].From)),
		fewestToExclude(linksWithout(broken, broken[0].To)))
}

func linksWithout(links []Link, nodes ...string) []Link {
	return slices.DeleteFunc(slices.Clone(links), func(l Link) bool {
		return slices.Contains(nodes, l.From) || slices.Contains(nodes, l.To)
	})
}

// quorumMetrics exports the leader's view of the quorum, with one query for all its metrics.
type quorumMetrics struct {
	members func(context.Context) ([]raft.Member, error)
}

var (
	healthyVoters = prometheus.NewDesc("trivet_raft_healthy_voters",
		"Voting nodes that are in contact and caught up.", nil, nil)
	allVoters = prometheus.NewDesc("trivet_raft_voters", "Nodes with a vote.", nil, nil)
	tolerance = prometheus.NewDesc("trivet_raft_failure_tolerance",
		"How many more voting nodes may fail before mail stops.", nil, nil)
)

// Describe implements [prometheus.Collector].
func (quorumMetrics) Describe(to chan<- *prometheus.Desc) {
	to <- healthyVoters
	to <- allVoters
	to <- tolerance
}

// Collect implements [prometheus.Collector].
func (m quorumMetrics) Collect(to chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), replica.StatusTimeout)
	defer cancel()
	members, err := m.members(ctx)
	if err != nil {
		return // the node is closing
	}
	q := QuorumOf(members)
	for what, value := range map[*prometheus.Desc]int{
		healthyVoters: q.Healthy,
		allVoters:     q.Voters,
		tolerance:     q.FailureTolerance,
	} {
		to <- prometheus.MustNewConstMetric(what, prometheus.GaugeValue, float64(value))
	}
}

// QuorumCollector exports the quorum as metrics.
func (m *Membership) QuorumCollector() prometheus.Collector { return quorumMetrics{m.Raft.Members} }
