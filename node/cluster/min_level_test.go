package cluster

import (
	"strings"
	"testing"

	"trivet/raft"
	"trivet/storage"
)

func TestMinLevelProblemNamesTheNextStep(t *testing.T) {
	t.Parallel()
	noLeader := &raft.Error{Op: "ready", Kind: raft.ErrNoQuorum}

	for _, test := range []struct {
		name    string
		other   raft.Member
		unready error
		want    string
	}{
		{"a dead member", raft.Member{LastContact: -1}, nil, "n2 at b:7000 does not answer: start it with this release or, if it is lost, run 'trivet cluster remove n2'"},
		{"an old member", raft.Member{Version: "0.6.0", Level: 19}, nil, "n2 at b:7000 runs 0.6.0 of level 19: stop it"},
		{"a full disk", raft.Member{Level: storage.Level, Full: true}, nil, "the disk of n2 is full"},
		{"no majority", raft.Member{LastContact: -1}, noLeader, "start it with this release; "},
		{"no majority", raft.Member{LastContact: -1}, noLeader, "trivet cluster recover"},
		{"no known cause", raft.Member{Level: storage.Level}, nil, "read its log"},
	} {
		test.other.ID, test.other.Address = "n2", "b:7000"
		got := minLevelProblem([]raft.Member{{ID: "n1"}, test.other}, "n1", 19, test.unready).Error()
		if !strings.Contains(got, test.want) || strings.Contains(got, "n1") {
			t.Errorf("%s: got %q, want %q and nothing about n1", test.name, got, test.want)
		}
	}
}
