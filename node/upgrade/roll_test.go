package upgrade

import (
	"testing"

	"trivet/node/cluster"
)

func TestOrder(t *testing.T) {
	s := cluster.Status{Nodes: []cluster.NodeStatus{
		{ID: "c", Role: "leader", Version: "1", Level: 6},
		{ID: "done", Role: "voter", Version: "2", Level: 6},
		{ID: "b", Role: "voter", Version: "2", Level: 5},
		{ID: "a", Role: "learner", Version: "1", Level: 5},
	}}
	order := ""
	for _, n := range pending(s, Release{"2", 6}) {
		order += n.ID
	}
	if order != "abc" {
		t.Errorf("the order is %q", order)
	}
}

func TestABrokenLinkStopsAnUpgrade(t *testing.T) {
	s := cluster.Status{Ready: true, Nodes: []cluster.NodeStatus{{Role: "leader", Ready: true, Version: "1"}}}
	if err := checkStatus(s); err != nil {
		t.Fatal(err)
	}
	s.Quorum.BrokenLinks = []cluster.Link{{From: "b", To: "c"}}
	if checkStatus(s) == nil {
		t.Error("the leader may restart although the others cannot elect another")
	}
}
