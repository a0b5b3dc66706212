// Package workbooks makes Excel workbooks for tests.
package workbooks

import (
	"fmt"
	"testing"

	"github.com/xuri/excelize/v2"
)

// Sheet holds the rows of a worksheet.
type Sheet [][]any

// New returns a workbook whose sheets are called Sheet1, Sheet2 and so on.
func New(t testing.TB, sheets ...Sheet) string {
	t.Helper()
	file := excelize.NewFile()
	defer file.Close()

	for i, rows := range sheets {
		name := fmt.Sprint("Sheet", i+1)
		if _, err := file.NewSheet(name); err != nil {
			t.Fatal(err)
		}

		for n, row := range rows {
			if err := file.SetSheetRow(name, fmt.Sprint("A", n+1), &row); err != nil {
				t.Fatal(err)
			}
		}
	}

	packed, err := file.WriteToBuffer()
	if err != nil {
		t.Fatal(err)
	}
	return packed.String()
}
