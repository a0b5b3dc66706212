package pgsql_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/seeds"
	"trivet/internal/testkit/sqlscript"
)

// savedFile returns a COPY, and a file for it as an editor or a spreadsheet may have saved it.
func savedFile(r *rand.Rand) (statement, file string) {
	pick := func(from ...string) string { return from[r.IntN(len(from))] }
	rarely := func(usual string, others ...string) string {
		if r.IntN(8) > 0 {
			return usual
		}
		return pick(others...)
	}

	columns := pick("a", "a,b", "a,b", "b,a")
	delimiter := pick(",", ";", "\t")
	options := "DELIMITER '" + delimiter + "'" + rarely("", ", NULL 'NULL'", ", NULL ''") +
		pick("", "", ", ENCODING 'WIN1252'", ", ENCODING 'latin1'")
	fields := []string{"Ann", "", " x ", "Zoë", "NULL", `\N`, `C:\temp`, `""`, `"NULL"`, `"say ""hi"""`}
	odd := []string{"caf\xe9", "\x80 5", "\x81", "a\x00", `5" disk`, `\.`, `a\`, `\101\x41\u0041`, `\351`, "\x1a", `"a\"b"`}
	if r.IntN(3) > 0 {
		options += ", FORMAT csv" + pick("", "", ", FORCE_NULL (a)") + rarely("", `, ESCAPE '\'`, `, QUOTE ''''`)
		fields = append(fields, "\"two\nlines\"", "\"two\r\nlines\"", "\"two\rlines\"", `"a`+delimiter+`b"`, ` "a" b`)
	}

	end := pick("\n", "\r\n", "\r")
	file = rarely("", "\ufeff")
	if r.IntN(2) == 0 {
		options += ", HEADER " + rarely("true", "match")
		file += strings.ReplaceAll(columns, ",", delimiter) + end
	}
	for range r.IntN(4) {
		var row []string
		for range strings.SplitSeq(columns, ",") {
			row = append(row, rarely(pick(fields...), odd...))
		}
		file += strings.Join(row, delimiter) + rarely(end, "\n", "\r\n", "\r", end+end, delimiter+end)
	}
	file += rarely("", `\.`+end)
	file = rarely(file, strings.TrimSuffix(file, end))
	return "COPY t (" + columns + ") FROM STDIN (" + options + ")", file
}

// TestCopyBesidePostgreSQL wants the same rows from a file, or an error from both. Trivet may also refuse an end
// marker within a line of the text format, at which PostgreSQL 15 cuts the line. If a final end marker lacks
// its line end, which PostgreSQL refuses, Trivet may load all the rows that PostgreSQL loads without the marker.
// Where PostgreSQL refuses LF beside CR LF, Trivet loads what PostgreSQL does with LF alone.
func TestCopyBesidePostgreSQL(t *testing.T) {
	need.FullRun(t)
	t.Parallel()

	peer := connect(t, postgres.Start(t).Address)
	conn := connect(t, startTrivetIn(t, "postgresql"))
	const table = "CREATE TABLE t (a text, b text)"
	ask(t, peer, table)
	ask(t, conn, table)

	r := seeds.Rand(0)
	loaded := 0
	for range generated() {
		statement, file := savedFile(r)
		got, refusal := load(t, conn, statement, file)
		want, err := load(t, peer, statement, file)
		isMixed := refusal == nil && otherLineEnd.MatchString(fmt.Sprint(err))
		if isMixed {
			file = withLF(statement, file)
			want, err = load(t, peer, statement, file)
		}
		if rows, isMarked := strings.CutSuffix(file, `\.`); isMarked && err != nil && refusal == nil {
			want, _ = load(t, peer, statement, rows)
		}
		if isMixed { // withLF changes quoted values too
			got, want = withoutCR.Replace(got), withoutCR.Replace(want)
		}

		if refusal == nil {
			loaded++
		} else if strings.Contains(refusal.Error(), "end marker") && strings.Contains(file, `\.`) && !strings.Contains(statement, "csv") {
			continue
		}
		if got != want {
			t.Errorf("%s %q\n got %q (%v)\nwant %q", statement, file, got, refusal, want)
		}
	}
	t.Logf("%d of %d files were loaded", loaded, generated())
	if loaded < generated()/2 {
		t.Errorf("%d of %d files were loaded, want half", loaded, generated())
	}
}

var (
	otherLineEnd = regexp.MustCompile("carriage return|newline")
	withoutCR    = strings.NewReplacer("\r", "", `\r`, "")
)

// withLF replaces each CR LF of a file that no backslash escapes.
func withLF(statement, file string) string {
	if strings.Contains(statement, "csv") {
		return strings.ReplaceAll(file, "\r\n", "\n")
	}
	return strings.NewReplacer("\\\r", "\\\r", "\r\n", "\n").Replace(file)
}

func TestCopyTakesLFBesideCRLF(t *testing.T) {
	t.Parallel()
	conn := connect(t, startTrivetIn(t, "postgresql"))
	ask(t, conn, "CREATE TABLE t (a text, b text)")

	for _, format := range []string{"csv", "text"} {
		statement := "COPY t FROM STDIN (HEADER, DELIMITER ',', FORMAT " + format + ")"
		rows, err := load(t, conn, statement, "a,b\n1,x\n2,y\n")
		if err != nil {
			t.Fatal(err)
		}

		for file, want := range map[string]string{
			"a,b\n1,x\r\n2,y\r\n":      rows,
			"a,b\r\n1,x\n2,y\r\n\\.\n": rows,
			"a,b\n1,x\r2,y\n":          "class 22",
			"a,b\r1,x\r\n2,y\r":        "class 22",
		} {
			if got, err := load(t, conn, statement, file); got != want {
				t.Errorf("%s %q: got %q (%v), want %q", format, file, got, err, want)
			}
		}
	}
}

// load returns the rows that a COPY stores, or the class of its error.
func load(t *testing.T, conn *pgconn.PgConn, statement, file string) (string, error) {
	ask(t, conn, "BEGIN")
	defer ask(t, conn, "ROLLBACK")

	tag, err := conn.CopyFrom(t.Context(), strings.NewReader(file), statement)
	if err != nil {
		return "class " + sqlscript.Failure(err).State()[:2], err
	}

	// withLF turns "two\r\nlines" into "two\nlines", which sorts elsewhere. So a CR only breaks ties.
	const query = `SELECT a, a IS NULL, b, b IS NULL FROM t
		ORDER BY replace(a, chr(13), '') COLLATE "C", replace(b, chr(13), '') COLLATE "C", a COLLATE "C", b COLLATE "C"`
	return fmt.Sprint(tag, rowsOf(t, conn, query)), nil
}
