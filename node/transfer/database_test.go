package transfer

import (
	"strings"
	"testing"

	"trivet/internal/storage/importtrial"
)

func TestStoppedResumptionDoesNotDenyItsParts(t *testing.T) {
	question := &importtrial.ExistingError{Table: "t", Rows: 1, Lines: []int{2}}
	for _, unfinished := range []bool{false, true} {
		if got := explainImport(question, unfinished).Error(); strings.Contains(got, "nothing was imported") == unfinished {
			t.Errorf("unfinished %t: %s", unfinished, got)
		}
	}
}
