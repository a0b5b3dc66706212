// Package sqlscript reads and runs the scripts whose answers are recorded from PostgreSQL.
// pgsql/testdata/README.md describes their format.
package sqlscript

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"trivet/pgsql"
)

// Separator stands between parameters, types and values.
const Separator = " | "

// Statement is a statement of a script, with its marks and its recorded answer.
type Statement struct {
	Source           string // as written, with the comments before it and without the answer
	Line             int
	SQL              string
	Params           [][]byte
	withNames        bool   // the names of the columns are part of the answer
	Differs, Refused string // the reason for a known difference
	Recorded         Answer
}

// Read returns the statements of a script.
func Read(path string) (script []*Statement) {
	var s *Statement
	comments, number := "", 0
	for line := range strings.Lines(string(pgsql.Must(os.ReadFile(path)))) {
		number++
		mark, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		switch {
		case line == "\n" || mark == "--":
			comments += line
			continue
		case slices.Contains([]string{"?", ":", "|", "="}, mark):
			s.Recorded.addLine(mark, text)
			continue
		case mark == "":
			s.SQL += line
		case mark == "$":
			for value := range strings.SplitSeq(text, Separator) {
				s.Params = append(s.Params, []byte(value))
			}
		case mark == "!names":
			s.withNames = true
		case mark == "!differs":
			s.Differs = text
		case mark == "!refused":
			s.Refused = text
		default:
			s = &Statement{Line: number, SQL: line}
			script = append(script, s)
		}
		s.Source, comments = s.Source+comments+line, ""
	}
	return script
}

// Run prepares and executes the statement. Parameters are texts without a type, as most drivers
// send them.
func (s *Statement) Run(conn *pgconn.PgConn) (a Answer) {
	ctx := context.Background()
	description, err := conn.Prepare(ctx, "", strings.TrimSpace(s.SQL), nil)
	if err != nil {
		return Failure(err)
	}
	result := conn.ExecPrepared(ctx, "", s.Params, nil, nil).Read()
	if result.Err != nil {
		return Failure(result.Err)
	}
	for _, oid := range description.ParamOIDs {
		a.Params = append(a.Params, typeName(oid))
	}
	for _, field := range description.Fields {
		column := typeName(field.DataTypeOID)
		if s.withNames {
			column = field.Name + " " + column
		}
		a.Columns = append(a.Columns, column)
	}
	for _, values := range result.Rows {
		var row []string
		for _, value := range values {
			row = append(row, FormatValue(value))
		}
		a.Rows = append(a.Rows, row)
	}
	if tag := result.CommandTag.String(); tag != fmt.Sprint("SELECT ", len(a.Rows)) ||
		a.Columns == nil {
		a.Outcome = tag
	}
	return a
}

// Check compares an answer with the recorded one. A known difference that is gone is an error too.
func (s *Statement) Check(got Answer) error {
	switch same := got.Equal(s.Recorded); {
	case s.Recorded.String() == "":
		return errors.New("nothing is recorded; run the test with -record")
	case same && s.Differs+s.Refused != "":
		return errors.New("the answers agree now; remove the mark")
	case s.Refused != "" && (got.State() == "" || got.State() == "XX000"):
		return errors.New("the statement should be refused")
	case s.Differs != "" && got.State() != "" && s.Recorded.State() == "":
		return errors.New("the statement should be answered")
	case !same && s.Differs+s.Refused == "":
		return errors.New("the answers differ")
	}
	return nil
}

// Answer is all that a client learns from a statement.
type Answer struct {
	Params, Columns []string // their types
	Rows            [][]string
	Outcome         string // the command tag unless it only counts rows, or "ERROR SQLSTATE text"
	Exact           bool   // its values must have the same text as PostgreSQL's
}

// Failure returns the answer for an error. A lost connection counts as an internal error.
func Failure(err error) Answer {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return Answer{Outcome: "ERROR XX000 " + err.Error()}
	}
	return Answer{Outcome: "ERROR " + e.Code + " " + e.Message}
}

// State returns the SQLSTATE of a failure, or "".
func (a Answer) State() string {
	if words := strings.Fields(a.Outcome); len(words) > 1 && words[0] == "ERROR" {
		return words[1]
	}
	return ""
}

func (a *Answer) addLine(mark, text string) {
	items := strings.Split(text, Separator)
	switch mark {
	case "?":
		a.Params = items
	case ":":
		a.Columns = items
	case "|":
		a.Rows = append(a.Rows, items)
	case "=":
		a.Outcome = text
	}
}

func (a Answer) String() (text string) {
	write := func(mark string, items ...string) {
		if line := strings.Join(items, Separator); line != "" {
			text += mark + " " + line + "\n"
		}
	}
	write("?", a.Params...)
	write(":", a.Columns...)
	for _, row := range a.Rows {
		write("|", row...)
	}
	write("=", a.Outcome)
	return text
}

// Equal compares failures by SQLSTATE, and allows the differences that hold for all statements.
func (a Answer) Equal(want Answer) bool {
	if want.State() != "" {
		return a.State() == want.State()
	}
	sameRow := func(got, row []string) bool {
		for i, column := range want.Columns {
			if a.Exact && column != "float8" && got[i] != row[i] ||
				!sameValue(got[i], row[i], column) {
				return false
			}
		}
		return true
	}
	return a.Outcome == want.Outcome && slices.EqualFunc(a.Params, want.Params, sameType) &&
		slices.EqualFunc(a.Columns, want.Columns, sameType) &&
		slices.EqualFunc(a.Rows, want.Rows, sameRow)
}

var asText = strings.NewReplacer("varchar", "text", "enum", "text")

// sameType allows text for varchar and enums: they are one type within expressions.
func sameType(got, want string) bool { return asText.Replace(got) == asText.Replace(want) }

// sameValue compares JSON by its content, and numerics and floats to 13 digits: Trivet keeps JSON
// as it was written, and a numeric as a float.
func sameValue(got, want, column string) bool {
	switch column {
	case "json", "jsonb":
		var x, y any
		return got == want || json.Unmarshal([]byte(got), &x) == nil &&
			json.Unmarshal([]byte(want), &y) == nil && reflect.DeepEqual(x, y)
	case "numeric", "float8":
		x, badX := strconv.ParseFloat(got, 64)
		y, badY := strconv.ParseFloat(want, 64)
		return got == want || badX == nil && badY == nil && math.Abs(x-y) <= 1e-13*math.Abs(y)
	}
	return got == want
}

var knownTypes = pgtype.NewMap()

// typeName uses pgx's table of types, which does not depend on the code under test. The scripts
// define no types but enums.
func typeName(oid uint32) string {
	if known, ok := knownTypes.TypeForOID(oid); ok {
		return known.Name
	}
	return "enum"
}

// FormatValue quotes a value that would otherwise be ambiguous in a script.
func FormatValue(value []byte) string {
	switch text := string(value); {
	case value == nil:
		return "NULL"
	case text == "" || text == "NULL" || text != strings.TrimSpace(text) ||
		strings.ContainsAny(text, "|\n\r\t"):
		return strings.ReplaceAll(strconv.Quote(text), "|", `\x7c`)
	default:
		return text
	}
}
