package sqlfile

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"trivet/format/textfile"
	"trivet/internal/base/crypt"
	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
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
	f, err := crypt.Open(file.Path)
	if err != nil {
		return false, err
	}
	defer f.Close()
	if bytes.HasPrefix(textfile.Unmark(headOf(f)), []byte("PRAGMA ")) {
		return false, nil
	}
	return to.isPostgreSQL(ctx)
}

// RunScript runs a file in PostgreSQL's SQL, such as pg_dump writes, as one transaction. It returns
// how many tables the file has created and how many rows it has inserted.
func RunScript(ctx context.Context, to Peer, file File) (Copied, error) {
	s, err := beginScript(ctx, to, file)
	if err != nil {
		return Copied{}, err
	}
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

// beginScript reads a file and begins its transaction.
func beginScript(ctx context.Context, to Peer, file File) (*script, error) {
	text, err := readScript(file.Path, file.Charset)
	if err != nil {
		return nil, &storage.Error{Op: "read the file", Kind: storage.KindInvalid, Err: err}
	}
	s := &script{ctx: mailview.Without(ctx), peer: to.inferring(), text: text, line: 1}
	if s.leastValues, err = valuesForDistance(s.ctx, s.peer); err != nil {
		return nil, err
	}
	return s, s.exec("BEGIN")
}

// ScriptError is the error of the statement that begins on a line of a script.
// An import also returns it for a row that its table refuses.
type ScriptError struct {
	Line int
	Err  error
}

func (e *ScriptError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }
func (e *ScriptError) Unwrap() error { return e.Err }

var errLargeScript = fmt.Errorf("it is larger than %d MiB: %s; to check it, dump it with --schema-only",
	maxScript>>20, psqlAdvice)

func readScript(path, charset string) (string, error) {
	f, err := crypt.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > maxScript {
		return "", errLargeScript
	}
	file, err := io.ReadAll(io.LimitReader(f, maxScript+1))
	if err != nil {
		return "", err
	}
	if len(file) > maxScript { // a pipe has no size
		return "", errLargeScript
	}

	text, err := scriptText(file, charset)
	if strings.HasPrefix(text, "--\r--") { // the rows of COPY are split at LF
		return "", errors.New("its lines end with CR; convert them to LF")
	}
	return text, err
}

// script is a file of statements that is being run.
type script struct {
	ctx    context.Context
	peer   Peer
	text   string // what has not run yet
	line   int    // on which text begins
	copied Copied

	leastValues int // of an INSERT; see valuesForDistance

	database string // the one that the file has asked to create
	escapes  bool   // the file has turned standard_conforming_strings off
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
	for t := range syntax.ScanIn(pgsql.PostgreSQL, s.text) {
		if !t.Is(";") {
			s.take(t.Pos)
			return true
		}
	}
	return false
}

// next runs the next statement.
func (s *script) next() error {
	if s.text[0] == '\\' {
		return s.command(s.takeLine())
	}
	statement, _ := syntax.Next(pgsql.PostgreSQL, s.text)
	s.take(len(statement.Source))
	if statement.Verb == "SET" && s.setStrings(statement.Tokens()) {
		return nil
	}

	if s.escapes {
		if err := checkBackslashes(statement.Tokens()); err != nil {
			return err
		}
	}
	return s.run(&statement)
}

func (s *script) run(statement *syntax.Statement) error {
	switch statement.Verb {
	case "BEGIN", "START", "COMMIT", "END": // the whole file is one transaction
		return nil
	case "ROLLBACK", "ABORT":
		return refusedInScript("an import cannot roll back a part of the file")
	case "COPY":
		return s.copy(statement)
	case "INSERT":
		return s.insert(storage.SQLStatement{SQL: statement.Text})
	case "CREATE", "ALTER":
		return s.define(statement)
	}
	return s.exec(statement.Text)
}

// define runs CREATE or ALTER.
func (s *script) define(statement *syntax.Statement) error {
	c := syntax.Cursor{Tokens: statement.Tokens()}
	if c.Peek(1).Is("DATABASE") {
		return s.redirect(statement)
	}

	if c.Sees("CREATE", "TABLE") || c.Sees("CREATE", "UNLOGGED", "TABLE") {
		s.copied.Tables++
	}
	return s.exec(statement.Text)
}

func refusedInScript(problem string) error {
	return &storage.SQLError{State: "0A000", Message: problem, Hint: psqlAdvice}
}

func (s *script) insert(st storage.SQLStatement) error {
	rows, err := s.peer.change(s.ctx, st)
	s.copied.Rows += rows
	return err
}

var errCopyForm = refusedInScript("an import takes only COPY … FROM stdin without options")

// copy runs a COPY statement. It takes the rows that follow even if it fails.
func (s *script) copy(statement *syntax.Statement) error {
	tokens := statement.Tokens()
	from := slices.IndexFunc(tokens, func(t syntax.Token) bool { return t.Is("FROM") })
	c := syntax.Cursor{Tokens: tokens, At: from}
	if from < 2 || !c.Accept("FROM", "stdin") {
		return errCopyForm
	}

	lines, err := s.takeRows()
	if !c.Done() {
		return errCopyForm
	}
	if err != nil {
		return err
	}

	table := statement.Text[tokens[1].Pos:tokens[from-1].End()]
	return s.copyRows(table, lines)
}

// takeRows takes the lines that follow COPY, and returns them without the end marker.
func (s *script) takeRows() (string, error) {
	s.takeLine()
	all := s.text
	for s.text != "" {
		rows := all[:len(all)-len(s.text)]
		if s.takeLine() == `\.` {
			return rows, nil
		}
	}
	return "", &storage.SQLError{State: "22P04", Message: "the file ends within the rows of COPY",
		Hint: `the rows must end with a line that has only \. on it; make the dump again`}
}

// copyRows inserts lines into a table, which may have a list of columns.
func (s *script) copyRows(table, lines string) error {
	var rows []string
	var values []storage.SQLValue
	size := 0
	for lines != "" {
		var line string
		line, lines, _ = strings.Cut(lines, "\n")
		var row []string
		for field := range strings.SplitSeq(strings.TrimSuffix(line, "\r"), "\t") {
			values = append(values, copyValue(field))
			row = append(row, "$"+strconv.Itoa(len(values)))
		}
		rows = append(rows, "("+strings.Join(row, ", ")+")")
		size += len(line)
		if lines == "" || len(values) >= max(importRows*len(row), s.leastValues) || size >= importBytes || len(values) > maxParameters/2 {
			sql := "INSERT INTO " + table + " OVERRIDING SYSTEM VALUE VALUES " + strings.Join(rows, ", ")
			if err := s.insert(storage.SQLStatement{SQL: sql, Args: values}); err != nil {
				return err
			}
			rows, values, size = nil, nil, 0
		}
	}
	return nil
}

func copyValue(field string) storage.SQLValue {
	if field == `\N` {
		return nil
	}
	return syntax.Unescape(field)
}
