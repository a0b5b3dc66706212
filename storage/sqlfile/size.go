package sqlfile

import (
	"fmt"
	"math"
	"os"
	"strconv"

	"trivet/storage"
)

// CheckSize refuses, before anything is sent, an import that cannot fit in one transaction of
// effectBytes. If that is 0, only the number of rows is checked.
func (in *Import) CheckSize(effectBytes int64) error {
	tooMuch := func(format string, args ...any) error {
		return &storage.SQLError{State: "54000", Message: fmt.Sprintf(format, args...)}
	}
	if rows, most := in.schema.rows(), storage.DefaultSQLLimits().RowsChanged; rows > most {
		return tooMuch("the file has %d rows; a transaction may change %d", rows, most)
	}
	if effectBytes == 0 || in.file.isTextBelow(effectBytes/2) {
		return nil
	}
	least, err := in.leastBytes()
	if err == nil && least > effectBytes {
		return tooMuch("the rows have %d MiB or more; a transaction may change %d MiB",
			least>>20, effectBytes>>20)
	}
	return err
}

// isTextBelow reports whether the file is CSV or JSON of less than some bytes. Adding up its values would cost more
// than it can save.
func (f File) isTextBelow(bytes int64) bool {
	info, err := os.Stat(f.Path)
	return err == nil && info.Size() < bytes && f.oneTable() && f.Layout.Sheet == ""
}

// leastBytes returns a lower bound of the rows' size in a database, without indexes.
func (in *Import) leastBytes() (total int64, err error) {
	const perRow = 4
	for _, t := range in.schema.tables {
		if !t.hasRows() {
			continue
		}

		t.keyed = true // a rowid is part of perRow
		err := in.eachRow(t, func(values []storage.SQLValue, _ int) error {
			total += int64(perRow + len(values))
			for i, v := range values {
				if text, isText := v.(string); isText && in.append && in.file.Layout.Columns[i].Type != "TEXT" {
					v, _ = strconv.ParseFloat(text, 64) // any other value counts as 0
				}
				total += int64(leastBytesOf(v))
			}
			return nil
		})
		if err != nil {
			return 0, err
		}
	}
	return total, nil
}

func leastBytesOf(v storage.SQLValue) int {
	switch v := v.(type) {
	case string:
		return len(v)
	case []byte:
		return len(v)
	case int64:
		return 2 * len(strconv.FormatInt(v, 10)) / 5
	case float64:
		if v == math.Trunc(v) {
			return leastBytesOf(int64(v))
		}
		return 8
	}
	return 0
}
