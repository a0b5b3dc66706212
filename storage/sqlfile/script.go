package sqlfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"trivet/internal/pgsql/mailview"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// maxScript limits a file in PostgreSQL's SQL, in bytes.
const maxScript = 256 << 20

// IsScript reports whether a file must be imported with [RunScript]: it is SQL for a database of
// the dialect postgresql, and not a dump in SQLite's SQL.
func IsScript(ctx context.Context, to Peer, file File) (bool, error) {
	if file.Format != "sql" {
		return false, nil
	}
	f, err := os.Open(file.Path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	if bytes.HasPrefix(headOf(f), []byte("PRAGMA ")) {
		return false, nil
	}
	return to.isPostgreSQL(ctx)
}

// RunScript runs a file in PostgreSQL's SQL, such as pg_dump writes, as one transaction. It returns
// how many tables the file has created and how many rows it has inserted.
func RunScript(ctx context.Context, to Peer, file File) (Copied, error) {
	text, err := readScript(file.Path)
	if err != nil {
		return Copied{}, &storage.Error{Op: "read the file", Kind: storage.KindInvalid, Err: err}
	}
	s := &script{ctx: mailview.Without(ctx), peer: to.inferring(), text: text, line: 1}
	err = s.exec("BEGIN")
	for err == nil && s.skipSpace() {
		line := s.line
		if err = s.next(); err != nil {
			err = &ScriptError{line, err}
		}
	}
	if err != nil {
		// The transaction may be over already, and the first error is the one to report.
		_ = to.send(context.WithoutCancel(ctx), []storage.SQLStatement{{SQL: "ROLLBACK"}})
		return Copied{}, err
	}
	return s.copied, s.exec("COMMIT")
}

// ScriptError is the error of the statement that begins on a line of a script.
type ScriptError struct {
	Line int
	Err  error
}

func (e *ScriptError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }
func (e *ScriptError) Unwrap() error { return e.Err }

func readScript(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > maxScript {
		return "", fmt.Errorf("it is larger than %d MiB: %s", maxScript>>20, psqlAdvice)
	}
	var text strings.Builder
	if _, err := io.Copy(&text, io.LimitReader(f, maxScript)); err != nil {
		return "", err
	}
	if !utf8.ValidString(text.String()) || strings.ContainsRune(text.String(), 0) {
		return "", explainForeign(f, errors.New("this is not SQL in UTF-8"))
	}
	return strings.TrimPrefix(text.String(), "\ufeff"), nil
}

// script is a file of statements that is being run.
type script struct {
	ctx    context.Context
	peer   Peer
	text   string // what has not run yet
	line   int    // on which text begins
	copied Copied
}

func (s *script) exec(sql string) error {
	return s.peer.send(s.ctx, []storage.SQLStatement{{SQL: sql}})
}

func (s *script) take(n int) (taken string) {
	taken, s.text = s.text[:n], s.text[n:]
	s.line += strings.Count(taken, "\n")
	return taken
}

func (s *script) takeLine() string {
	line, _, _ := strings.Cut(s.text, "\n")
	s.take(min(len(line)+1, len(s.text)))
	return strings.TrimSuffix(line, "\r")
}

// skipSpace advances to the next statement, and reports whether there is one.
func (s *script) skipSpace() bool {
	for t := range syntax.Scan(s.text) {
		if !t.Is(";") {
			s.take(t.Pos)
			return true
		}
	}
	return false
}

var (
	copyFromFile = regexp.MustCompile(`(?is)^COPY\s+(.*?)\s+FROM\s+stdin\s*;$`)
	createsTable = regexp.MustCompile(`(?i)^CREATE\s+(UNLOGGED\s+)?TABLE\b`)
	// harmlessCommand matches the commands for psql that protect it from a hostile dump.
	harmlessCommand = regexp.MustCompile(`^\\((un)?restrict |set ON_ERROR_STOP\b)`)
)

// next runs the next statement.
func (s *script) next() error {
	if s.text[0] == '\\' {
		if command := s.takeLine(); !harmlessCommand.MatchString(command) {
			return refusedInScript(fmt.Sprintf("%.20q is a command of psql", command))
		}
		return nil
	}
	sql, _, _ := syntax.Cut(s.text)
	switch s.take(len(sql)); syntax.Verb(sql) {
	case "BEGIN", "START", "COMMIT", "END": // the whole file is one transaction
		return nil
	case "ROLLBACK", "ABORT":
		return refusedInScript("an import cannot roll back a part of the file")
	case "COPY":
		if found := copyFromFile.FindStringSubmatch(sql); found != nil {
			return s.copyRows(found[1])
		}
		return refusedInScript("an import takes only COPY … FROM stdin without options")
	case "INSERT":
		return s.insert(storage.SQLStatement{SQL: sql})
	}
	if createsTable.MatchString(sql) {
		s.copied.Tables++
	}
	return s.exec(sql)
}

func refusedInScript(problem string) error {
	return &storage.SQLError{State: "0A000", Message: problem, Hint: psqlAdvice}
}

func (s *script) insert(st storage.SQLStatement) error {
	rows, err := s.peer.change(s.ctx, st)
	s.copied.Rows += rows
	return err
}

// copyRows inserts the lines that follow COPY into a table, which may have a list of columns.
func (s *script) copyRows(table string) error {
	var rows []string
	var values []storage.SQLValue
	size := 0
	for s.takeLine(); s.text != ""; {
		line := s.takeLine()
		end := line == `\.`
		if !end {
			var row []string
			for field := range strings.SplitSeq(line, "\t") {
				values = append(values, copyValue(field))
				row = append(row, "$"+strconv.Itoa(len(values)))
			}
			rows, size = append(rows, "("+strings.Join(row, ", ")+")"), size+len(line)
		}
		if full := len(rows) == importRows || size >= importBytes || len(values) > maxParameters/2; rows != nil && (end || full) {
			sql := "INSERT INTO " + table + " OVERRIDING SYSTEM VALUE VALUES " + strings.Join(rows, ", ")
			if err := s.insert(storage.SQLStatement{SQL: sql, Args: values}); err != nil {
				return err
			}
			rows, values, size = nil, nil, 0
		}
		if end {
			return nil
		}
	}
	return &storage.SQLError{State: "22P04", Message: "the file ends within the rows of COPY"}
}

func copyValue(field string) storage.SQLValue {
	if field == `\N` {
		return nil
	}
	return syntax.Unescape(field)
}
