package importtrial

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Existing says what an import does with the rows that its table has already. If it is empty, a row with the same key
// and values is left out, and any other such row stops the import.
type Existing string

// The answers to an [ExistingError].
const (
	Add     Existing = "add"
	Skip    Existing = "skip"
	Replace Existing = "replace"
)

// MarshalText implements [encoding.TextMarshaler].
func (e Existing) MarshalText() ([]byte, error) { return []byte(e), nil }

// UnmarshalText implements [encoding.TextUnmarshaler].
func (e *Existing) UnmarshalText(text []byte) error {
	if !slices.Contains([]Existing{"", Add, Skip, Replace}, Existing(text)) {
		return errors.New("give add, skip or replace")
	}
	*e = Existing(text)
	return nil
}

// ExistingError stops an import whose table has some of the file's rows.
type ExistingError struct {
	Table string `json:"-"`
	// Key names the columns in which the rows equal the table's, while others differ. If it is empty, all are equal.
	Key   []string `json:"key,omitempty"`
	Rows  int      `json:"rows"`
	Lines []int    `json:"lines"` // of the first rows
}

// Count adds a row.
func (e *ExistingError) Count(line int) {
	if e.Rows++; e.Rows <= ShownRefused {
		e.Lines = append(e.Lines, line)
	}
}

// Where lists the lines.
func (e *ExistingError) Where() string {
	var lines []string
	for _, line := range e.Lines {
		lines = append(lines, strconv.Itoa(line))
	}
	if e.Rows > len(lines) {
		lines = append(lines, "…")
	}
	return strings.Join(lines, ", ")
}

// KeyNames lists the columns of the key.
func (e *ExistingError) KeyNames() string { return strings.Join(e.Key, ", ") }

// Error implements error, for the command.
func (e *ExistingError) Error() string { return e.Explain("--existing ") }

// Explain words the error for an entrance whose option begins with a text.
func (e *ExistingError) Explain(option string) string {
	lines := "lines " + e.Where()
	if e.Rows == 1 {
		lines = "line " + e.Where()
	}

	if e.Key == nil {
		return fmt.Sprintf("table %s has %d of the file's rows already (%s); %sskip leaves them out, and %[4]sadd adds them again",
			e.Table, e.Rows, lines, option)
	}
	return fmt.Sprintf("table %s has other values for %d of the file's rows with the same %s (%s); "+
		"%sskip keeps the table's values, and %[5]sreplace takes the file's", e.Table, e.Rows, e.KeyNames(), lines, option)
}
