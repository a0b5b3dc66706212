package compat

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

type statement struct {
	sql    string
	params [][]byte
}

// storesRandomValues lists the scripts whose tables differ in each run. Their statements' answers do not.
var storesRandomValues = []string{"defaults.txt", "passwords.txt", "reports.sql"}

// randomTables lists the only such tables and views of other scripts.
var randomTables = map[string][]string{"draws.txt": {"picked"}, "nestings.txt": {"voucher"}, "plans.txt": {"draw", "raffle", "ticket"}}

func sqlPrograms(t *testing.T, in inputs) (programs []program) {
	for _, source := range []struct {
		paths, dialect string
		split          func(string) []statement
	}{
		{`pgsql/testdata/[^/]+\.txt`, "auto", splitLines},
		{`pgsql/testdata/postgresql/.+\.txt`, "postgresql", splitLines},
		{`pgwire/testdata/postgresql/(migrations|queries|reports|sequences)\.sql`, "auto", splitLines},
		{`pgwire/testdata/(released|dump/auto)\.sql`, "auto", splitAtSemicolons},
		{`pgwire/testdata/dump/postgresql\.sql`, "postgresql", splitAtSemicolons},
		{`cmd/trivet/demo/.+\.sql`, "postgresql", splitAtSemicolons},
		{`test/.*sqllogic/.+\.test`, "sqlite", splitRecords},
		{`more/sql/.+`, "postgresql", splitAtSemicolons},
	} {
		for _, name := range in.find(t, source.paths) {
			script := source.split(in[name])
			if len(script) == 0 {
				t.Fatalf("%s has no statements", name)
			}
			programs = append(programs, scriptPrograms(name, source.dialect, script)...)
		}
	}
	return programs
}

// scriptPrograms puts the upgrade before a script, between its definitions and their use, and after
// it. The last two drop nothing, so that all definitions meet the later release.
func scriptPrograms(name, dialect string, script []statement) []program {
	var definitions, uses, both []statement
	for _, st := range script {
		switch syntax.Verb(st.sql) {
		case "DROP":
			continue
		case "CREATE", "ALTER":
			definitions = append(definitions, st)
		case "SET", "RESET":
			definitions = append(definitions, st)
			uses = append(uses, st)
		default:
			uses = append(uses, st)
		}
		both = append(both, st)
	}

	usesMail := slices.ContainsFunc(script, func(st statement) bool { return strings.Contains(st.sql, "mail_outbox") })
	around := func(before, after []statement) program {
		store := func(s *session) {
			s.Command("", "database", "add", s.id, "--dialect", dialect)
			if usesMail {
				s.addAccount()
				s.Command("", "database", "outbox", s.id, "--send-from", s.address())
				s.Command("", "database", "inbox", s.id, s.address())
			}
			s.runScript(s.id, before)
		}
		run := func(s *session) {
			s.runScript(s.id, after)
			if !slices.Contains(storesRandomValues, path.Base(name)) {
				s.observeTables(s.id, randomTables[path.Base(name)]...)
			}
		}
		return program{name, store, run}
	}
	return []program{around(nil, script), around(definitions, uses), around(both, uses)}
}

// splitLines reads the formats of pgsql/testdata and pgwire/testdata/postgresql, in which indented
// lines continue a statement.
func splitLines(text string) (script []statement) {
	for line := range strings.Lines(text) {
		last := len(script) - 1
		switch line[0] {
		case '\n', '-', '!', '?', ':', '|', '=': // comments and recorded answers
		case ' ':
			script[last].sql += line
		case '$':
			script[last].params = splitParams(line[2:], " | ")
		default:
			script = append(script, statement{sql: line})
		}

		line, _, _ = strings.Cut(line, " -- differs: ")
		if _, params, ok := strings.Cut(line, " -- with "); ok {
			script[len(script)-1].params = splitParams(params, "|")
		}
	}
	return script
}

func splitParams(line, separator string) [][]byte {
	return bytes.Split([]byte(strings.TrimSuffix(line, "\n")), []byte(separator))
}

func splitAtSemicolons(text string) (script []statement) {
	for syntax.Verb(text) != "" {
		next, rest := syntax.Next(pgsql.Mixed, text)
		first := next.Source
		script = append(script, statement{sql: first})
		text = rest
	}
	return script
}

// splitRecords reads the format of sqllogictest.
func splitRecords(text string) (script []statement) {
	for record := range strings.SplitSeq(text, "\n\n") {
		head, body, _ := strings.Cut(record, "\n")
		if strings.HasPrefix(head, "statement") || strings.HasPrefix(head, "query") {
			sql, _, _ := strings.Cut(body, "\n----")
			script = append(script, statement{sql: sql})
		}
	}
	return script
}

func (s *session) runScript(database string, script []statement) {
	conn, err := s.ConnectSQL(database)
	s.must(err)
	defer conn.Close(s.T.Context())

	for _, st := range script {
		s.observe(st.sql, s.answer(conn, st))
	}
}

// observeTables reads all tables and views, except the random ones and those of mail, which change by themselves.
func (s *session) observeTables(database string, random ...string) {
	const list = `SELECT table_schema, table_name FROM information_schema.tables
		WHERE table_schema NOT IN ('pg_catalog', 'information_schema', 'mail') AND table_name NOT LIKE 'mail%box%'`

	conn, err := s.ConnectSQL(database)
	s.must(err)
	defer conn.Close(s.T.Context())

	tables := conn.ExecParams(s.T.Context(), list, nil, nil, nil, nil).Read()
	s.must(tables.Err)

	for _, row := range tables.Rows {
		if slices.Contains(random, string(row[1])) {
			continue
		}

		table := strings.TrimPrefix(pgx.Identifier{string(row[0]), string(row[1])}.Sanitize(), `"public".`)
		s.observe("rows of "+table, s.answer(conn, statement{sql: "SELECT * FROM " + table}))
	}
}

// answer returns the tag, columns and rows of a statement, or its SQLSTATE.
func (s *session) answer(conn *pgconn.PgConn, st statement) string {
	ctx, cancel := context.WithTimeout(s.T.Context(), patience)
	defer cancel()

	result := conn.ExecParams(ctx, st.sql, st.params, nil, nil, nil).Read()
	if refusal, ok := errors.AsType[*pgconn.PgError](result.Err); ok && !conn.IsClosed() {
		return "SQLSTATE " + refusal.Code
	}
	if result.Err != nil {
		s.T.Fatalf("%s: %s: %v", s.Program(), st.sql, result.Err)
	}

	words := []string{result.CommandTag.String()}
	for _, column := range result.FieldDescriptions {
		words = append(words, fmt.Sprintf("%s:%d", column.Name, column.DataTypeOID))
	}

	var rows []string
	for _, row := range result.Rows {
		rows = append(rows, formatRow(row))
	}
	if !strings.Contains(strings.ToUpper(st.sql), "ORDER BY") {
		slices.Sort(rows)
	}
	return strings.Join(append(words, rows...), " ")
}

func formatRow(row [][]byte) string {
	values := make([]string, len(row))
	for i, value := range row {
		values[i] = "NULL"
		if value != nil {
			values[i] = strconv.Quote(string(value))
		}
	}
	return fmt.Sprint(values)
}

// observeMail reads the columns of the program's account from a view of the database mail.
func (s *session) observeMail(view, columns string) {
	query := fmt.Sprintf("SELECT %s FROM %s WHERE account = '%s' ORDER BY %[1]s", columns, view, s.address())
	s.observe("rows of mail."+view, s.queryMail(query))
}

// queryMail returns the result of a query on the database mail, as CSV.
func (s *session) queryMail(query string) string {
	out, err := s.Exec(s.T.Context(), "sql", "--data", s.Data, "-d", "mail", "--dialect", "sqlite", "--csv", "-c", query).CombinedOutput()
	if err != nil {
		s.T.Fatalf("%s: %v: %s", query, err, out)
	}
	return string(out)
}
