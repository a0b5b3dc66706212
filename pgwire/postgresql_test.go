package pgwire

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/seeds"
	"trivet/pgsql/builtin"
	"trivet/pgsql/types"
)

// peer is a real PostgreSQL with a connection to it.
type peer struct {
	postgres.Server
	conn *pgconn.PgConn
}

func startPostgres(t *testing.T) *peer {
	server := postgres.Start(t)
	return &peer{server, must(pgconn.Connect(t.Context(), server.Address))}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// outcome is all that a client learns of a statement.
type outcome struct {
	state           string
	params, columns []types.Type
	rows            [][]any
	err             error
}

func (o outcome) String() string {
	if o.err != nil {
		return o.err.Error()
	}
	return fmt.Sprintf("%s %v -> %v %q", o.state, o.params, o.columns, o.rows)
}

// ask sends parameters as texts without a type, as most drivers do.
func ask(c *pgconn.PgConn, sql string, args [][]byte, format int16) (o outcome) {
	ctx := context.Background()
	d, err := c.Prepare(ctx, "", sql, nil)
	if err != nil {
		return outcome{state: state(err), err: err}
	}

	r := c.ExecPrepared(ctx, "", args, nil, []int16{format}).Read()
	if r.Err != nil {
		return outcome{state: state(r.Err), err: r.Err}
	}

	o.state = r.CommandTag.String()
	for _, oid := range d.ParamOIDs {
		o.params = append(o.params, types.Of(types.OID(oid)))
	}

	for _, f := range d.Fields {
		o.columns = append(o.columns, types.Of(types.OID(f.DataTypeOID)))
	}

	for _, values := range r.Rows {
		row := make([]any, len(values))
		for i, v := range values {
			if v != nil && format == formatBinary {
				row[i] = o.columns[i].Exact().Format(must(decodeBinary(v, o.columns[i].Exact())))
			} else if v != nil {
				row[i] = string(v)
			}
		}

		o.rows = append(o.rows, row)
	}
	return o
}

// The differences that are accepted in any statement. Those of single statements have their reasons
// beside them, in testdata/postgresql.
const (
	textTypes   = "text, varchar, name and enums are one type within expressions"
	floatDigits = "a numeric is stored as a float: it has 15 digits, and places only by its column"
	jsonSpaces  = "JSON keeps the spaces and the order of keys that it was written with"
)

// tally counts the accepted differences by their reasons.
type tally map[string]int

// noDifference accepts none.
var noDifference tally

func (y tally) accept(reason string, applies bool) bool {
	if applies = applies && y != nil; applies {
		y[reason]++
	}
	return applies
}

func (y tally) sameType(a, b types.Type) bool {
	if a.IsArray() && b.IsArray() {
		a, b = a.Element(), b.Element()
	}
	return a == b || y.accept(textTypes, a.IsText() &&
		(b.IsText() || !b.Listed() || b.IsReference()))
}

func (y tally) sameValue(a, b any, t types.Type) bool {
	x, z := types.Float(a), types.Float(b)
	switch {
	case a == b || a == nil || b == nil:
		return a == b
	case t.IsJSON():
		canonical := builtin.All["jsonb"].Call
		return y.accept(jsonSpaces, must(canonical([]any{a})) == must(canonical([]any{b})))
	default:
		scale := cmp.Or(math.Abs(z), 1) // terms that cancel leave their rounding errors
		return y.accept(floatDigits, t.Is(types.Numeric, types.Float8) && math.Abs(x-z) <= 1e-13*scale)
	}
}

func (y tally) same(ours, theirs outcome) bool {
	return ours.state == theirs.state && slices.EqualFunc(ours.params, theirs.params, y.sameType) &&
		slices.EqualFunc(ours.columns, theirs.columns, y.sameType) &&
		slices.EqualFunc(ours.rows, theirs.rows, func(a, b []any) bool {
			for i, t := range theirs.columns {
				if !y.sameValue(a[i], b[i], t) {
					return false
				}
			}
			return true
		})
}

// lines returns those of a file without comments; one that is indented goes on with the one before.
func lines(path string) []string {
	text := strings.ReplaceAll(string(must(os.ReadFile(path))), "\n ", " ")
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool {
		return line == "" || strings.HasPrefix(line, "--")
	})
}

// script gives both the statements of a file. Behind one may stand "-- with a|b", its parameters,
// or "-- differs: reason".
func (y tally) script(t *testing.T, ours, theirs *pgconn.PgConn, name string) {
	for _, line := range lines("testdata/postgresql/" + name) {
		line, reason, differs := strings.Cut(line, " -- differs: ")
		sql, with, _ := strings.Cut(line, " -- with ")
		var args [][]byte
		for arg := range strings.FieldsFuncSeq(with, func(r rune) bool { return r == '|' }) {
			args = append(args, []byte(arg))
		}

		got := ask(ours, sql, args, formatText)
		want := ask(theirs, sql, args, formatText)
		answered := strings.HasSuffix(reason, " refused") && got.err == nil
		if y.same(got, want) == y.accept(reason, differs) || want.state == "42601" || answered {
			t.Errorf("%s (expected to differ: %v)\nours:   %v\ntheirs: %v", line, differs, got,
				want)
		}
	}
}

// generator makes up statements by testdata/postgresql/grammar.txt.
type generator struct {
	*rand.Rand
	rules map[string][]string
	args  [][]byte
}

func newGenerator(seed uint64) *generator {
	g := &generator{Rand: rand.New(rand.NewPCG(seeds.First()+seed, 0)), rules: map[string][]string{}}
	for _, line := range lines("testdata/postgresql/grammar.txt") {
		name, choices, _ := strings.Cut(line, ":")
		for choice := range strings.SplitSeq(choices, ";") {
			g.rules[name] = append(g.rules[name], strings.TrimSpace(choice))
		}
	}
	return g
}

func (g *generator) pick(rule string) string { return g.rules[rule][g.IntN(len(g.rules[rule]))] }

var hole = regexp.MustCompile(`<\w+\??>`)

func (g *generator) expand(kind string, depth int) string {
	form, other := g.pick(kind), g.pick("T")
	if g.rules[kind+" column"] != nil {
		if depth <= 0 {
			return g.pick(kind + " column")
		} else if g.IntN(6) == 0 {
			form, other = g.pick("any"), kind
		}
		form = "(" + form + ")"
	}

	return hole.ReplaceAllStringFunc(strings.ReplaceAll(form, "<T", "<"+other),
		func(hole string) string {
			kind, untyped := strings.CutSuffix(strings.Trim(hole, "<>"), "?")
			if !untyped {
				return g.expand(kind, depth-1-g.IntN(2))
			} else if g.IntN(2) == 0 {
				return "'" + g.pick(kind+" value") + "'"
			}
			g.args = append(g.args, []byte(g.pick(kind+" value")))
			return fmt.Sprint("$", len(g.args))
		})
}

func (y tally) random(t *testing.T, ours, theirs *pgconn.PgConn, seed uint64, count int) {
	g := newGenerator(seed)
	wrong := 0
	refused := 0
	for i := 0; i < count && wrong < 25; i++ {
		g.args = nil
		sql := g.expand("statement", 3)
		format := int16(i % 2)
		got := ask(ours, sql, g.args, format)

		want := ask(theirs, sql, g.args, format)
		if want.err != nil {
			refused++
		}
		if strings.Contains(sql, " IN (") {
			got.params = listedAsVarchar(got.params, want.params)
		}
		if !y.same(got, want) {
			wrong++
			t.Errorf("%s %q\nours:   %v\ntheirs: %v", sql, g.args, got, want)
		}
	}

	if refused > count/20 {
		t.Errorf("PostgreSQL refuses %d of %d statements, so they show little", refused, count)
	}
}

// listedAsVarchar returns our types of parameters without a documented difference: in a list of IN,
// they are text where PostgreSQL's are varchar.
func listedAsVarchar(ours, theirs []types.Type) []types.Type {
	ours = slices.Clone(ours)
	for i := range min(len(ours), len(theirs)) {
		if ours[i].Is(types.Text) && theirs[i].Is(types.Varchar) {
			ours[i] = theirs[i]
		}
	}
	return ours
}

// dumps loads what pg_dump writes, in both of its plain forms, as 'trivet database import' advises.
func (y tally) dumps(t *testing.T, p *peer) {
	must(p.conn.Exec(t.Context(), `CREATE TYPE mood AS ENUM ('fine');
		CREATE TABLE child (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, t int REFERENCES t,
			m mood DEFAULT 'fine', s varchar(9) UNIQUE CHECK (s IN ('a', 'b')));
		CREATE SEQUENCE free; SELECT nextval('free');
		CREATE INDEX ON child (lower(s)); INSERT INTO child (t) VALUES (1);
		CREATE VIEW v AS SELECT c.*, t.d + 1 AS day FROM child c JOIN t ON t.id = c.t`).ReadAll())
	for _, form := range []string{"--format=plain", "--inserts"} {
		f := newFixture(t)
		dump := must(need.Command(t, p.Bin+"/pg_dump", form, p.Address).Output())
		if out, err := f.psql(string(dump), "-1q", "-v", "ON_ERROR_STOP=1", "-f", "-"); err != nil {
			t.Fatalf("%s: %v\n%s", form, err, out)
		}

		ours := f.open("").PgConn()
		for _, sql := range []string{"SELECT * FROM t ORDER BY id", "SELECT * FROM v",
			"INSERT INTO t DEFAULT VALUES RETURNING id", "SELECT nextval('free')",
			"INSERT INTO child DEFAULT VALUES RETURNING *",
			"DELETE FROM t WHERE id = 1", "DELETE FROM t WHERE id > 4"} {
			got := ask(ours, sql, nil, formatText)
			want := ask(p.conn, sql, nil, formatText)
			if !y.same(got, want) {
				t.Errorf("%s: %s\nours:   %v\ntheirs: %v", form, sql, got, want)
			}
		}
	}
}

// TestBesidePostgreSQL gives Trivet and a real PostgreSQL the same statements, and compares the
// types of parameters and columns, the rows, the command tags and the SQLSTATEs.
func TestBesidePostgreSQL(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	p := startPostgres(t)
	accepted := tally{}
	f := newFixture(t)
	ours := f.open("").PgConn()
	accepted.script(t, ours, p.conn, "queries.sql")
	count := int(max(types.Int(os.Getenv("TRIVET_PG_STATEMENTS")), 2000))
	accepted.random(t, ours, p.conn, 1, count*2/3)
	accepted.random(t, f.open("trivet.dialect=postgresql").PgConn(), p.conn, 2, count/3)

	for i, zone := range []string{"Europe/Berlin", "America/St_Johns"} {
		must(p.conn.Exec(t.Context(), "SET TIME ZONE '"+zone+"'").ReadAll())
		accepted.random(t, f.open("timezone="+zone).PgConn(), p.conn, uint64(3+i), count/4)
	}

	accepted.script(t, ours, p.conn, "zones.sql")
	accepted.script(t, ours, p.conn, "sequences.sql")
	accepted.script(t, ours, p.conn, "migrations.sql")
	accepted.dumps(t, p)

	for reason, count := range accepted {
		t.Logf("%5d × %s", count, reason)
	}
}

// TestExactlyBesidePostgreSQL gives the generated statements to a database of the dialect
// postgresql, where no difference is accepted.
func TestExactlyBesidePostgreSQL(t *testing.T) {
	t.Parallel()
	need.FullRun(t)

	ours := newFixtureIn(t, "postgresql").open("").PgConn()
	theirs := startPostgres(t).conn
	both := func(sql string) {
		must(ours.Exec(t.Context(), sql).ReadAll())
		must(theirs.Exec(t.Context(), sql).ReadAll())
	}

	for _, sql := range lines("testdata/postgresql/queries.sql")[:4] { // the tables and their rows
		both(sql)
	}

	count := int(max(types.Int(os.Getenv("TRIVET_PG_STATEMENTS")), 1500))
	for i, zone := range []string{"UTC", "Europe/Berlin", "America/St_Johns"} {
		both("SET TIME ZONE '" + zone + "'")
		noDifference.random(t, ours, theirs, uint64(5+i), count/3)
	}
}

// TestReportsBesidePostgreSQL has the statements of reports and dashboards that SQLite would answer
// differently.
func TestReportsBesidePostgreSQL(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	theirs := startPostgres(t).conn
	tally{}.script(t, newFixture(t).open("").PgConn(), theirs, "reports.sql")
}
