package sqlfile

import (
	"fmt"
	"strconv"
	"strings"

	"trivet/pgsql/syntax"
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
	if effectBytes == 0 {
		return nil
	}
	least, err := in.leastBytes()
	if err == nil && least > effectBytes {
		return tooMuch("the rows have %d MiB or more; a transaction may change %d MiB",
			least>>20, effectBytes>>20)
	}
	return err
}

// SQL expressions for the minimum size of a value.
const (
	numberBytes = "iif(%[1]s + 0 <> round(%[1]s), 8, (2 * length(CAST(%[1]s AS INTEGER))) / 5)"
	valueBytes  = "iif(typeof(%[1]s) IN ('text', 'blob'), octet_length(%[1]s), " + numberBytes + ")"
)

// leastBytes returns a lower bound of the rows' size in a database, without indexes.
func (in *Import) leastBytes() (total int64, err error) {
	const perRow = 4
	for _, t := range in.schema.tables {
		var sums []string
		for _, name := range t.columns {
			size, q := valueBytes, syntax.QuoteName(name)
			if in.append && // numbers of CSV are still texts here
				(strings.Contains(t.create, q+" INTEGER") ||
					strings.Contains(t.create, q+" REAL")) {
				size = numberBytes
			}
			sums = append(sums, fmt.Sprintf("sum("+size+")", q))
		}
		total += t.rows * int64(perRow+len(sums))
		query := "SELECT " + strings.Join(sums, ", ") + " FROM " + syntax.QuoteName(t.name)
		err := localAsker(in.source)(query, func(row []string) {
			for _, sum := range row {
				n, _ := strconv.ParseInt(sum, 10, 64) // NULL is 0
				total += n
			}
		})
		if err != nil {
			return 0, err
		}
	}
	return total, nil
}
