package apps

import (
	"context"
	"iter"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// statementsOf is [split] for SQLite's dialect.
func statementsOf(ctx context.Context, script string) iter.Seq2[int, string] {
	return split(ctx, pgsql.SQLite, script)
}

// split yields the statements of a script with their line numbers, until ctx ends.
func split(ctx context.Context, d pgsql.Dialect, script string) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		for line := 1; ctx.Err() == nil; {
			s, rest := syntax.Next(d, script)
			if s.Verb == "" || !yield(line+strings.Count(s.Source[:s.Start], "\n"), s.Source[s.Start:]) {
				return
			}

			line += strings.Count(s.Source, "\n")
			script = rest
		}
	}
}

// The comments by which dbmate, goose, sql-migrate, tern and node-sqlite divide a file.
var (
	upMark   = lazyregexp.New(`(?i)^--[ \t]*up[ \t]*$`)
	bareDown = lazyregexp.New(`(?i)^--[ \t]*down[ \t]*$`)
	downMark = lazyregexp.New(
		`(?i)^--[ \t]*(migrate:down\b|\+(goose|migrate)[ \t]+down\b|-- create above / drop below)`)
)

// upSection returns a migration script without its down section.
func upSection(d pgsql.Dialect, script string) string {
	up := false
	for t := range syntax.Lex(d, script) {
		if t.Kind != syntax.Comment {
			continue
		}

		text := strings.TrimSuffix(t.Text, "\r")
		if downMark.MatchString(text) || up && bareDown.MatchString(text) {
			return script[:t.Pos]
		}
		up = up || upMark.MatchString(text)
	}
	return script
}
