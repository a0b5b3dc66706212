package doctor

import (
	"testing"

	"trivet/node/health"
)

func TestRecheckKeepsOnlineFindingsInOverview(t *testing.T) {
	for online, want := range map[bool]int{false: 1, true: 2} {
		var n Node
		found := []health.Finding{{Topic: health.Network}, {Topic: health.Site}, {Topic: health.DMARC}}
		n.lastSlow.Store(&slowResult{found: found, online: online})

		n.updateSlow(found[1:], nil)
		if got := n.recentSlow(); len(got) != want || got[want-1].Topic != found[want-1].Topic {
			t.Errorf("online %t: findings = %v, want %v", online, got, found[:want])
		}
	}
}
