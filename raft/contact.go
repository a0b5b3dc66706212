package raft

import (
	"errors"
	"time"
)

// contactTimeout is how recently a member must have answered to count as in contact. The leader
// polls four times a second.
const contactTimeout = time.Second

// InContact reports whether the member has answered within the last second.
func (m Member) InContact() bool { return m.LastContact >= 0 && m.LastContact <= contactTimeout }

// expireReadiness marks members that are out of contact as not ready.
func expireReadiness(members []Member) []Member {
	for i, m := range members {
		members[i].Ready = m.Ready && m.InContact()
	}
	return members
}

// hintRemoved tells the operator what to do with a removed node.
const hintRemoved = "stop it and delete its data folder; to use the machine as a node again, join it to the cluster"

// checkRemoved polls the other members while no leader is known. A node that was removed while it
// was down learns of that from their refusal.
func (ms *membership) checkRemoved() {
	if leader, _ := ms.node.leader.current(); leader != "" || ms.removed.Load() {
		return
	}
	ms.poll(ms.node.stop)
}

// noteRemoval records that this node was removed, if an RPC error says so.
func (ms *membership) noteRemoval(err error) {
	if leader, _ := ms.node.leader.current(); leader == "" && errors.Is(err, ErrRemoved) && ms.removed.CompareAndSwap(false, true) {
		ms.node.cfg.Logger.Error(ErrRemoved.Error()+": "+hintRemoved, "node", ms.node.cfg.NodeID)
	}
}
