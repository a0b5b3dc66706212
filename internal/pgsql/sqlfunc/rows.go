package sqlfunc

import (
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// rowList holds rows as a JSON array of arrays, from which json_each restores them exactly.
type rowList struct {
	text  []byte       // each row with a comma before it
	blobs map[int]bool // the columns with BLOBs, which are written in hex
}

// add appends a row, and returns its size in bytes.
func (l *rowList) add(row []any) int {
	size := len(l.text)
	l.text = append(l.text, ",["...)
	for i, v := range row {
		if i > 0 {
			l.text = append(l.text, ',')
		}
		if _, blob := v.([]byte); blob && l.blobs == nil {
			l.blobs = map[int]bool{i: true}
		} else if blob {
			l.blobs[i] = true
		}
		l.text = appendCell(l.text, v)
	}
	l.text = append(l.text, ']')
	return len(l.text) - size
}

func appendCell(to []byte, v any) []byte {
	switch v := v.(type) {
	case int64:
		return strconv.AppendInt(to, v, 10)
	case float64:
		if math.IsInf(v, 0) {
			return fmt.Appendf(to, "%.0fe999", math.Copysign(9, v))
		}
		return strconv.AppendFloat(to, v, 'e', -1, 64)
	case []byte:
		return append(hex.AppendEncode(append(to, '"'), v), '"')
	case string:
		to = append(to, '"')
		for _, c := range []byte(v) {
			switch {
			case c < ' ':
				to = fmt.Appendf(to, `\u%04x`, c)
			case c == '"' || c == '\\':
				to = append(to, '\\', c)
			default:
				to = append(to, c)
			}
		}
		return append(to, '"')
	}
	return append(to, "null"...)
}

func (l *rowList) String() string { return "[" + string(l.text[min(1, len(l.text)):]) + "]" }

// cells returns the SELECT list for the rows.
func (l *rowList) cells(count int) string {
	list := make([]string, count)
	for i := range list {
		list[i] = Cell(i, l.blobs[i])
	}
	return strings.Join(list, ", ")
}

// Cell returns the SQL for column i of the rows that the function steps returns to json_each.
func Cell(i int, blob bool) string {
	if blob {
		return fmt.Sprintf("unhex(value ->> %d)", i)
	}
	return fmt.Sprintf("value ->> %d", i)
}
