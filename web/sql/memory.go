package sql

import (
	"trivet/storage"
	"trivet/storage/database"
)

// Memory overhead of a row besides its texts, in bytes.
const (
	valueMemory = 96 // an interface, what it points to, and a number in the buffer of the answer
	rowMemory   = 64
	// objectMemory is for a row that becomes a map.
	objectMemory = 400
	// bufferCopies is the number of copies of a response in memory while its buffer grows.
	bufferCopies = 3
)

// answerSize returns the memory of a row that is kept, and written as JSON or CSV.
func answerSize(row []storage.SQLValue) int64 {
	size := rowMemory + valueMemory*len(row)
	for _, v := range row {
		switch v := v.(type) {
		case string:
			size += len(v) + bufferCopies*escapedSize(v)
		case []byte:
			size += (1 + bufferCopies) * len(v) * 4 / 3 // in base64
		}
	}
	return int64(size)
}

// escapedSize returns about the length of a text in JSON.
func escapedSize(text string) int {
	size := len(text)
	for _, r := range text {
		if r < ' ' || r == '<' || r == '>' || r == '&' || r == '\ufffd' {
			size += len(`\u003c`) - 1
		} else if r == '"' || r == '\\' {
			size++
		}
	}
	return size
}

// objectSize returns the extra memory of a row that is written as an object with these keys.
func objectSize(columns []storage.SQLColumn) int64 {
	size := objectMemory
	for _, c := range columns {
		size += valueMemory + bufferCopies*escapedSize(c.Name)
	}
	return int64(size)
}

// answerMemory counts the rows of one answer until it is sent.
type answerMemory struct {
	database.Reservation
	objects bool // each row is written with the names of its columns
}

// keep reserves the memory for a row of the answer, or fails. It does not store the row.
func (m *answerMemory) keep(columns []storage.SQLColumn, row []storage.SQLValue) error {
	if m.objects {
		return m.Take(answerSize(row) + objectSize(columns))
	}
	return m.Take(answerSize(row))
}

// keepCommitted counts the rows of statements that have been committed, so that a refusal must not
// read as if they had failed.
func (m *answerMemory) keepCommitted(results []storage.SQLRows) error {
	for _, rows := range results {
		for _, row := range rows.Data {
			if err := m.keep(rows.Names, row); err != nil {
				return database.RowsLost(err)
			}
		}
	}
	return nil
}

// meteredSink is a sink that counts each row while another sink writes it.
type meteredSink struct{ storage.SQLSink }

// Row implements [storage.SQLSink].
func (m meteredSink) Row(row []storage.SQLValue) error {
	var memory database.Reservation
	defer memory.Release()
	if err := memory.Take(answerSize(row)); err != nil {
		return err
	}
	return m.SQLSink.Row(row)
}
