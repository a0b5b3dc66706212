package pgsql_test

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"trivet/internal/testkit/postgres"
	"trivet/pgsql"
	"trivet/pgwire"
	"trivet/storage/storagetest"
)

var record = flag.Bool("record", false, "rewrite the answers in testdata from a real PostgreSQL")

// TestRecorded runs the scripts in testdata, each on an empty database, and compares Trivet's
// answers with those recorded from PostgreSQL. testdata/README.md describes the format.
func TestRecorded(t *testing.T) {
	paths := pgsql.Must(filepath.Glob("testdata/*.txt"))
	paths = append(paths, pgsql.Must(filepath.Glob("testdata/postgresql/*.txt"))...)
	if len(paths) == 0 {
		t.Fatal("testdata has no scripts")
	}
	for _, path := range paths {
		name, exact := strings.CutPrefix(strings.TrimPrefix(path, "testdata/"), "postgresql/")
		if exact {
			name = "postgresql-" + name
		}
		t.Run(strings.TrimSuffix(name, ".txt"), func(t *testing.T) {
			t.Parallel()
			if *record {
				recordScript(t, path)
			}
			dialect := "auto"
			if exact {
				dialect = "postgresql"
			}
			conn := connect(t, startTrivetIn(t, dialect))
			for _, s := range readScript(path) {
				got := s.run(conn)
				got.exact = exact
				if err := s.check(got); err != nil {
					t.Errorf("%s:%d: %v\n%sPostgreSQL:\n%sTrivet:\n%s", path, s.line, err, s.sql,
						s.recorded, got)
				}
			}
		})
	}
}

// recordScript replaces the answers in a script by those of a PostgreSQL that it starts.
func recordScript(t *testing.T, path string) {
	conn := connect(t, postgres.Start(t).Address)
	var text strings.Builder
	for _, s := range readScript(path) {
		text.WriteString(s.source + s.run(conn).String())
	}
	if err := os.WriteFile(path, []byte(text.String()), 0o644); err != nil {
		t.Fatal(err)
	}
}

// startTrivet serves an empty database in this process, and returns its connection string.
func startTrivet(t *testing.T) string { return startTrivetIn(t, "auto") }

func startTrivetIn(t *testing.T, dialect string) string {
	return serveDatabase(t, storagetest.NewFixture(t), dialect)
}

func serveDatabase(t *testing.T, store *storagetest.Fixture, dialect string) string {
	owner := store.AddAccount("ann@example.org")
	pgsql.Must(store.CreateDatabaseIn(t.Context(), dialect, "test", owner.Address, 0))
	listener := pgsql.Must(net.Listen("tcp", "127.0.0.1:0"))
	server := pgwire.New(pgwire.Config{Databases: store.Store, Trusted: true})
	go server.Serve(listener)
	t.Cleanup(func() { server.Shutdown(context.Background()) })
	return fmt.Sprintf("postgres://ann@%s/test?sslmode=disable", listener.Addr())
}

func connect(t *testing.T, address string) *pgconn.PgConn {
	conn := pgsql.Must(pgconn.Connect(t.Context(), address))
	t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

// separator stands between parameters, types and values.
const separator = " | "

// statement is a statement of a script, with its marks and its recorded answer.
type statement struct {
	source           string // as written, with the comments before it and without the answer
	line             int
	sql              string
	params           [][]byte
	withNames        bool   // the names of the columns are part of the answer
	differs, refused string // the reason for a known difference
	recorded         answer
}

func readScript(path string) (script []*statement) {
	var s *statement
	comments, number := "", 0
	for line := range strings.Lines(string(pgsql.Must(os.ReadFile(path)))) {
		number++
		mark, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
		switch {
		case line == "\n" || mark == "--":
			comments += line
			continue
		case slices.Contains([]string{"?", ":", "|", "="}, mark):
			s.recorded.addLine(mark, text)
			continue
		case mark == "":
			s.sql += line
		case mark == "$":
			for value := range strings.SplitSeq(text, separator) {
				s.params = append(s.params, []byte(value))
			}
		case mark == "!names":
			s.withNames = true
		case mark == "!differs":
			s.differs = text
		case mark == "!refused":
			s.refused = text
		default:
			s = &statement{line: number, sql: line}
			script = append(script, s)
		}
		s.source, comments = s.source+comments+line, ""
	}
	return script
}

// run prepares and executes the statement. Parameters are texts without a type, as most drivers
// send them.
func (s *statement) run(conn *pgconn.PgConn) (a answer) {
	ctx := context.Background()
	description, err := conn.Prepare(ctx, "", strings.TrimSpace(s.sql), nil)
	if err != nil {
		return failure(err)
	}
	result := conn.ExecPrepared(ctx, "", s.params, nil, nil).Read()
	if result.Err != nil {
		return failure(result.Err)
	}
	for _, oid := range description.ParamOIDs {
		a.params = append(a.params, typeName(oid))
	}
	for _, field := range description.Fields {
		column := typeName(field.DataTypeOID)
		if s.withNames {
			column = field.Name + " " + column
		}
		a.columns = append(a.columns, column)
	}
	for _, values := range result.Rows {
		var row []string
		for _, value := range values {
			row = append(row, formatValue(value))
		}
		a.rows = append(a.rows, row)
	}
	if tag := result.CommandTag.String(); tag != fmt.Sprint("SELECT ", len(a.rows)) ||
		a.columns == nil {
		a.outcome = tag
	}
	return a
}

// check compares an answer with the recorded one. A known difference that is gone is an error too.
func (s *statement) check(got answer) error {
	switch same := got.equal(s.recorded); {
	case s.recorded.String() == "":
		return errors.New("nothing is recorded; run the test with -record")
	case same && s.differs+s.refused != "":
		return errors.New("the answers agree now; remove the mark")
	case s.refused != "" && (got.state() == "" || got.state() == "XX000"):
		return errors.New("the statement should be refused")
	case s.differs != "" && got.state() != "" && s.recorded.state() == "":
		return errors.New("the statement should be answered")
	case !same && s.differs+s.refused == "":
		return errors.New("the answers differ")
	}
	return nil
}

// answer is all that a client learns from a statement.
type answer struct {
	params, columns []string // their types
	rows            [][]string
	outcome         string // the command tag unless it only counts rows, or "ERROR SQLSTATE text"
	exact           bool   // its values must have the same text as PostgreSQL's
}

func failure(err error) answer {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		panic(err)
	}
	return answer{outcome: "ERROR " + e.Code + " " + e.Message}
}

// state returns the SQLSTATE of a failure, or "".
func (a answer) state() string {
	if words := strings.Fields(a.outcome); len(words) > 1 && words[0] == "ERROR" {
		return words[1]
	}
	return ""
}

func (a *answer) addLine(mark, text string) {
	switch items := strings.Split(text, separator); mark {
	case "?":
		a.params = items
	case ":":
		a.columns = items
	case "|":
		a.rows = append(a.rows, items)
	case "=":
		a.outcome = text
	}
}

func (a answer) String() (text string) {
	write := func(mark string, items ...string) {
		if line := strings.Join(items, separator); line != "" {
			text += mark + " " + line + "\n"
		}
	}
	write("?", a.params...)
	write(":", a.columns...)
	for _, row := range a.rows {
		write("|", row...)
	}
	write("=", a.outcome)
	return text
}

// equal compares failures by SQLSTATE, and allows the differences that hold for all statements.
func (a answer) equal(want answer) bool {
	if want.state() != "" {
		return a.state() == want.state()
	}
	sameRow := func(got, row []string) bool {
		for i, column := range want.columns {
			if a.exact && column != "float8" && got[i] != row[i] ||
				!sameValue(got[i], row[i], column) {
				return false
			}
		}
		return true
	}
	return a.outcome == want.outcome && slices.EqualFunc(a.params, want.params, sameType) &&
		slices.EqualFunc(a.columns, want.columns, sameType) &&
		slices.EqualFunc(a.rows, want.rows, sameRow)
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

// typeName uses pgx's table of types, which does not depend on the code under test. The scripts
// define no types but enums.
func typeName(oid uint32) string {
	if known, ok := pgtype.NewMap().TypeForOID(oid); ok {
		return known.Name
	}
	return "enum"
}

// formatValue quotes a value that would otherwise be ambiguous in a script.
func formatValue(value []byte) string {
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
