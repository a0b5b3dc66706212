package d1

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

const (
	// MaxLength is D1's size limit in bytes of a text of SQL.
	MaxLength     = 100_000
	maxParameters = 100
)

// Bind returns the statements of a script, with values for the last one. It changes the integers
// among the values to REAL, as which D1 binds every number.
func Bind(script []string, values []any) ([]storage.SQLStatement, error) {
	for i, value := range values {
		if n, isInteger := value.(int64); isInteger {
			values[i] = float64(n)
		}
	}
	all := make([]storage.SQLStatement, len(script))
	for i, text := range script {
		sql, count, err := numberParameters(text)
		all[i].SQL = sql
		if i == len(script)-1 {
			all[i].Args = values
		}
		if err != nil || count != len(all[i].Args) {
			return nil, cmp.Or(err, errBindings)
		}
	}
	return all, nil
}

// numberParameters counts the parameters of a statement, and replaces names by the positions that
// SQLite gives them.
func numberParameters(sql string) (_ string, count int, _ error) {
	var numbered strings.Builder
	copied := 0
	positions := map[string]int{}
	for t := range syntax.ScanIn(pgsql.SQLite, sql) {
		at, name := t.Pos, t.Text
		switch {
		case t.Kind != syntax.Parameter:
		case name == "?":
			count++
		case name[0] == '?':
			n, _ := strconv.Atoi(name[1:]) // too large a number yields the largest
			count = max(count, n)
		default:
			if positions[name] == 0 {
				count++
				positions[name] = count
			}
			numbered.WriteString(sql[copied:at] + "?" + strconv.Itoa(positions[name]))
			copied = at + len(name)
		}
		if count > maxParameters {
			return "", 0, fmt.Errorf("too many SQL variables at offset %d: SQLITE_ERROR", at)
		}
	}
	return numbered.String() + sql[copied:], count, nil
}
