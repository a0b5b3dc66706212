package cluster

import (
	"testing"

	"trivet/raft"
	"trivet/storage"
)

func TestCommonLevel(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name  string
		other raft.Member
		want  int
	}{
		{"this release", raft.Member{Level: storage.Level}, storage.Level},
		{"a newer release", raft.Member{Level: storage.Level + 1}, storage.Level},
		{"an older release", raft.Member{Level: storage.Level - 1}, storage.Level - 1},
		{"an older replica", raft.Member{Level: storage.Level - 1, Replica: true}, storage.Level - 1},
		{"an absent node", raft.Member{Level: storage.Level, LastContact: 2 * levelFresh}, 0},
		{"a node that never answered", raft.Member{LastContact: -1}, 0},
	} {
		members := []raft.Member{{ID: "self"}, test.other, {ID: "upgraded", Level: storage.Level}}
		if got := commonLevel(members, "self"); got != test.want {
			t.Errorf("level beside %s = %d, want %d", test.name, got, test.want)
		}
	}
}
