package upgrade

import (
	"testing"

	"trivet/node/cluster"
	"trivet/node/control"
)

func TestOrder(t *testing.T) {
	s := cluster.Status{Nodes: []cluster.NodeStatus{
		{ID: "c", Role: "leader", Version: "1", Level: 6},
		{ID: "done", Role: "voter", Version: "2", Level: 6},
		{ID: "b", Role: "voter", Version: "2", Level: 5},
		{ID: "a", Role: "learner", Version: "1", Level: 5},
	}}
	order := ""
	for _, n := range pending(s, control.Release{Version: "2", Level: 6}) {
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

func TestOnlyClustersBeforeLastReleaseMustStop(t *testing.T) {
	for _, test := range []struct {
		name   string
		levels []int
		want   bool
	}{
		{"a cluster of 0.6.0", []int{19, 19, 19}, true},
		{"one node of 0.6.0 among later ones", []int{20, 19, 20}, true},
		{"a single node of 0.6.0", []int{19}, false},
		{"a cluster of 0.7.0 with a silent node", []int{20, 20, 0}, false},
	} {
		var s cluster.Status
		for _, level := range test.levels {
			s.Nodes = append(s.Nodes, cluster.NodeStatus{Level: level})
		}
		if got := needsAllStopped(s); got != test.want {
			t.Errorf("%s: all nodes must stop: %t, want %t", test.name, got, test.want)
		}
	}
}
