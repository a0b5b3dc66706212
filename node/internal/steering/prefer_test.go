package steering

import (
	"strings"
	"testing"
	"time"

	"trivet/raft"
)

func TestObstacle(t *testing.T) {
	others := []raft.Member{{ID: "leader", Ready: true, Level: 16}, {ID: "dead"}}
	for want, change := range map[string]func(*raft.Member){
		"":             func(m *raft.Member) { m.Unreachable = "dead" },
		"not a member": func(m *raft.Member) { *m = raft.Member{} },
		"not ready":    func(m *raft.Member) { m.Ready = false },
		"catching":     func(m *raft.Member) { m.Role = raft.RoleLearner },
		"catching up":  func(m *raft.Member) { m.LagTime = time.Minute },
		"full":         func(m *raft.Member) { m.Full = true },
		"nearly full":  func(m *raft.Member) { m.FreeBytes = 199 },
		"connect":      func(m *raft.Member) { m.Unreachable = "dead leader" },
		"earlier":      func(m *raft.Member) { m.Level++ },
	} {
		m := raft.Member{ID: "preferred", Role: raft.RoleVoter, Ready: true, Level: 16, FreeBytes: 200}
		change(&m)

		if got := obstacle(m, others, nil, 100); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("the obstacle of %+v is %q, want %q", m, got, want)
		}
	}
}
