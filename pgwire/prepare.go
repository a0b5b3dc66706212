package pgwire

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// prepareSQL runs PREPARE name [(types)] AS statement.
func (s *session) prepareSQL(ctx context.Context, stmt *statement) error {
	tokens := stmt.Tokens()
	if len(tokens) > 1 && tokens[1].Is("TRANSACTION") {
		return &storage.SQLError{State: "0A000", Message: "prepared transactions are not supported", Hint: "COMMIT is durable on a majority of the nodes when it returns"}
	}

	as := slices.IndexFunc(tokens, func(t syntax.Token) bool { return t.Is("AS") })
	if as < 2 {
		return &storage.SQLError{State: "42601", Message: "write PREPARE name AS statement"}
	}

	text := stmt.Text[tokens[as].End():]
	var listed []string
	if as > 4 && s.databaseIsPostgreSQL() {
		listed = typeNames(stmt.Text[tokens[2].End():tokens[as-1].Pos])
		text = castParameters(text, listed)
	}

	prepared := s.newStatement(text)
	prepared.listedParams = int32(len(listed))
	return s.prepare(ctx, s.objectName(tokens[1]), prepared)
}

// typeNames splits a list of types.
func typeNames(list string) (names []string) {
	from, depth := 0, 0
	for t := range syntax.Scan(list + ",") {
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case t.Is(",") && depth == 0:
			names, from = append(names, list[from:t.Pos]), t.End()
		}
	}
	return names
}

// castParameters casts the parameters of a statement to the named types.
func castParameters(sql string, names []string) string {
	var out strings.Builder
	end := 0
	for t := range syntax.Scan(sql) {
		if i, _ := strconv.Atoi(t.Text[1:]); t.Kind == syntax.Parameter && i >= 1 && i <= len(names) &&
			out.Len() <= syntax.MaxSize {
			out.WriteString(sql[end:t.Pos] + "(" + t.Text + "::" + names[i-1] + ")")
			end = t.End()
		}
	}
	return out.String() + sql[end:]
}

// expand resolves EXECUTE name [(values)] to the prepared statement, with the values substituted
// for its parameters. It returns any other statement unchanged.
func (s *session) expand(stmt *statement) (*statement, error) {
	if stmt.Verb != "EXECUTE" {
		return stmt, nil
	}

	tree, err := stmt.Parse(s.executor.namespace)
	if err != nil {
		return nil, err
	}

	call := tree.Root.(*syntax.Call)
	if stmt, err = s.statement(call.Name.Name); err != nil {
		return nil, err
	}

	if err := slip.Refuse(tree); err != nil {
		return nil, err
	}
	if err := s.checkArguments("42601", len(call.Args), max(len(stmt.params), int(stmt.listedParams))); err != nil {
		return nil, err
	}

	args, with := s.argumentsFor(stmt, tree, call)
	var out strings.Builder
	end := 0
	for t := range syntax.Scan(stmt.Text) {
		if t.Kind != syntax.Parameter || t.Is("?") || out.Len() > syntax.MaxSize {
			continue
		}

		i, err := strconv.Atoi(t.Text[1:])
		if err != nil || i < 1 || i > len(call.Args) {
			return nil, pgsql.Errorf("42601",
				"wrong number of parameters for prepared statement %q",
				call.Name.Name)
		}

		out.WriteString(stmt.Text[end:t.Pos] + "(" + args[i-1] + ")")
		end = t.End()
	}

	text := out.String() + stmt.Text[end:]
	if with != nil {
		text = syntax.PrependWith(strings.Join(with, ", "), text)
	}
	return s.newStatement(text), nil
}

var verbsAfterWith = syntax.NewKeywords("SELECT VALUES WITH INSERT UPDATE DELETE MERGE")

// argumentsFor returns the SQL of the arguments of an EXECUTE. In a postgresql database, one that calls a
// function reads a CTE from with, so that the function runs once and not for each use or row.
func (s *session) argumentsFor(prepared *statement, tree *syntax.Tree, call *syntax.Call) (args, with []string) {
	mayShare := s.lexicalDialect() == pgsql.PostgreSQL && verbsAfterWith.Has(prepared.Verb)
	for i, arg := range call.Args {
		sql := tree.Text(arg)
		if mayShare && callsFunction(tree.Tokens[arg.Extent().From:arg.Extent().To]) {
			name := "pg_argument" + strconv.Itoa(i+1)
			with = append(with, name+`("?column?") AS MATERIALIZED (SELECT `+sql+")")
			// ANY would take a bare subquery for its list of rows.
			sql = `CASE WHEN false THEN NULL ELSE (SELECT "?column?" FROM ` + name + ") END"
		}
		args = append(args, sql)
	}
	return args, with
}

var constructors = syntax.NewKeywords("ROW CAST")

// callsFunction reports whether an expression may call a function.
func callsFunction(tokens []syntax.Token) bool {
	for i := 1; i < len(tokens); i++ {
		name := tokens[i-1]
		if tokens[i].Is("(") && name.Kind != syntax.Symbol && !constructors.Has(name.Text) {
			return true
		}
	}
	return false
}
