package sqlfile

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/csvfile"
	"trivet/internal/base/textutil"
	"trivet/internal/storage/importtrial"
	pgschema "trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// shownBytes limits a value in the report of a trial.
const shownBytes = 200

// rowReader reads the rows of a trial's table as an export would.
type rowReader struct {
	*tableColumns
	key     []int // the columns that find a row again, if any
	sources []int // for each column of the file, its column in the table, or -1
}

// storedRow is a row as it was sent, and as the table has it.
type storedRow struct {
	line   int
	sent   []storage.SQLValue
	values []any
}

func isDropped(column string) bool { return strings.HasPrefix(column, pgschema.DroppedPrefix) }

// newRowReader describes the table, which exists by now.
func (in *Import) newRowReader() (*rowReader, error) {
	columns, err := readColumns(in.ctx, in.peer, File{Table: in.file.Table, Zone: in.file.Layout.Zone})
	if err != nil {
		return nil, err
	}

	r := &rowReader{tableColumns: columns}
	in.trial.Columns = slices.DeleteFunc(slices.Clone(r.names), isDropped)
	for _, name := range in.target.columns {
		r.sources = append(r.sources, indexOfName(r.names, name))
	}

	table := quoteText(in.file.Table)
	rowids, err := in.askNumber("SELECT count(*) FROM pragma_table_list(" + table + ") WHERE type = 'table' AND NOT wr")
	if err != nil {
		return nil, err
	}
	if rowids > 0 && !in.translates() && indexOfName(r.names, "_rowid_") < 0 {
		r.key = []int{len(r.names)}
		r.names = append(r.names, "_rowid_")
		r.types = append(r.types, "integer")
		return r, nil
	}

	return r, in.peer.ask(in.ctx, "SELECT name FROM pragma_table_info("+table+") WHERE pk", func(row []string) {
		if i := indexOfName(r.names, row[0]); i >= 0 {
			r.key = append(r.key, i)
		}
	})
}

// read runs a statement whose results are those of the reader's selection.
func (r *rowReader) read(in *Import, st storage.SQLStatement) (rows [][]any, err error) {
	err = in.peer.octets(in.ctx, st, func(row [][]byte) error {
		cells := make([]any, len(r.names))
		r.convert(cells, row)
		for i, cell := range cells {
			if data, isBytes := cell.([]byte); isBytes {
				cells[i] = slices.Clone(data)
			}
		}
		rows = append(rows, cells)
		return nil
	})
	return rows, err
}

// insertWatched runs an INSERT, and returns the rows that the table has kept.
func (in *Import) insertWatched(st storage.SQLStatement) ([][]any, error) {
	t := in.trial
	st.SQL += " RETURNING " + t.reader.selection()
	return t.reader.read(in, st)
}

// observe compares the rows of an INSERT that has succeeded with those that were sent.
func (t *trial) observe(sent queued, kept [][]any) {
	width := len(t.reader.sources)
	for n, values := range kept {
		row := storedRow{sent.lines[n], sent.Args[n*width : (n+1)*width], values}
		if len(t.first) < importtrial.ShownRows {
			t.first = append(t.first, row)
		} else {
			t.compare(row)
		}
	}
}

// compare counts the values of a row that the table has changed.
func (t *trial) compare(row storedRow) {
	for field, column := range t.reader.sources {
		if column < 0 || row.sent[field] == nil {
			continue
		}

		sent, stored := textOf(row.sent[field]), textOf(row.values[column])
		isText := strings.Contains(t.reader.types[column], "text") && sent != stored
		if !isText && importtrial.Same(sent, stored, t.reader.zone) {
			continue
		}
		t.addChange(importtrial.Change{Column: t.reader.names[column], Line: row.line, From: shorten(sent), To: shorten(stored)})
	}
}

func (t *trial) addChange(c importtrial.Change) {
	i := slices.IndexFunc(t.Changes, func(other importtrial.Change) bool { return other.Column == c.Column })
	if i < 0 {
		i = len(t.Changes)
		t.Changes = append(t.Changes, c)
	}

	c.Count = t.Changes[i].Count
	if c.Line < t.Changes[i].Line {
		t.Changes[i] = c
	}
	t.Changes[i].Count++
}

// readFirstRows reports the first rows as they are in the end, after triggers and later rows.
func (in *Import) readFirstRows() error {
	t := in.trial
	for _, row := range t.first {
		found, err := in.findAgain(row.values)
		if err != nil {
			return err
		}
		if len(found) == 0 {
			continue
		}

		row.values = found[0]
		t.compare(row)
		t.Rows = append(t.Rows, t.shown(row.values))
	}
	return nil
}

// findAgain returns the present values of a row, if it is still there. Without a key, it returns the row itself.
func (in *Import) findAgain(row []any) ([][]any, error) {
	r := in.trial.reader
	if r.key == nil {
		return [][]any{row}, nil
	}

	var st storage.SQLStatement
	var conditions []string
	for n, i := range r.key {
		conditions = append(conditions, fmt.Sprintf("%s = $%d", syntax.QuoteName(r.names[i]), n+1))
		if in.translates() {
			st.Args = append(st.Args, textOf(row[i]))
		} else {
			st.Args = append(st.Args, row[i])
		}
	}

	st.SQL = fmt.Sprintf("SELECT %s FROM %s WHERE %s", r.selection(), syntax.QuoteName(in.file.Table), strings.Join(conditions, " AND "))
	return r.read(in, st)
}

func (t *trial) shown(row []any) (texts []*string) {
	for _, name := range t.Columns {
		if v := row[slices.Index(t.reader.names, name)]; v != nil {
			texts = append(texts, new(shorten(textOf(v))))
		} else {
			texts = append(texts, nil)
		}
	}
	return texts
}

func shorten(text string) string {
	return textutil.Abbreviate(strings.ToValidUTF8(text, "\ufffd"), shownBytes)
}

// textOf returns a value as the console shows it.
func textOf(v any) string {
	switch v := v.(type) {
	case nil:
		return "NULL"
	case []byte:
		return csvfile.Hex(v)
	case float64:
		if size := math.Abs(v); size >= 1e-4 && size < 1e15 {
			return strconv.FormatFloat(v, 'f', -1, 64)
		}
	}
	return fmt.Sprint(v)
}
