package answers

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/base/lazyregexp"
)

// answer summarizes the result of a query.
type answer struct {
	obstacle string // why the release's answer is unknown
	state    string // the SQLSTATE with which the query has failed

	names    []string
	types    []uint32
	rows     uint64   // a digest that ignores their order
	sequence uint64   // a digest that depends on it
	columns  []uint64 // like rows, for each column
}

func summarize(result *pgconn.ResultReader) (a answer, err error) {
	for _, column := range result.FieldDescriptions() {
		a.names = append(a.names, column.Name)
		a.types = append(a.types, column.DataTypeOID)
	}

	a.columns = make([]uint64, len(a.names))
	for result.NextRow() {
		a.addRow(result.Values())
	}

	_, err = result.Close()
	return a, err
}

func (a *answer) addRow(values [][]byte) {
	var row uint64
	for i, v := range values {
		digest := uint64(1) // of NULL
		if v != nil {
			digest = xxhash.Sum64(v)
		}
		a.columns[i] += digest
		row = chain(row, digest)
	}

	a.rows += row
	a.sequence = chain(a.sequence, row)
}

func chain(digest, next uint64) uint64 {
	var pair [16]byte
	binary.BigEndian.PutUint64(pair[:], digest)
	binary.BigEndian.PutUint64(pair[8:], next)
	return xxhash.Sum64(pair[:])
}

const tooSlow = "it does not end in time"

// failure tells the errors that are a release's answer from those of the circumstances.
func failure(ctx context.Context, err error) answer {
	e, refused := errors.AsType[*pgconn.PgError](err)
	switch {
	case ctx.Err() != nil, refused && e.Code == "57014":
		return answer{obstacle: tooSlow}
	case errors.Is(err, errNoLogin), refused && strings.HasPrefix(e.Code, "28"):
		return answer{obstacle: errNoLogin.Error()}
	case !refused, strings.HasPrefix(e.Code, "57"):
		return answer{obstacle: "the copy does not answer"}
	case strings.HasPrefix(e.Code, "53"):
		return answer{obstacle: "it lacks disk space or memory"}
	case e.Code == "25006":
		return answer{obstacle: "it writes"}
	}
	return answer{state: e.Code}
}

// difference describes how the answer to a query changes, or returns "".
func (q *Query) difference(before, after answer) string {
	switch {
	case before.state != "" && after.state != "":
		return ""
	case after.state != "":
		return "fails only in the new release, with SQLSTATE " + after.state
	case before.state != "":
		return "fails only in the old release, with SQLSTATE " + before.state
	case !slices.Equal(before.names, after.names):
		return columnChange(before.names, after.names)
	case q.onlyColumns == "" && before.rows != after.rows:
		return "gives other rows"
	case !slices.Equal(before.types, after.types):
		return "gives its columns other types"
	case q.onlyColumns == "" && q.sorted && before.sequence != after.sequence:
		return "gives the same rows in another order"
	}
	return ""
}

func columnChange(before, after []string) string {
	var changes []string
	if gained := surplus(after, before); gained != "" {
		changes = append(changes, "gains columns ("+gained+")")
	}
	if lost := surplus(before, after); lost != "" {
		changes = append(changes, "loses columns ("+lost+")")
	}

	if changes == nil {
		return "gives its columns in another order"
	}
	return strings.Join(changes, " and ")
}

var plainName = lazyregexp.New(`^[\pL_][\pL\d_ ]{0,62}$`)

// columnLabel names a column. SQLite names one after its expression, which may have values, so such a column
// is given by its position.
func columnLabel(columns []string, i int) string {
	if plainName.MatchString(columns[i]) {
		return columns[i]
	}
	return fmt.Sprint("number ", i+1)
}

// positions returns the position of each column among others, or -1. Columns of one name are paired in order.
func positions(columns, others []string) (found []int) {
	others = slices.Clone(others)
	for _, name := range columns {
		i := slices.Index(others, name)
		if i >= 0 {
			others[i] = "\x00" // no column has that name
		}
		found = append(found, i)
	}
	return found
}

// surplus lists the columns that others lacks.
func surplus(columns, others []string) string {
	var found []string
	for i, other := range positions(columns, others) {
		if other < 0 {
			found = append(found, columnLabel(columns, i))
		}
	}
	return strings.Join(found, ", ")
}

// onlyVaries reports whether the answers of two releases differ only where the new one differs from itself.
func onlyVaries(before, after, again answer) bool {
	if !before.hasShapeOf(after) || again.obstacle != "" {
		return false
	}
	if !again.hasShapeOf(after) {
		return true
	}
	return after.sequence != again.sequence && changedValues(before, after, again) == ""
}

// changedValues lists the columns of both releases whose values differ between them, but not from run to run.
func changedValues(before, after, again answer) string {
	if !again.hasShapeOf(after) {
		return ""
	}

	var found []string
	for i, old := range positions(after.names, before.names) {
		if old >= 0 && after.columns[i] != before.columns[old] && after.columns[i] == again.columns[i] {
			found = append(found, columnLabel(after.names, i))
		}
	}
	return strings.Join(found, ", ")
}

// hasShapeOf reports whether two answers can differ only in their rows.
func (a answer) hasShapeOf(b answer) bool {
	return a.state == b.state && slices.Equal(a.names, b.names) && slices.Equal(a.types, b.types)
}
