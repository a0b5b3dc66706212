package d1

import (
	"cmp"
	"fmt"
	"iter"
	"strconv"
	"strings"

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
	for at, name := range parameters(sql) {
		switch {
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

// parameters yields the parameters of a statement with their offsets.
func parameters(sql string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for at := 0; at < len(sql); {
			token := sql[at : at+tokenLength(sql[at:])]
			named := len(token) > 1 && strings.IndexByte(":@$", token[0]) >= 0
			if (named || token[0] == '?') && !yield(at, token) {
				return
			}
			at += len(token)
		}
	}
}

// tokenLength returns the length of the quotation, comment, word or other byte that begins a text.
func tokenLength(sql string) int {
	switch first := rune(sql[0]); {
	case first == '\'' || first == '"' || first == '`':
		return lengthThrough(sql, 1, sql[:1])
	case first == '[':
		return lengthThrough(sql, 1, "]")
	case strings.HasPrefix(sql, "--"):
		return lengthThrough(sql, 2, "\n")
	case strings.HasPrefix(sql, "/*"):
		return lengthThrough(sql, 2, "*/")
	case first == '?':
		return len(sql) - len(strings.TrimLeft(sql[1:], "0123456789"))
	case first == ':' || first == '@' || inWord(first):
		return len(sql) - len(strings.TrimLeftFunc(sql[1:], inWord))
	}
	return 1
}

func lengthThrough(sql string, from int, end string) int {
	_, rest, _ := strings.Cut(sql[from:], end)
	return len(sql) - len(rest)
}

func inWord(r rune) bool {
	return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || r == '_' || r == '$' || r > 0x7f
}
