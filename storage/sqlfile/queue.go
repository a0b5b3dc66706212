package sqlfile

import (
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// queued is a statement that waits to be sent.
type queued struct {
	storage.SQLStatement
	lines []int // of the rows that it inserts
}

func (in *Import) add(st storage.SQLStatement) {
	in.queue = append(in.queue, queued{SQLStatement: st})
	in.bytes += len(st.SQL)
}

// insertOf returns an INSERT of some rows into the peer's table.
func (in *Import) insertOf(t sqliteTable, rows int) string {
	overriding := ""
	if in.translates() { // as COPY does
		overriding = " OVERRIDING SYSTEM VALUE"
	}
	return "INSERT INTO " + t.withColumns() + overriding + t.valuesOf(rows) + in.upsert
}

// valuesOf returns a VALUES clause with parameters for some rows.
func (t sqliteTable) valuesOf(rows int) string {
	var b strings.Builder
	separator, names := " VALUES (", t.names()
	for r := range rows {
		for i, name := range names {
			b.WriteString(separator + t.value(name, "$"+strconv.Itoa(r*len(names)+i+1)))
			separator = ", "
		}
		separator = "), ("
	}
	return b.String() + ")"
}

// withColumns returns the table's name with the list of the columns to copy.
func (t sqliteTable) withColumns() string {
	return syntax.QuoteName(t.name) + " (" + quotedList(t.names()) + ")"
}

func quotedList(names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = syntax.QuoteName(name)
	}
	return strings.Join(quoted, ", ")
}

// sendQueue runs the statements of the queue.
func (in *Import) sendQueue() error {
	for rest := in.queue; len(rest) > 0; {
		n := slices.IndexFunc(rest, func(q queued) bool { return (q.lines == nil) != (rest[0].lines == nil) })
		if n < 0 {
			n = len(rest)
		}
		if err := in.sendAlike(rest[:n]); err != nil {
			return err
		}
		rest = rest[n:]
	}
	return nil
}

// sendAlike runs statements of which either all or none insert rows.
func (in *Import) sendAlike(list []queued) error {
	areRows := list[0].lines != nil
	if areRows && in.refusals != nil {
		return in.insertEach(slices.Values(list))
	}

	statements := make([]storage.SQLStatement, len(list))
	for i, q := range list {
		statements[i] = q.SQLStatement
	}
	if wire, copies := in.copier(); areRows && copies {
		return wire.copyIn(in.ctx, in.target, statements)
	}
	return in.peer.send(in.ctx, statements)
}
