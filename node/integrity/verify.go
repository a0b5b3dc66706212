package integrity

import (
	"context"
	"fmt"
	"strings"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/storage"
)

// Verification is the JSON output of `trivet verify`.
type Verification struct {
	OK bool `json:"ok"`
	// Checksum covers the logical state. It is equal on all nodes at the same index.
	Checksum     string            `json:"checksum"`
	AppliedIndex uint64            `json:"applied_index"`
	Tables       map[string]string `json:"tables"`
	Messages     int64             `json:"messages"`
	Octets       int64             `json:"octets"`
	// Repaired counts the damaged message bodies that were fetched from another node.
	Repaired int64        `json:"repaired"`
	Problems []string     `json:"problems"`
	Nodes    []Comparison `json:"nodes,omitempty"`   // with --compare
	Changes  []string     `json:"changes,omitempty"` // with --changes
}

// NewVerification summarizes found, and counts differences between nodes as problems.
func NewVerification(found Verified) Verification {
	v := Verification{
		OK:           len(found.Problems) == 0,
		Checksum:     found.Checksum.Sum,
		AppliedIndex: found.Checksum.Index,
		Tables:       found.Checksum.Tables,
		Messages:     found.Messages,
		Octets:       found.Octets,
		Repaired:     found.Repaired,
		Problems:     found.Problems,
		Nodes:        found.Nodes,
	}
	for _, n := range v.Nodes {
		if len(n.Differs) > 0 {
			v.OK, v.Problems = false, append(v.Problems,
				fmt.Sprintf("the state of node %s differs in %s", n.Node,
					strings.Join(n.Differs, ", ")))
		}
	}
	return v
}

// Verified is the result of the verify operation.
type Verified struct {
	storage.Verification
	Nodes []Comparison `json:"nodes"` // empty in a single-node cluster
}

// VerificationRequest is the input of the verify operation.
type VerificationRequest struct {
	Compare bool `json:"compare"` // compare with the other nodes; this writes a log entry
}

// verify checks this node's state and, if requested, compares it with the others'. progress, if not
// nil, receives the number of messages read.
func (c *Checker) verify(
	ctx context.Context, in VerificationRequest, progress func(done, total int64),
) (Verified, error) {
	// Flush first, so that an idle node's state does not change after the check.
	c.journal.Flush(ctx)
	found, err := c.Store.Verify(ctx, progress)
	if err != nil || !in.Compare {
		return Verified{Verification: found}, err
	}
	index, nodes, err := c.compare(ctx)
	c.resolveDivergence(ctx, index, nodes)
	return Verified{found, nodes}, err
}

// jobVerify is the kind of job that verifies this node.
const jobVerify = "verify"

// beginVerification starts a verification as a background job, because it reads every message body.
func (c *Checker) beginVerification(
	_ context.Context, in VerificationRequest,
) (control.Nothing, error) {
	return control.Nothing{}, c.jobs.Begin(jobVerify, "", c.Now,
		func(ctx context.Context, reach func(done, of int64)) (any, error) {
			found, err := c.verify(ctx, in, reach)
			return NewVerification(found), err
		})
}

// Operations are the operations that verify the state.
func (c *Checker) Operations() map[string]control.Operation {
	return map[string]control.Operation{
		"verify": control.Op(func(
			ctx context.Context, in VerificationRequest,
		) (Verified, error) {
			return c.verify(ctx, in, nil)
		}),
		"verify.begin": control.Op(c.beginVerification),
	}
}

// Feature declares the upkeep, verification and repair of the state.
func (c *Checker) Feature() feature.Part {
	return feature.Part{
		Name:       "integrity",
		Operations: c.Operations(),
		Reads:      []string{"verify"},
		Changes:    []string{"verify.begin"},
		Repairs:    []string{"verify.begin"},
		Peers:      c.PeerHandlers(),
		Jobs: func() []work.Job {
			return append(c.backgroundJobs(),
				work.Job{Name: "repair databases", Effect: work.Internal, EveryNode: true, Run: work.Func(c.RepairDatabases)})
		},
		Findings: c.checks(),
		None:     feature.Pages,
	}
}
