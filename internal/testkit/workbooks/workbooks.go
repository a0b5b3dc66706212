// Package workbooks makes Excel workbooks for tests.
package workbooks

import (
	"errors"
	"fmt"
	"testing"

	"github.com/xuri/excelize/v2"
)

// Sheet holds the rows of a worksheet.
type Sheet [][]any

// Formatted is a value with a number format.
type Formatted struct {
	Value any
	Code  string
}

// Merged is a value whose cell is merged with others, up to a cell such as A4.
type Merged struct {
	Value any
	To    string
}

// Hidden is a value whose row is hidden.
type Hidden struct{ Value any }

func set(file *excelize.File, sheet string, column, row int, value any) error {
	cell, err := excelize.CoordinatesToCellName(column, row)

	switch v := value.(type) {
	case Formatted:
		style, err := file.NewStyle(&excelize.Style{CustomNumFmt: &v.Code})
		return errors.Join(err, file.SetCellValue(sheet, cell, v.Value), file.SetCellStyle(sheet, cell, cell, style))
	case Merged:
		return errors.Join(file.SetCellValue(sheet, cell, v.Value), file.MergeCell(sheet, cell, v.To))
	case Hidden:
		return errors.Join(file.SetCellValue(sheet, cell, v.Value), file.SetRowVisible(sheet, row, false))
	case nil:
		return err
	}
	return file.SetCellValue(sheet, cell, value)
}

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
			for i, value := range row {
				if err := set(file, name, i+1, n+1, value); err != nil {
					t.Fatal(err)
				}
			}
		}
	}

	packed, err := file.WriteToBuffer()
	if err != nil {
		t.Fatal(err)
	}
	return packed.String()
}
