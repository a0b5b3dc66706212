package doctor

import (
	"testing"

	"trivet/node/health"
)

func TestMilderFindingHidesNoFailureOfAnotherNode(t *testing.T) {
	theirs := []health.Finding{{ID: "databases", Status: health.Fail}}

	for own, want := range map[health.Status]int{health.OK: 2, health.Warn: 2, health.Fail: 1} {
		got := appendUnseen([]health.Finding{{ID: "databases", Status: own}}, theirs)
		if len(got) != want {
			t.Errorf("with %v here: findings = %+v, want %d", own, got, want)
		}
	}
}
