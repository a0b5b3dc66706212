package privacy

import (
	"testing"
	"time"

	"trivet/raft"
	"trivet/storage"
)

func TestNextToScrub(t *testing.T) {
	for _, c := range []struct {
		done   []string
		second raft.Member
		want   string
	}{
		{nil, raft.Member{Ready: true}, "a"},
		{[]string{"a"}, raft.Member{Ready: true}, "b"},
		{[]string{"a", "b"}, raft.Member{Ready: true}, "a"},
		{nil, raft.Member{}, ""},
		{nil, raft.Member{Ready: true, Full: true}, ""},
		{nil, raft.Member{Ready: true, LastContact: time.Minute}, ""},
	} {
		c.second.ID = "b"
		members := []raft.Member{{ID: "a", Ready: true}, c.second}
		if got := nextToScrub([]storage.Erasure{{Nodes: c.done}}, members); got != c.want {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
