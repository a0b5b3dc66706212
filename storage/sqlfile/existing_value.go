package sqlfile

import (
	"hash/maphash"
	"strconv"
	"strings"

	"trivet/internal/base/tz"
	"trivet/pgsql/types"
	"trivet/storage"
)

// storedColumn tells what a column makes of a file's values.
type storedColumn struct {
	name     string
	converts types.Type // unknown if the value is stored as SQLite's affinity has it
	isText   bool       // 1.0 and 1 are different values
	isReal   bool       // integers are rounded to 53 bits

	collation string // in the key, if it is part of that
}

func (c storedColumn) ignoresCase() bool {
	return strings.EqualFold(c.collation, "NOCASE") || c.converts.Is(types.CIText)
}

// storedColumns describes the columns to fill, or returns nil if the table or one of them does not exist.
func (in *Import) storedColumns() ([]storedColumn, error) {
	zone, err := tz.Load(in.zone())
	if err != nil {
		return nil, err
	}

	columns, found := make([]storedColumn, len(in.target.columns)), 0
	err = in.peer.ask(in.ctx, "SELECT name, type FROM pragma_table_info("+quoteText(in.target.name)+")", func(row []string) {
		i := indexOfName(in.target.columns, row[0])
		if i < 0 {
			return
		}

		c := storedColumn{name: row[0], converts: types.Named(in.target.moments[row[0]])}
		upper := strings.ToUpper(row[1])
		c.isText = strings.Contains(upper, "TEXT") || strings.Contains(upper, "CHAR") || strings.Contains(upper, "CLOB")
		if in.translates() {
			c.converts = types.NamedExactly(row[1])
			c.isText = c.isText && !c.converts.IsNumber()
		} else {
			c.isReal = strings.Contains(upper, "REAL") || strings.Contains(upper, "FLOA") || strings.Contains(upper, "DOUB")
		}
		c.converts = c.converts.In(zone)
		columns[i] = c
		found++
	})
	if found < len(columns) {
		return nil, err
	}
	return columns, err
}

// stored returns a value of the file as the column would store it, or unchanged if it would be refused.
func (c storedColumn) stored(v storage.SQLValue) storage.SQLValue {
	if c.isReal {
		if n, err := strconv.ParseInt(types.String(v), 10, 64); err == nil {
			return float64(n)
		}
	}
	if _, isBytes := v.([]byte); isBytes || v == nil || !c.converts.Known() {
		return v
	}

	converted, err := c.converts.Parse(types.String(v))
	if err == nil {
		converted, err = c.converts.Fit(converted)
	}
	if err != nil {
		return v
	}
	return converted
}

// spelling returns a stored value as a text that is the same for equal numbers.
func (c storedColumn) spelling(v storage.SQLValue) string {
	text := types.String(v)
	if c.isText || text == "" || strings.Trim(text, "0123456789.eE+-") != "" {
		return text
	}
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return strconv.FormatInt(n, 10)
	}

	if c.converts.Is(types.Numeric) && strings.Contains(text, ".") {
		return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && !c.converts.Is(types.Numeric) {
		return strconv.FormatFloat(f, 'f', -1, 64)
	}
	return text
}

var rowSeed = maphash.MakeSeed()

// hash returns the hash of some columns of a row in its stored form.
func (c *comparison) hash(row []storage.SQLValue, columns []int) uint64 {
	var h maphash.Hash
	h.SetSeed(rowSeed)
	for _, i := range columns {
		text, size := c.columns[i].spelling(row[i]), -1
		if row[i] != nil {
			size = len(text)
		}
		maphash.WriteComparable(&h, size)
		h.WriteString(text)
	}
	return h.Sum64()
}
