package sqlfile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// lookupValues limits the parameters of a query that looks for rows.
const lookupValues = 10_000

// otherColumns returns the positions of the columns that are not part of the key.
func (c *comparison) otherColumns() (others []int) {
	for i := range c.columns {
		if !slices.Contains(c.key, i) {
			others = append(others, i)
		}
	}
	return others
}

// readRows passes f the first result of a query, and the hash of some columns. from has the rest of the query.
func (c *comparison) readRows(first string, columns []int, from storage.SQLStatement, f func(first []byte, hash uint64)) error {
	reader := tableColumns{}
	for _, i := range columns {
		reader.names = append(reader.names, c.columns[i].name)
	}

	row := make([]storage.SQLValue, len(c.columns))
	from.SQL = "SELECT " + strings.TrimSuffix("CAST("+first+" AS TEXT), "+reader.selection(), ", ") + " FROM " + from.SQL
	return c.peer.octets(c.ctx, from, func(results [][]byte) error {
		for n, i := range columns {
			row[i] = cellOf(string(results[2*n+1]), results[2*n+2])
		}
		f(results[0], c.hash(row, columns))
		return nil
	})
}

// keyLookup finds rows by their key, so its cost does not depend on the table's size.
type keyLookup struct {
	*comparison
	keys      []storage.SQLValue
	positions []int
	hashes    []uint64 // of the other columns
	others    []int
	size      int
}

func (l *keyLookup) add(position int, row []storage.SQLValue) error {
	if l.others == nil {
		l.others = l.otherColumns()
	}

	for _, i := range l.key {
		l.keys, l.size = append(l.keys, row[i]), l.size+sizeOf(row[i:i+1])
	}
	l.positions, l.hashes = append(l.positions, position), append(l.hashes, l.hash(row, l.others))
	if len(l.keys) < keysAtOnce && l.size < importBytes {
		return nil
	}
	return l.flush()
}

// keysAtOnce keeps a lookup's text short, since it costs more than its values to read.
const keysAtOnce = 1000

func (l *keyLookup) flush() error {
	if len(l.positions) == 0 {
		return nil
	}

	var rows, conditions []string
	for n := range l.positions {
		rows = append(rows, "("+strconv.Itoa(n)+", "+parameters(n*len(l.key), len(l.key))+")")
	}
	names := []string{"column1 AS trivet_row"}
	for n, i := range l.key {
		names = append(names, fmt.Sprintf("column%d AS trivet_key%d", n+2, n))
		conditions = append(conditions, fmt.Sprintf("%s = trivet_key%d COLLATE %s", syntax.QuoteName(l.columns[i].name), n,
			syntax.QuoteName(l.columns[i].collation)))
	}

	from := fmt.Sprintf("(SELECT %s FROM (VALUES %s)) CROSS JOIN %s ON %s", strings.Join(names, ", "), strings.Join(rows, ", "),
		syntax.QuoteName(l.holder), strings.Join(conditions, " AND "))
	err := l.readRows("trivet_row", l.others, storage.SQLStatement{SQL: from, Args: l.keys}, func(first []byte, hash uint64) {
		n, _ := strconv.Atoi(string(first)) // the query has it
		if l.found[l.positions[n]] = otherKey; hash == l.hashes[n] {
			l.found[l.positions[n]] = sameKey
		}
	})
	l.keys, l.positions, l.hashes, l.size = l.keys[:0], l.positions[:0], l.hashes[:0], 0
	return err
}

// parameters lists the count parameters that follow some others.
func parameters(before, count int) string {
	list := make([]string, count)
	for i := range list {
		list[i] = "$" + strconv.Itoa(before+i+1)
	}
	return strings.Join(list, ", ")
}

// valueLookup finds rows by all their values, in one pass over the table. Each of the table's rows stands for one
// of the file's.
type valueLookup struct {
	*comparison
	others []int
	rows   []hashedRow
	// distinct has the values of each column while they are few and short, and none is NULL. The database then
	// sends only the rows that have one of them.
	distinct map[int]map[storage.SQLValue]bool
}

type hashedRow struct {
	hash     uint64
	position int32
	taken    int32 // in the first of some equal rows: how many of them were found
}

// longestFilter limits a value by which rows are filtered, in bytes.
const longestFilter = 100

func newValueLookup(c *comparison) *valueLookup {
	l := &valueLookup{comparison: c, others: c.otherColumns(), distinct: map[int]map[storage.SQLValue]bool{}}
	for _, i := range l.others {
		l.distinct[i] = map[storage.SQLValue]bool{}
	}
	return l
}

func (l *valueLookup) add(position int, row []storage.SQLValue) {
	l.rows = append(l.rows, hashedRow{hash: l.hash(row, l.others), position: int32(position)})

	for i, values := range l.distinct {
		if _, isBytes := row[i].([]byte); isBytes || row[i] == nil || len(values) == lookupValues || sizeOf(row[i:i+1]) > longestFilter {
			delete(l.distinct, i)
		} else {
			values[row[i]] = true
		}
	}
}

func (l *valueLookup) flush() error {
	if len(l.rows) == 0 {
		return nil
	}

	slices.SortFunc(l.rows, func(a, b hashedRow) int {
		return cmp.Or(cmp.Compare(a.hash, b.hash), cmp.Compare(a.position, b.position))
	})
	return l.readRows("NULL", l.others, l.candidates(), func(_ []byte, hash uint64) {
		first, is := slices.BinarySearchFunc(l.rows, hash, func(r hashedRow, hash uint64) int { return cmp.Compare(r.hash, hash) })
		if !is {
			return
		}
		if next := first + int(l.rows[first].taken); next < len(l.rows) && l.rows[next].hash == hash {
			l.found[l.rows[next].position] = equal
			l.rows[first].taken++
		}
	})
}

// candidates returns the table, with a condition on each column whose values fit into the query.
func (l *valueLookup) candidates() storage.SQLStatement {
	from := storage.SQLStatement{SQL: syntax.QuoteName(l.holder) + " WHERE 1"}
	fewestFirst := func(a, b int) int { return cmp.Or(len(l.distinct[a])-len(l.distinct[b]), a-b) }

	const mostConditions = 100
	for n, i := range slices.SortedFunc(maps.Keys(l.distinct), fewestFirst) {
		if len(from.Args)+len(l.distinct[i]) > lookupValues || n == mostConditions {
			break
		}
		from.SQL += " AND " + syntax.QuoteName(l.columns[i].name) + " IN (" + parameters(len(from.Args), len(l.distinct[i])) + ")"
		from.Args = slices.AppendSeq(from.Args, maps.Keys(l.distinct[i]))
	}
	return from
}
