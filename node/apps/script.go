package apps

import (
	"context"
	"iter"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql/syntax"
	"trivet/storage/database"
)

const comment = `--[^\n]*|/\*(?s:.*?)(?:\*/|$)`

var (
	// token matches a semicolon, or a string, quoted name or comment that may contain one.
	token = lazyregexp.New(`;|'[^']*'?|"[^"]*"?|\x60[^\x60]*\x60?|\[[^\]]*\]?|` + comment)
	// tokenOrTag also matches the beginning of a string in dollar quotes.
	tokenOrTag = lazyregexp.New(token.String() + `|\B\$(?:[A-Za-z_]\w*)?\$`)
	blank      = lazyregexp.New(`^(?:[\s;]+|` + comment + `)*`)
)

// statementsOf yields the statements of a script with their line numbers, until ctx ends.
func statementsOf(ctx context.Context, script string) iter.Seq2[int, string] {
	return split(script, func(script string) int { return statementEnd(ctx, script) })
}

// postgreSQLStatements is like statementsOf for PostgreSQL's SQL, which has other quotes.
func postgreSQLStatements(script string) iter.Seq2[int, string] {
	return split(script, func(script string) int {
		first, _, _ := syntax.Cut(script)
		return len(first)
	})
}

// split yields the statements of a script. end returns the length of a script's first statement.
func split(script string, end func(string) int) iter.Seq2[int, string] {
	return func(yield func(int, string) bool) {
		line := 1
		take := func(n int) (taken string) {
			taken, script = script[:n], script[n:]
			line += strings.Count(taken, "\n")
			return taken
		}
		for {
			take(len(blank.FindString(script)))
			if first := line; script == "" || !yield(first, take(end(script))) {
				return
			}
		}
	}
}

func statementEnd(ctx context.Context, script string) int {
	for end := 0; ctx.Err() == nil; {
		at := token.FindStringIndex(script[end:])
		if at == nil {
			break
		}
		semicolon := script[end+at[0]] == ';'
		if end += at[1]; semicolon && database.Complete(script[:end]) { // not inside a trigger
			return end
		}
	}
	return len(script)
}

// The comments by which dbmate, goose, sql-migrate, tern and node-sqlite divide a file.
var (
	upMark   = lazyregexp.New(`(?i)^--[ \t]*up[ \t]*$`)
	bareDown = lazyregexp.New(`(?i)^--[ \t]*down[ \t]*$`)
	downMark = lazyregexp.New(
		`(?i)^--[ \t]*(migrate:down\b|\+(goose|migrate)[ \t]+down\b|-- create above / drop below)`)
)

// upSection returns a migration script without its down section.
func upSection(script string) string {
	for at, up := 0, false; ; {
		found := tokenOrTag.FindStringIndex(script[at:])
		if found == nil {
			return script
		}
		start, text := at+found[0], script[at+found[0]:at+found[1]]
		if downMark.MatchString(text) || up && bareDown.MatchString(text) {
			return script[:start]
		}
		at, up = at+found[1], up || upMark.MatchString(text)
		if end := strings.Index(script[at:], text); text[0] == '$' && end >= 0 {
			at += end + len(text)
		}
	}
}
