package syntax

import "strings"

// Tokens returns the tokens of a statement, without semicolons.
func Tokens(sql string) (tokens []Token) {
	for t := range Scan(sql) {
		if !t.Is(";") {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// Verb returns the first word of sql in upper case, or "" if there is no statement.
func Verb(sql string) string {
	for t := range Scan(sql) {
		if !t.Is(";") {
			return strings.ToUpper(t.Text)
		}
	}
	return ""
}

// Cut returns the first statement of sql, with its semicolon, and the rest. open reports whether
// sql ends inside the body of a trigger, or within BEGIN ATOMIC.
func Cut(sql string) (first, rest string, open bool) {
	if i := strings.IndexByte(sql, ';'); i < 0 || i == len(sql)-1 && Verb(sql) != "CREATE" {
		return sql, "", false
	}
	var last Token
	count, creates, trigger := 0, false, false
	for t := range Scan(sql) {
		switch {
		case t.Is(";") && count == 0:
			continue
		case t.Is(";") && !open:
			return sql[:t.End()], sql[t.End():], false
		case count == 0:
			creates = t.Is("CREATE")
		case creates && (count <= 2 || count == 3 && last.Is("REPLACE")) && t.Is("TRIGGER"):
			trigger = true
		case trigger && t.Is("BEGIN"), creates && last.Is("BEGIN") && t.Is("ATOMIC"):
			open = true
		case t.Is("END") && (last.Is(";") || last.Is("ATOMIC")), last.Is("EXECUTE") && t.Is("FUNCTION"):
			open = false
		}
		last = t
		count++
	}
	return sql, "", open
}
