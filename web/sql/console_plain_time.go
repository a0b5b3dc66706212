package sql

import (
	"strings"
	"time"

	"trivet/storage"
)

// plainTimes replaces the timestamps of a row by what people and spreadsheets read: the clock of the query's zone,
// or only the date at midnight. A month from date_trunc becomes 2026-01-01, and not 2026-01-01T00:00:00+01:00.
// A column of SQLite is left alone, since each of its texts may have another offset.
func plainTimes(row []any, columns []storage.SQLColumn) []any {
	for i, value := range row {
		iso, isText := value.(string)
		if !isText || !columns[i].PostgreSQL || !strings.HasPrefix(columns[i].Declared, "timestamp") {
			continue
		}

		if t, err := time.Parse(time.RFC3339Nano, iso); err == nil {
			row[i] = plainTime(t)
		} else if t, err := time.Parse("2006-01-02T15:04:05", iso); err == nil {
			row[i] = plainTime(t)
		}
	}
	return row
}

func plainTime(t time.Time) string {
	return strings.TrimSuffix(t.Format(time.DateTime+".999999"), " 00:00:00")
}

// plainTimeSink passes on rows with [plainTimes].
type plainTimeSink struct{ exactSink }

// Row implements [storage.SQLSink].
func (s *plainTimeSink) Row(row []storage.SQLValue) error {
	return s.to.Row(plainTimes(exactNumbers(row, s.columns), s.columns))
}

// spreadsheetSink writes CSV with [plainTimes].
type spreadsheetSink struct{ csvSink }

// Row implements [storage.SQLSink].
func (s *spreadsheetSink) Row(row []storage.SQLValue) error {
	return s.out.Write(plainTimes(exactNumbers(row, s.columns), s.columns))
}
