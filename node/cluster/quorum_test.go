package cluster

import (
	"slices"
	"testing"
	"time"

	"trivet/raft"
)

func TestQuorum(t *testing.T) {
	well := func(id string) raft.Member {
		return raft.Member{
			ID:    id,
			Role:  raft.RoleVoter,
			Ready: true,
		}
	}
	dead := func(id string) raft.Member {
		return raft.Member{ID: id, Role: raft.RoleVoter, LastContact: time.Minute}
	}
	late := raft.Member{ID: "late", Role: raft.RoleVoter, Ready: true, LagTime: time.Minute}
	replica := raft.Member{ID: "replica", Role: raft.RoleLearner, Ready: true}
	tests := []struct {
		name      string
		members   []raft.Member
		tolerance int
		missing   []string
		needed    []string // who must be back before the first may be removed
	}{
		{"one", []raft.Member{well("a")}, 0, nil, nil},
		{"three", []raft.Member{well("a"), well("b"), well("c")}, 1, nil, nil},
		{"one of three is dead", []raft.Member{well("a"), well("b"), dead("c")}, 0, []string{"c"},
			[]string{"c"}},
		{"the dead one goes", []raft.Member{dead("c"), well("a"), well("b")}, 0,
			[]string{"c"}, nil},
		{"one of three is behind", []raft.Member{well("a"), late, well("c")}, 0,
			[]string{"late"}, nil},
		{"a replica has no vote", []raft.Member{well("a"), well("b"), replica}, 0, nil, nil},
		{"one of five is dead", []raft.Member{well("a"), well("b"), well("c"), well("d"),
			dead("e")}, 1, []string{"e"}, nil},
	}
	for _, test := range tests {
		q := QuorumOf(test.members)
		if q.FailureTolerance != test.tolerance || !slices.Equal(q.Missing, test.missing) {
			t.Errorf("%s: %+v", test.name, q)
		}
		if got := withoutMajority(test.members, test.members[0].ID); !slices.Equal(got,
			test.needed) {
			t.Errorf("%s: without the first %v are needed", test.name, got)
		}
	}
}

func TestBrokenLinksLowerTheTolerance(t *testing.T) {
	for _, test := range []struct {
		unreachable []string // from a, b, c…
		tolerance   int
	}{
		{[]string{"", "c", ""}, 0},
		{[]string{"", "removed", ""}, 1},
		{[]string{"b", "a", "", "", ""}, 1},
		{[]string{"e", "e", "e", "e", "a b c d"}, 1},
		{[]string{"b", "", "d", "", ""}, 0},
	} {
		var members []raft.Member
		for i, ids := range test.unreachable {
			members = append(members, raft.Member{ID: "abcde"[i : i+1], Role: raft.RoleVoter, Ready: true, Unreachable: ids})
		}
		if q := QuorumOf(members); q.FailureTolerance != test.tolerance {
			t.Errorf("%q: %+v", test.unreachable, q)
		}
	}
}
