package sql

import (
	"errors"
	"regexp"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// locatedError is an error at a known place of the editor's text. Other errors may have offsets in
// SQL that the console has added.
type locatedError struct {
	error
	position int // in bytes
}

func (e locatedError) Unwrap() error { return e.error }

// missingName matches the errors that SQLite may give without an offset.
var missingName = regexp.MustCompile(`(?:^no such \w+: (?:\w+\.)?| has no column named )(.+)$`)

// locate adds its place in script to an error of the first statement in rest, which ends script.
func (q query) locate(err error, script, rest string) error {
	problem, ok := errors.AsType[*storage.SQLError](err)
	if !ok {
		return err
	}

	start := len(script) - len(rest)
	if problem.Offset > 0 {
		return locatedError{err, min(start+problem.Offset-1, len(script))}
	}

	statement, following := syntax.Next(q.lexicalDialect(), rest)
	name := missingName.FindStringSubmatch(problem.Message)
	isOneOfSeveral := start > 0 || syntax.VerbIn(statement.Dialect, following) != ""
	for t := range syntax.Scan(statement.Text) {
		if name == nil && isOneOfSeveral || name != nil && strings.EqualFold(t.Value(), name[1]) {
			return locatedError{err, start + t.Pos}
		}
	}
	return err
}

// mark shows where an error is.
type mark struct {
	Line, Column         int    // from 1
	Before, Token, After string // the text of the line
	Index                int    // in the textarea's value, as JavaScript counts
}

// markAt returns the mark for the token at a byte position of script.
func markAt(script string, position int) *mark {
	before := strings.ReplaceAll(script[:position], "\r\n", "\n")
	m := &mark{Line: strings.Count(before, "\n") + 1, Index: len(utf16.Encode([]rune(before)))}
	m.Before = before[strings.LastIndexByte(before, '\n')+1:]
	m.Column = utf8.RuneCountInString(m.Before) + 1

	m.After, _, _ = strings.Cut(script[position:], "\n")
	for t := range syntax.Scan(m.After) {
		m.Token, m.After = m.After[:t.End()], m.After[t.End():]
		break
	}
	return m
}
