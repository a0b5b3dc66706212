package pgsql_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/pgsql/slip"
	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/seeds"
	"trivet/internal/testkit/sqlgen"
	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// harmlessSlips are the kinds of statements that only PostgreSQL refuses, and that may run.
var harmlessSlips = []struct {
	reason  string
	refusal string // matches PostgreSQL's SQLSTATE and message
	sql     string // matches the statement
}{
	{"a subquery needs no alias, as documented", `in FROM must have an alias`, ``},
	{"a string, a row or a parameter without a type gets the one that fits, as documented",
		`42P18|is not unique|unknown|type (interval|numeric)|text \S+ integer|is of type text|record|anonymous composite|unequal number`, `['$]|\(\(|VIEW`},
	{"the terms of a UNION get their common type together, and not in pairs", `22P02`, `UNION|INTERSECT|EXCEPT`},
	{"a function takes more values than PostgreSQL's: any for JSON, NULL for a position, 1 for true, a time after months",
		`function ((array|row)_to_json|generate_subscripts)|22004|22015`, ``},
	{"PostgreSQL cannot plan this FULL JOIN, or sort these whole rows", `0A000 FULL JOIN|ordering operator for type t\b`, ``},
	{"queries of the catalogues check fewer types and functions, as documented",
		`42883|42804|42703|42704|42P01|22P02|21000`, `\bpg_[a-z_]+|information_schema|::regclass|::\w+\), nextval`},
	{"a result repeats its key of GROUP BY or DISTINCT in another spelling",
		`must appear in (the GROUP BY|select list|argument list)`, `GROUP BY .*(AND|[*+]|1)|DISTINCT`},
	{"quotes or further parentheses around a size or a cursor, an operator's schema, and a second !!, AT or LANGUAGE change nothing",
		`at or near|3F000|!!!!|redundant options`, `\bat at\b|timestamp\(\(|\('\d+'\)|FETCH '|OPERATOR\(|!!!!|^DO LANGUAGE`},
	{"an alias that repeats its table's name does not hide the table's schema", `42712|invalid reference`, `\.\w+ \w|app app`},
	{"it fails when the view is read, or the branch of DO is reached", `only one column|42601 (syntax error|unexpected end)`,
		`^CREATE VIEW .*\(SELECT \w+,|^DO .* THEN `},
	{"a subquery without columns has one, which is constant", `same number of columns`, `FROM \(SELECT\s+FROM`},
	{"the rows differ, by sequences that have advanced or by the order of writes in WITH", `23505`, ``},
}

// TestSlipsBesidePostgreSQL damages the recorded statements. Trivet must refuse each that PostgreSQL refuses,
// and must not take for a slip what PostgreSQL accepts. TRIVET_SLIPS sets their number, and spreads them over all
// scripts.
func TestSlipsBesidePostgreSQL(t *testing.T) {
	t.Parallel()
	peer := postgres.Start(t).Address

	paths := []string{"testdata/queries.txt", "testdata/changes.txt", "testdata/postgresql/more-queries.txt"}
	if os.Getenv("TRIVET_SLIPS") != "" {
		paths = append(pgsql.Must(filepath.Glob("testdata/*.txt")), pgsql.Must(filepath.Glob("testdata/postgresql/*.txt"))...)
	}
	wanted := pgsql.Must(strconv.Atoi(cmp.Or(os.Getenv("TRIVET_SLIPS"), "1500")))

	statements := 0
	for _, path := range paths {
		statements += len(sqlscript.Read(path))
	}

	var total slipCounts
	t.Cleanup(func() {
		t.Logf("%d damaged statements; PostgreSQL refuses %d; of those %d run in Trivet, and are harmless; %d slips have another SQLSTATE",
			total.damaged.Load(), total.refused.Load(), total.harmless.Load(), total.otherState.Load())
	})

	for i, path := range paths {
		t.Run(strings.ReplaceAll(strings.TrimPrefix(path, "testdata/"), "/", "-"), func(t *testing.T) {
			t.Parallel()
			database := fmt.Sprint("slips", i)
			ask(t, connect(t, peer), "CREATE DATABASE "+database)
			c := slipComparison{t, &total, connect(t, peer+" dbname="+database), connectForSlips(t, startTrivetIn(t, "postgresql"))}

			// Some statements cannot be compared, so the others get more than their share.
			c.runScript(path, uint64(i), 1.5*float64(wanted)/float64(statements))
		})
	}
}

type slipCounts struct{ damaged, refused, harmless, otherState atomic.Int64 }

type slipComparison struct {
	t      *testing.T
	total  *slipCounts
	peer   *pgconn.PgConn
	trivet *slipConn
}

// A slipOutcome has the answers of both systems to a statement.
type slipOutcome struct {
	sql          string
	peer, trivet sqlscript.Answer
	isSlip       bool // Trivet has refused it for a slip
}

// outlastsRollback has the verbs of the statements that cannot be tried in a transaction.
var outlastsRollback = syntax.NewKeywords("BEGIN START COMMIT END ROLLBACK ABORT PREPARE DEALLOCATE VACUUM")

var changeVerbs = syntax.NewKeywords("INSERT UPDATE DELETE")

// runScript runs a script in both systems, and before each statement about perStatement damaged copies.
func (c slipComparison) runScript(path string, stream uint64, perStatement float64) {
	r := seeds.Rand(stream)
	for _, s := range sqlscript.Read(path) {
		if s.Refused != "" && strings.HasPrefix(s.SQL, "CREATE VIEW") { // only the peer's tables would have it as a dependent
			continue
		}

		var outcomes []slipOutcome
		isAlone := c.peer.TxStatus() == 'I' && c.trivet.TxStatus() == 'I' && !outlastsRollback.Has(syntax.Verb(s.SQL))
		for left := perStatement; isAlone && s.Recorded.State() == "" && r.Float64() < left; left-- {
			outcomes = append(outcomes, c.try(&sqlscript.Statement{SQL: sqlgen.Damage(r, s.SQL), Params: s.Params}))
		}

		whole := slipOutcome{sql: s.SQL, peer: s.Run(c.peer)}
		whole.trivet, whole.isSlip = c.trivet.run(s)
		if isChange := changeVerbs.Has(syntax.Verb(s.SQL)); isChange && s.Refused+s.Differs == "" && whole.peer.State() != whole.trivet.State() {
			c.t.Logf("the rows differ from line %d on, as after sequences have advanced differently: got %s, want %s", s.Line, whole.trivet, whole.peer)
			return
		}
		if whole.peer.State() == "" {
			c.judge(whole, whole)
		}
		if whole.peer.State() != "" || whole.trivet.State() != "" {
			continue
		}

		for _, o := range outcomes {
			c.total.damaged.Add(1)
			c.judge(o, whole)
		}
	}
}

// incomparable matches the errors that do not judge a statement: a recursion has lost its end, the test's own
// transaction is in the way, or the peer lacks a role. Trivet takes any role in OWNER TO, as dumps need.
var incomparable = regexp.MustCompile(`^ERROR (57014|25001|42704 role )`)

// try runs a statement in both systems, and rolls it back.
func (c slipComparison) try(s *sqlscript.Statement) (o slipOutcome) {
	const begin = "BEGIN; SET LOCAL statement_timeout = '2s'; SET LOCAL client_min_messages = warning"
	o.sql = s.SQL

	ask(c.t, c.peer, begin)
	o.peer = s.Run(c.peer)
	ask(c.t, c.peer, "ROLLBACK")
	if incomparable.MatchString(o.peer.Outcome) {
		return slipOutcome{}
	}

	ask(c.t, c.trivet.PgConn, begin)
	o.trivet, o.isSlip = c.trivet.run(s)
	if o.trivet.State() == "XX000" || c.trivet.IsClosed() {
		c.t.Fatalf("%s\ngot the crash %s", s.SQL, o.trivet)
	}
	ask(c.t, c.trivet.PgConn, "ROLLBACK")
	return o
}

// hasBody matches the statements with a body, of which PostgreSQL checks only a part before it runs.
var hasBody = regexp.MustCompile(`(?i)^DO |plpgsql`)

// judge checks an outcome. whole is that of the statement without its slip.
func (c slipComparison) judge(o, whole slipOutcome) {
	if o.peer.State() == "" {
		if o.isSlip && (o.sql == whole.sql || !hasBody.MatchString(o.sql)) {
			c.t.Errorf("%s\nPostgreSQL accepts this, but got %s", strings.TrimSpace(o.sql), o.trivet)
		}
		return
	}

	c.total.refused.Add(1)
	switch {
	case o.isSlip && o.trivet.State() != o.peer.State():
		c.total.otherState.Add(1)
		c.t.Logf("%s\nPostgreSQL gives %s, and Trivet %s", strings.TrimSpace(o.sql), o.peer.Outcome, o.trivet.Outcome)
	case o.trivet.State() != "":
	case isHarmless(o):
		c.total.harmless.Add(1)
	default:
		c.t.Errorf("%s\ngot no error for %q; PostgreSQL: %s",
			strings.TrimSpace(o.sql), aroundSlip(o.sql, whole.sql), o.peer.Outcome)
	}
}

// aroundSlip returns the part of a damaged statement in which it begins to differ from the whole one.
func aroundSlip(damaged, whole string) string {
	at := 0
	for at < min(len(damaged), len(whole)) && damaged[at] == whole[at] {
		at++
	}
	return damaged[max(at-25, 0):at] + "»" + strings.TrimSpace(damaged[at:min(at+25, len(damaged))])
}

func isHarmless(o slipOutcome) bool {
	for _, kind := range harmlessSlips {
		if regexp.MustCompile(kind.refusal).MatchString(o.peer.Outcome) && regexp.MustCompile("(?s)"+kind.sql).MatchString(o.sql) {
			return true
		}
	}
	return false
}

// slipConn is a connection that knows whether its last error was that for a slip.
type slipConn struct {
	*pgconn.PgConn
	isSlip bool
}

func connectForSlips(t *testing.T, address string) *slipConn {
	c := &slipConn{}
	config := pgsql.Must(pgconn.ParseConfig(address))
	config.OnPgError = func(_ *pgconn.PgConn, e *pgconn.PgError) bool {
		c.isSlip = e.Detail == slip.Detail
		return e.Severity != "FATAL"
	}

	c.PgConn = pgsql.Must(pgconn.ConnectConfig(t.Context(), config))
	t.Cleanup(func() { c.Close(context.Background()) })
	return c
}

func (c *slipConn) run(s *sqlscript.Statement) (a sqlscript.Answer, isSlip bool) {
	c.isSlip = false
	a = s.Run(c.PgConn)
	return a, c.isSlip
}
