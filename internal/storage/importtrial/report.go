// Package importtrial describes what an import of a file would do to its table. Package sqlfile runs the trial,
// and the console and the command line show its report.
package importtrial

import "time"

// Setting is the parameter with which a connection makes its transactions trials.
const Setting = "trivet.trial"

// Limits of a trial and its report.
const (
	MaxRows      = 50_000
	MaxTime      = time.Minute
	ShownRows    = 5
	ShownRefused = 10
	// MaxRefused ends the trial of an import that skips no invalid rows.
	MaxRefused = 100
)

// Report is the result of a trial. Its texts are in English.
type Report struct {
	// Tried counts the rows that were sent to the table, from the first on. The others were not checked.
	Tried int `json:"tried"`
	// NotTried is the reason why there is no result, such as a missing right.
	NotTried string `json:"not_tried,omitempty"`
	// Triggers reports that the table has triggers, whose later changes of a row may have gone unnoticed.
	Triggers bool `json:"triggers,omitempty"`

	// Columns and Rows are those of the table, with the first rows that it would get. NULL is nil.
	Columns []string    `json:"table_columns"`
	Rows    [][]*string `json:"first_rows"`
	Changes []Change    `json:"changes"`
	// Existing has the rows that stop the import unless the user says what becomes of them.
	Existing *ExistingError `json:"existing,omitempty"`
	// Emptied lists the values that replacing the table's rows would lose, because the file has none for them.
	Emptied []Loss `json:"-"`

	// Unknown names the file's columns that the table lacks. No row is then tried.
	Unknown []string  `json:"unknown_columns,omitempty"`
	Refused int       `json:"refused"`
	First   []Refusal `json:"first_refused"`
	// Problem is the reason why the import would fail as a whole.
	Problem string `json:"problem,omitempty"`
}

// Change describes the values of a column that the table stores differently. It cites the first.
type Change struct {
	Column string `json:"column"`
	Count  int    `json:"count"`
	Line   int    `json:"line"`
	From   string `json:"value"`
	To     string `json:"stored"`
}

// Loss counts the values of a column.
type Loss struct {
	Column string
	Values int
}

// Refusal is a row that the table does not take.
type Refusal struct {
	Line    int    `json:"line"`
	Column  string `json:"column,omitempty"` // whose value alone is refused
	Problem string `json:"problem"`
	State   string `json:"sqlstate,omitempty"`
}
