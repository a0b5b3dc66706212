package database

import (
	"regexp"
	"strings"
)

// This file classifies statements by their first words, without preparing them.

// verb returns the first word of the statement in upper case.
func (in Statement) verb() string {
	if in.knownVerb != "" {
		return in.knownVerb
	}
	return verbOf(in.SQL)
}

// verbOf returns the first word of a statement in upper case, skipping comments.
func verbOf(sql string) string {
	for {
		sql = strings.TrimLeft(sql, " \t\r\n\f;\ufeff")
		switch {
		case strings.HasPrefix(sql, "--"):
			_, sql, _ = strings.Cut(sql, "\n")
		case strings.HasPrefix(sql, "/*"):
			_, sql, _ = strings.Cut(sql[2:], "*/")
		default:
			end := strings.IndexFunc(sql, func(r rune) bool { return r != '_' && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z') })
			if end < 0 {
				end = len(sql)
			}
			return strings.ToUpper(sql[:end])
		}
	}
}

var (
	comments = regexp.MustCompile(`--.*|/\*(?s:.*?)\*/`)
	wordTo   = regexp.MustCompile(`(?i)\bTO\b`)
)

// cutStatement returns the first statement and the following ones, without comments. The first must not
// contain a string.
func cutStatement(sql string) (first, following string) {
	first, following, _ = strings.Cut(strings.TrimLeft(comments.ReplaceAllString(sql, " "), "; \t\r\n"), ";")
	return first, following
}

// ending returns COMMIT or ROLLBACK if the first statement ends a transaction that way, and
// otherwise "".
func (in Statement) ending() string {
	switch in.verb() {
	case "COMMIT", "END":
		return "COMMIT"
	case "ROLLBACK":
		if first, _ := cutStatement(in.SQL); !wordTo.MatchString(first) {
			return "ROLLBACK"
		}
	}
	return ""
}
