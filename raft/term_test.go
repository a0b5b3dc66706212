package raft

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
)

func TestProposalEndsWithItsTerm(t *testing.T) {
	need.FullRun(t)
	c := patientThree(t)
	first := c.leader()
	term, _ := first.Term()
	if _, err := first.ProposeInTerm(testContext(t), term, []byte("in time")); err != nil {
		t.Fatal(err)
	}

	for _, next := range []*testNode{c.followers()[0], first} {
		await.Success(t, "the transfer", func() error { return next.Transfer(testContext(t), next.cfg.NodeID) })
		await.Success(t, "the refusal", func() error {
			_, err := first.ProposeInTerm(testContext(t), term, []byte("late"))
			if !errors.Is(err, ErrTermEnded) {
				return fmt.Errorf("got %v, want ErrTermEnded", err)
			}
			return nil
		})
	}

	if got, want := c.waitConverged(), []string{"in time"}; !slices.Equal(got, want) {
		t.Errorf("applied %q, want %q", got, want)
	}
}
