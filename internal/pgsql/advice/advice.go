// Package advice proposes how to correct a statement that has failed: by the nearest name, the database that has
// the table, or the form that the dialect takes. The console and the shell add that to an error. It asks with the
// user's own sessions, so it names nothing that the user could not list.
package advice

import (
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Failure is the error of a script.
type Failure struct {
	Script               string
	Position             int // of the error in Script, in bytes; 0 if it is unknown
	State, Message, Hint string
	Database             string
	PostgreSQL           bool // the script was read in that dialect
}

// Databases gives access to the databases of a user. A method that fails returns nothing, which only costs advice.
type Databases interface {
	// Names lists the databases.
	Names() []string
	// Query runs one of two queries in a database, according to its dialect, and returns the rows as texts.
	Query(database, inPostgreSQL, inSQLite string) [][]string
}

// maxStatement is the size in bytes of the longest statement that gets advice.
const maxStatement = 64 << 10

// Hint returns the hint to show with a failure, which may be its own.
func Hint(f Failure, in Databases) string {
	if !strings.HasPrefix(f.State, "42") && f.State != "22P02" || f.State == "42501" {
		return f.Hint
	}

	a := adviser{Failure: f, in: in, statement: f.failedStatement()}
	if len(a.statement) > maxStatement {
		return f.Hint
	}

	a.tokens = syntax.Tokens(a.statement)
	for _, advise := range []func() string{a.ofForm, a.ofDate, a.ofQuotes, a.ofName, a.ofSyntax} {
		if hint := advise(); hint != "" && strings.HasSuffix(f.Hint, mailview.DialectHint) {
			return hint + "; " + mailview.DialectHint
		} else if hint != "" {
			return hint
		}
	}
	return f.Hint
}

type adviser struct {
	Failure
	in        Databases
	statement string
	tokens    []syntax.Token
}

// failedStatement returns the statement at the position of the error, or else the whole script.
func (f Failure) failedStatement() string {
	lexical := pgsql.Mixed
	if f.PostgreSQL {
		lexical = pgsql.PostgreSQL
	}

	s, rest := syntax.Next(lexical, f.Script)
	if f.Position == 0 && syntax.Verb(rest) != "" && !f.isSyntaxError() {
		s = syntax.Read(lexical, f.Script)
	}
	for rest != "" && f.Position >= len(f.Script)-len(rest) {
		s, rest = syntax.Next(lexical, rest)
	}
	return dialect.Number(&s).SQL
}

func (f Failure) isSyntaxError() bool { return f.State == "42601" }

// at returns a token, or an empty one beyond either end.
func (a adviser) at(i int) syntax.Token {
	if i < 0 || i >= len(a.tokens) {
		return syntax.Token{}
	}
	return a.tokens[i]
}

// match returns the first group of a pattern that has matched in the message, or "".
func (a adviser) match(pattern *lazyregexp.Regexp) string {
	if groups := pattern.FindStringSubmatch(a.Message); groups != nil {
		return strings.Join(groups[1:], "")
	}
	return ""
}
