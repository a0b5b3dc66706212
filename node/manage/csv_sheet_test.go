package manage

import (
	"fmt"
	"strings"
	"testing"

	"trivet/internal/testkit/workbooks"
)

func TestScriptsKeepTheStoredValuesOfAccounts(t *testing.T) {
	file := workbooks.New(t, workbooks.Sheet{
		{"email", "password", "disabled", "quota"},
		{"a@x", workbooks.Formatted{Value: 12345678, Code: `0000\-0000`}, workbooks.Merged{Value: "yes", To: "C3"}},
		{"b@x", nil, nil, workbooks.Formatted{Value: 5, Code: `0" GB"`}},
	})

	for fromPage, want := range map[bool]string{false: "12345678 false 5000000000 2", true: "1234-5678 true 5000000000 0"} {
		in := strictImport{ImportRequest: ImportRequest{CSV: []byte(file)}, Strict: fromPage}
		all, err := in.Accounts()
		if err != nil {
			t.Fatal(err)
		}
		if err := in.compareWithSheet(all, header{line: 1, fields: strings.Fields("address password disabled quota")}); err != nil {
			t.Fatal(err)
		}

		warnings := warningsOf(all)
		if got := fmt.Sprintf("%s %t %d %d", all[0].Password, all[1].Disabled != nil, *all[1].QuotaBytes, len(warnings)); got != want {
			t.Errorf("from a page: %t: got %s, want %s; warnings: %q", fromPage, got, want, warnings)
		}
		if strings.Contains(fmt.Sprint(warnings), "1234") {
			t.Errorf("got %q, want no password in a warning", warnings)
		}
	}
}
