package manage

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/testkit/workbooks"
)

func TestAccountsWhoseCellsShowOtherValuesAreRefused(t *testing.T) {
	file := workbooks.New(t, workbooks.Sheet{
		{"email", "password", "disabled", "quota"},
		{"a@x", workbooks.Formatted{Value: 12345678, Code: `0000\-0000`}, workbooks.Merged{Value: "yes", To: "C3"}},
		{"b@x", nil, nil, workbooks.Formatted{Value: 5, Code: `0" GB"`}},
	})

	for asShown, want := range map[bool]string{false: "12345678 false 5000000000 2", true: "1234-5678 true 5000000000 0"} {
		all, err := ImportRequest{CSV: []byte(file), AsShown: asShown}.Accounts()
		if err != nil {
			t.Fatal(err)
		}

		var refusals []error
		for _, w := range all {
			if w.refuseDoubts(); w.problem != nil {
				refusals = append(refusals, w.problem)
			}
		}
		if got := fmt.Sprintf("%s %t %d %d", all[0].Password, all[1].Disabled != nil, *all[1].QuotaBytes, len(refusals)); got != want {
			t.Errorf("as shown: %t: got %s, want %s; refusals: %q", asShown, got, want, refusals)
		}
		if strings.Contains(fmt.Sprint(refusals), "1234") {
			t.Errorf("got %q, want no password in a refusal", refusals)
		}
	}
}
