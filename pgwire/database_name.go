package pgwire

import (
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
)

// namesSettings lists the statements in which a name of three parts is that of a setting.
var namesSettings = syntax.NewKeywords("SET RESET SHOW")

// withoutDatabase returns a statement in whose text DATABASE.schema.name has lost the name of the session's
// database. Spaces keep the rest in its place.
func (s *session) withoutDatabase(stmt syntax.Statement) syntax.Statement {
	database := s.databaseAlias()
	if !precedesDot(stmt.Text, database) || namesSettings.Has(stmt.Verb) {
		return stmt
	}

	text, tokens := []byte(stmt.Text), stmt.Tokens()
	for i := 0; i+4 < len(tokens); i++ {
		if s.beginsWithDatabase(tokens[i:]) && (i == 0 || !tokens[i-1].Is(".")) {
			from, to := tokens[i].Pos, tokens[i+1].End()
			copy(text[from:], strings.Repeat(" ", to-from))
		}
	}

	shortened := syntax.Read(stmt.Dialect, string(text))
	shortened.Source = stmt.Source
	return shortened
}

// beginsWithDatabase reports whether five or more tokens begin with the session's database and two more names.
// If a schema has the database's name, schema.table.column keeps its meaning.
func (s *session) beginsWithDatabase(tokens []syntax.Token) bool {
	first := tokens[0]
	isName := first.Kind == syntax.Word || first.Kind == syntax.Quoted
	if !isName || first.Folded() != s.databaseAlias() || !tokens[1].Is(".") || !tokens[3].Is(".") {
		return false
	}
	if len(tokens) > 5 && tokens[5].Is(".") || !s.databaseIsPostgreSQL() {
		return true
	}

	defer s.executorFor(s.executor.ctx) // that of a running statement, or of one that has ended
	in, err := s.executorFor(s.server.ctx).Schema()
	if err != nil || !in.Path.Exists(first.Folded()) { // the statement reports an error itself
		return true
	}

	table, _ := in.Relation(namespace.Join(first.Folded(), tokens[2].Folded()))
	return table == nil && in.Path.Exists(tokens[2].Folded())
}

// precedesDot reports whether a text has a name before a dot, in any case and perhaps in quotes. It spares most
// statements their tokens.
func precedesDot(text, name string) bool {
	for at := 0; ; at++ {
		next := strings.IndexByte(text[at:], '.')
		if next < 0 {
			return false
		}

		at += next
		before := strings.TrimSuffix(strings.TrimRight(text[:at], " \t\r\n"), `"`)
		if len(before) >= len(name) && strings.EqualFold(before[len(before)-len(name):], name) {
			return true
		}
	}
}
