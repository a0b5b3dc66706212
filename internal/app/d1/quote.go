package d1

import (
	"context"
	"errors"
	"regexp"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// D1 reads a name in double quotes as a string if no column has it. Only SQLite can tell which names
// those are, and it reports them one at a time.

// IsQuotedString reports whether a statement has failed on a string in double quotes.
func IsQuotedString(err error) bool {
	_, offset := quotedString(err)
	return offset >= 0
}

// quotedString returns the string that an error is about and its offset, which is -1 if there is none.
func quotedString(err error) (text string, offset int) {
	failure, is := errors.AsType[*database.Error](err)
	if !is || failure.State != database.StateColumn {
		return "", -1
	}
	text, is = strings.CutSuffix(failure.Message, `" - should this be a string literal in single-quotes?`)
	if !is {
		return "", -1
	}
	return strings.TrimPrefix(text, `no such column: "`), failure.Offset - 1
}

// Requote puts the strings of a transaction's statements into single quotes. It stops at any other
// error, which the caller gets when it runs them.
func Requote(ctx context.Context, session storage.SQLSession, all []storage.SQLStatement) {
	ctx, cancel := context.WithTimeout(ctx, database.DefaultWriteTime)
	defer cancel()
	run := func(ctx context.Context, s storage.SQLStatement) bool {
		_, _, err := session.Run(ctx, s, discard{})
		return err == nil
	}
	if len(all) > 1 { // a statement may need the tables of earlier ones, so these run on trial
		if !run(ctx, storage.SQLStatement{SQL: "BEGIN"}) {
			return
		}
		defer run(context.WithoutCancel(ctx), storage.SQLStatement{SQL: "ROLLBACK"})
	}
	for i := range all {
		if !requote(ctx, session, &all[i]) || i == len(all)-1 || !run(ctx, all[i]) {
			return
		}
	}
}

// requote rewrites one statement, and reports whether it can then run within a transaction.
func requote(ctx context.Context, session storage.SQLSession, s *storage.SQLStatement) bool {
	s.SQL = requoteRows(s.SQL)
	for ctx.Err() == nil {
		d, err := session.Describe(ctx, s.SQL)
		text, at := quotedString(err)
		if at < 0 || at > len(s.SQL) {
			return err == nil && d.Kind.Transaction+d.Kind.Savepoint == ""
		}
		rest, found := strings.CutPrefix(s.SQL[at:], quote(text, `"`))
		if !found { // the string is in a view or a trigger
			return false
		}
		s.SQL = s.SQL[:at] + quote(text, "'") + rest
	}
	return false
}

// quotedValue matches a value of a row that is only a name in double quotes.
var quotedValue = regexp.MustCompile(`^\s*("(?:[^"]|"")*")\s*[,)]`)

// requoteRows rewrites the rows of an outermost VALUES in one pass. No column is in scope there,
// and asking SQLite about each of thousands of strings would take quadratic time.
func requoteRows(sql string) string {
	var result strings.Builder
	var copied, depth int
	inRows := false
	for t := range syntax.ScanIn(pgsql.SQLite, sql) {
		token, at := t.Text, t.End()
		switch {
		case token == "(":
			depth++
		case token == ")":
			depth--
		case depth == 0 && t.Kind == syntax.Word:
			inRows = strings.EqualFold(token, "VALUES")
		}
		if !inRows || depth != 1 || token != "(" && token != "," {
			continue
		}
		if m := quotedValue.FindStringSubmatchIndex(sql[at:]); m != nil {
			start, end := at+m[2], at+m[3]
			text := strings.ReplaceAll(sql[start+1:end-1], `""`, `"`)
			result.WriteString(sql[copied:start] + quote(text, "'"))
			copied = end
		}
	}
	return result.String() + sql[copied:]
}

func quote(text, mark string) string { return mark + strings.ReplaceAll(text, mark, mark+mark) + mark }

type discard struct{}

func (discard) Columns([]storage.SQLColumn) error { return nil }
func (discard) Row([]storage.SQLValue) error      { return nil }
