package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"trivet/internal/base/work"
	"trivet/node/clock"
	"trivet/node/replica"
	"trivet/raft"
	"trivet/storage/engine"
)

// levelBackoff paces the wait for the raise, which takes milliseconds unless a member is missing.
var levelBackoff = work.Backoff{First: 5 * time.Millisecond, Max: membershipUnsettled}

// AwaitMinLevel returns true once the state may be served, and false if ctx ends first. If this node
// leads meanwhile, it raises the level.
func (m *Membership) AwaitMinLevel(ctx context.Context) bool {
	for tries := 1; m.belowMinLevel(ctx); tries++ {
		if err := m.advance(ctx); err != nil {
			m.Log.Debug("the feature level is not raised yet", "error", err)
		}
		if !clock.Sleep(ctx, levelBackoff.After(tries)) {
			return false
		}
	}
	return true
}

// belowMinLevel reports whether the state must not be served yet. It reads the level first, because a
// leap is postponed before the raise.
func (m *Membership) belowMinLevel(ctx context.Context) bool {
	if m.Store.Level() < engine.MinLevel {
		return true
	}

	postponed, _ := m.postponedLeap(context.WithoutCancel(ctx)) // an unreadable state is not served anyway
	return postponed != nil
}

// advance raises the level if this node leads, and then makes a postponed leap.
func (m *Membership) advance(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, membershipTimeout)
	defer cancel()

	if err := m.Raft.Ready(); err != nil {
		return err
	}
	if err := m.RaiseLevel(ctx); m.Store.Level() < engine.MinLevel {
		return err
	}
	return m.makePostponedLeap(ctx)
}

// MinLevelProblem says why the state must not be served yet, and what to do. It returns nil if the state may be,
// or has yet to be fetched.
func (m *Membership) MinLevelProblem(ctx context.Context) error {
	if !m.belowMinLevel(ctx) || m.LacksState() && m.Raft.Ready() != nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, replica.StatusTimeout)
	defer cancel()

	members, _ := m.Raft.Members(ctx) // it fails only once the node stops, which Ready says too
	return minLevelProblem(members, m.ID(), m.Store.Level(), m.Raft.Ready())
}

// minLevelProblem is [Membership.MinLevelProblem] for a state of some level. unready is the error of the log, if any.
func minLevelProblem(members []raft.Member, self string, level int, unready error) error {
	leaderless := errors.Is(unready, raft.ErrNoQuorum) && len(members) > 1

	var causes []string
	for _, member := range members {
		silent := fmt.Sprintf("%s at %s does not answer: start it with this release", member.ID, member.Address)
		switch has := announced(member, self); {
		case has == 0 && leaderless: // a removal needs a leader
			causes = append(causes, silent)
		case has == 0:
			causes = append(causes, silent+" or, if it is lost, run 'trivet cluster remove "+member.ID+"'")
		case has < engine.MinLevel:
			causes = append(causes, describeRelease(member)+": stop it, and start it with this release")
		case member.Full:
			causes = append(causes, "the disk of "+member.ID+" is full: free some space there, at least a quarter of its disk-reserve")
		}
	}

	if unready != nil {
		causes = append(causes, unready.Error())
	}
	if leaderless {
		causes = append(causes, "if most nodes are lost for good, see 'trivet cluster recover --help'")
	}
	if len(causes) == 0 {
		causes = []string{"the leader is about to finish the upgrade; if this lasts, read its log"}
	}

	return fmt.Errorf("this node waits for the upgrade from feature level %d to %d, and serves nothing; %s",
		level, engine.MinLevel, strings.Join(causes, "; "))
}
