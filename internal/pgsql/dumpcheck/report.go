package dumpcheck

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/storage"
)

// Report is the result of a check. The zero value is an empty report.
type Report struct {
	Statements int        `json:"statements"`
	Refused    []Refusal  `json:"refused"`
	Warnings   []*Warning `json:"warnings"`
	// Failing has the statements of functions that would fail, and Unchecked those of which only a run can
	// tell. Their Statement names the function.
	Failing   []Refusal `json:"failing"`
	Unchecked []Refusal `json:"unchecked"`

	definitions map[string][]definition // by name
	missing     map[string]int          // by name, the line of each object whose creation was refused
	warned      map[string]*Warning
}

// Refusal describes a statement that was refused.
type Refusal struct {
	Line      int    `json:"line"`
	Statement string `json:"statement"` // its beginning
	State     string `json:"sqlstate"`
	Message   string `json:"message"`
	Hint      string `json:"hint"`
}

// Warning is a message that accepted statements caused.
type Warning struct {
	Message string `json:"message"`
	Lines   []int  `json:"lines"`
}

var (
	createdName = regexp.MustCompile(`(?i)^CREATE\s[\w\s]*?\b(?:TABLE|VIEW|TYPE|DOMAIN|SEQUENCE|FUNCTION|` +
		`PROCEDURE|AGGREGATE|SCHEMA|EXTENSION|INDEX)\s+(?:IF\s+NOT\s+EXISTS\s+)?(?:[\w"]+\.)?"?([\w-]+)`)
	missingName = regexp.MustCompile(`([\w-]+)(?:\[\])*"?(?:\(.*\))? does not exist`)
	// literals matches from the first text or row on, which may hold passwords or personal data.
	literals = regexp.MustCompile(`(?is)['$;\r\n].*|\bVALUES\b.*`)
)

// Add records the outcome of a statement. refusal is nil if the statement was accepted.
func (r *Report) Add(line int, statement string, refusal error) {
	r.Statements++
	if refusal == nil {
		r.noteDefinition(line, statement)
		return
	}
	found := describe(refusal)
	found.Hint = cmp.Or(spellingHint(statement, found), found.Hint)
	statement = fmt.Sprintf("%.160s", statement)
	found.Line = line
	found.Statement = strings.TrimRight(literals.ReplaceAllString(statement, ""), " (")
	found.Hint = cmp.Or(r.dependency(found.Message), found.Hint, generalHint(found))
	r.Refused = append(r.Refused, found)
	if name := createdName.FindStringSubmatch(statement); name != nil {
		if r.missing == nil {
			r.missing = map[string]int{}
		}
		r.missing[strings.ToLower(name[1])] = line
	}
}

// Warn records a warning about the statement on a line.
func (r *Report) Warn(line int, message string) {
	if r.warned == nil {
		r.warned = map[string]*Warning{}
	}
	w := r.warned[message]
	if w == nil {
		w = &Warning{Message: message}
		r.warned[message] = w
		r.Warnings = append(r.Warnings, w)
	}
	w.Lines = append(w.Lines, line)
}

func describe(err error) Refusal {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return Refusal{State: e.Code, Message: e.Message, Hint: e.Hint}
	}
	if e, ok := errors.AsType[*storage.SQLError](err); ok {
		return Refusal{State: string(e.State), Message: e.Message, Hint: e.Hint}
	}
	return Refusal{Message: err.Error()}
}

// dependency returns a hint if message names an object whose creation was refused.
func (r *Report) dependency(message string) string {
	name := missingName.FindStringSubmatch(message)
	if name == nil {
		return ""
	}
	line, refused := r.missing[strings.ToLower(name[1])]
	if !refused {
		return ""
	}
	return fmt.Sprintf("fix line %d first, which creates %s", line, name[1])
}

// spellingHint returns the way round a form that pg_dump writes and that is easy to edit, or "".
func spellingHint(statement string, f Refusal) string {
	switch {
	case strings.HasPrefix(statement, "DROP DATABASE"):
		return "remove this line, and import into an empty database"
	case strings.HasSuffix(f.Message, `near "ARRAY"`) && strings.Contains(statement, "VARIADIC ARRAY["):
		return "write f(a, b) in place of f(VARIADIC ARRAY[a, b])"
	}
	return ""
}

// generalHint returns the way round an error that has no hint of its own.
func generalHint(f Refusal) string {
	switch state := f.State; {
	case strings.HasPrefix(f.Message, "unrecognized configuration parameter"):
		return "remove this setting"
	case strings.Contains(f.Message, "already exists"):
		return "remove or rename one of the two definitions"
	case state == "42601":
		return "correct the syntax; if PostgreSQL runs it, write the statement without the clause at that word"
	case strings.HasPrefix(f.Statement, "DROP") && strings.HasSuffix(f.Message, "does not exist"):
		return "make the dump without --clean, or add --if-exists"
	case state == "42883":
		return "define the function earlier in the file, or use another expression"
	case state == "42704":
		return "create it earlier in the file; in place of a missing type, use text or jsonb"
	case state == "42P01", state == "42703", state == "3F000":
		return "create it earlier in the file, or fix the statement that should have created it"
	case strings.HasPrefix(state, "22"), strings.HasPrefix(state, "23"):
		return "correct the value, or change the column's type or constraint"
	}
	return "write the statement without this form, or leave it out if the application does not need it"
}

// Print writes the report about the file at path.
func (r *Report) Print(w io.Writer, path string) {
	for _, f := range slices.Concat(r.Refused, r.Failing) {
		fmt.Fprintf(w, "%s:%d: %s\n    %s (%s)\n    hint: %s\n", path, f.Line, f.Statement, f.Message, f.State, f.Hint)
	}
	for _, warning := range r.Warnings {
		fmt.Fprintf(w, "%s:%d: warning: %s", path, warning.Lines[0], warning.Message)
		if more := len(warning.Lines) - 1; more > 0 {
			fmt.Fprintf(w, " (and %d more)", more)
		}
		fmt.Fprintln(w)
	}
	for _, f := range r.Unchecked {
		fmt.Fprintf(w, "%s:%d: not checked: %s: %s\n", path, f.Line, f.Statement, f.Message)
	}

	if len(r.Failing)+len(r.Unchecked) > 0 {
		fmt.Fprintf(w, "Statements in functions: %d would fail, %d not checked.\n", len(r.Failing), len(r.Unchecked))
	}
	fmt.Fprintf(w, "Statements: %d accepted, %d refused.\n", r.Statements-len(r.Refused), len(r.Refused))
}
