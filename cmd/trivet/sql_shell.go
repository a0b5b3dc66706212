package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/peterh/liner"

	"trivet/cmd/trivet/cli"
	"trivet/node/transfer"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// sqlShell is a session of 'trivet sql'.
type sqlShell struct {
	cli      *cli.Invocation
	options  sqlOptions
	conn     *pgconn.PgConn
	password string
	names    []string // of tables and columns, for completion
}

// run runs statements and prints their results.
func (s *sqlShell) run(ctx context.Context, text string) error {
	if strings.HasPrefix(strings.TrimSpace(text), `\`) {
		return s.runMetaCommand(ctx, strings.Fields(text))
	}
	if first, _ := syntax.Next(s.dialect().name, text); first.Open { // the server would wait for the rest
		return errors.New("CREATE TRIGGER is not complete, so nothing has run; its body must end with ; END")
	}

	begun := time.Now()
	results := s.conn.Exec(ctx, text)
	for results.NextResult() {
		if err := s.show(results.ResultReader()); err != nil {
			results.Close()
			return s.explainIn(ctx, text, err)
		}
	}

	err := results.Close()
	s.printTiming(begun)
	if err != nil {
		return s.explainIn(ctx, text, err)
	}
	return nil
}

// explainIn is like [sqlShell.explain], with advice about the script.
func (s *sqlShell) explainIn(ctx context.Context, script string, err error) error {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		s.advise(ctx, script, e)
	}
	return s.explain(err)
}

// explain converts the error of a statement, and says how to create the outbox if that is missing.
func (s *sqlShell) explain(err error) error {
	var e *pgconn.PgError
	if errors.As(err, &e) && e.Code == "42P01" && strings.Contains(e.Message, "mail_outbox") {
		e.Hint = fmt.Sprintf("'trivet database outbox %s --send-from ADDRESS' creates it", s.options.database)
	}
	return transfer.SQLError(err)
}

const sqlHelp = `\d            tables and views         \d NAME   columns and indexes of one
\l            databases                \c NAME   go to another database
\timing       say how long things take \i FILE   run the statements of a file
\q            leave                    \q NAME …  run a built-in query on mail; \q list shows them
Tab completes names. Ctrl-C ends a statement that runs, Ctrl-D the shell.
The prompt has a * in a transaction.
Statements end with a semicolon. SHOW trivet.dialect tells whose SQL they are.
`

// runMetaCommand runs a command of the shell itself.
func (s *sqlShell) runMetaCommand(ctx context.Context, words []string) error {
	argument := ""
	if len(words) > 1 {
		argument = strings.TrimSuffix(words[1], ";")
	}

	switch words[0] {
	case `\d`, `\dt`, `\dv`:
		if argument == "" {
			return s.run(ctx, s.dialect().tables)
		}

		for _, query := range s.dialect().table {
			if err := s.run(ctx, query+syntax.QuoteText(argument)); err != nil {
				return err
			}
		}
		return nil
	case `\l`:
		return s.run(ctx, "SELECT datname AS database FROM pg_database ORDER BY datname")
	case `\c`:
		return s.connect(ctx, cmp.Or(argument, s.options.database))
	case `\timing`:
		s.options.timing = !s.options.timing
		state := "off"
		if s.options.timing {
			state = "on"
		}
		fmt.Fprintf(s.cli.Out, "Timing is %s.\n", state)
		return nil
	case `\i`:
		text, err := os.ReadFile(argument)
		if err != nil {
			return err
		}
		return s.runFile(ctx, text)
	case `\q`:
		if argument == "" {
			return nil // the interactive loop handles quitting
		}
		return s.runMailQuery(ctx, argument, words[2:])
	case `\?`, `\h`, `\help`:
		_, err := io.WriteString(s.cli.Out, sqlHelp)
		return err
	}

	return fmt.Errorf(`unknown command %s; \? lists the commands`, words[0])
}

// connect replaces the session's connection with a new one to the named database.
func (s *sqlShell) connect(ctx context.Context, name string) error {
	o := s.options
	o.database = name

	conn, err := connectSQL(ctx, s.cli, o, s.password)
	if err != nil {
		return err
	}

	s.conn.Close(ctx)
	s.conn = conn
	s.options = o
	s.names = nil
	return nil
}

// runMailQuery runs a built-in mail query, on a temporary connection if the session uses another
// database or dialect.
func (s *sqlShell) runMailQuery(ctx context.Context, name string, set []string) error {
	if s.options.database == storage.MailDatabase && s.options.dialect == builtInDialect || name == listQueries {
		return s.runNamedQuery(ctx, name, set)
	}

	mail := *s
	mail.options.database = storage.MailDatabase
	mail.options.dialect = builtInDialect

	var err error
	if mail.conn, err = connectSQL(ctx, s.cli, mail.options, s.password); err != nil {
		return err
	}
	defer mail.conn.Close(ctx)
	return mail.runNamedQuery(ctx, name, set)
}

// prompt returns the prompt: the database name, with * in a transaction and ! in a failed one. If a
// statement is begun, it returns the continuation prompt.
func (s *sqlShell) prompt(begun bool) string {
	mark := ""
	switch s.conn.TxStatus() {
	case 'T':
		mark = "*"
	case 'E':
		mark = "!"
	}

	if begun {
		return strings.Repeat(" ", len(s.options.database+mark)) + "| "
	}
	return s.options.database + mark + "> "
}

// runAtPrompt runs a statement entered at the prompt. Ctrl-C cancels the statement, not the shell. A lost
// connection is reopened.
func (s *sqlShell) runAtPrompt(ctx context.Context, text string, interrupts <-chan os.Signal) error {
	running, cancel := context.WithCancel(ctx)
	defer cancel()

	go func() {
		select {
		case <-interrupts:
			cancel()
		case <-running.Done():
		}
	}()

	if err := s.run(running, text); err != nil {
		fmt.Fprintln(s.cli.Err, err)
	}

	if !s.conn.IsClosed() {
		return nil
	}
	if err := s.connect(ctx, s.options.database); err != nil {
		return fmt.Errorf("the connection is lost: %w", err)
	}

	fmt.Fprintln(s.cli.Err,
		"The connection was lost and has been reopened. Any open transaction has ended.")
	return nil
}

// interactive prompts for statements and runs them until the user quits.
func (s *sqlShell) interactive(ctx context.Context) error {
	s.cli.Release() // SIGTERM ends the shell; Ctrl-C only cancels a statement
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)

	lines := liner.NewLiner()
	defer lines.Close()

	lines.SetCtrlCAborts(true)
	lines.SetMultiLineMode(true)

	history := sqlHistory()
	if f, err := os.Open(history); err == nil {
		_, _ = lines.ReadHistory(f) // an unreadable history is ignored
		f.Close()
	}
	defer func() {
		if f, err := os.OpenFile(history, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600); err == nil {
			_, _ = lines.WriteHistory(f) // saving the history is best effort
			f.Close()
		}
	}()

	lines.SetWordCompleter(func(text string, at int) (string, []string, string) {
		return s.complete(ctx, text, at)
	})

	fmt.Fprintf(s.cli.Out, "Database %s. \\? for help, \\q to leave.\n", s.options.database)
	statement := ""
	for {
		text, err := lines.Prompt(s.prompt(statement != ""))
		if errors.Is(err, liner.ErrPromptAborted) {
			statement = ""
			continue
		}
		if err != nil { // the end of the input
			fmt.Fprintln(s.cli.Out)
			return nil
		}

		trimmed := strings.TrimSpace(text)
		if trimmed == `\q` || statement == "" && (trimmed == "exit" || trimmed == "quit") {
			return nil
		}
		if statement == "" && strings.EqualFold(strings.TrimSuffix(trimmed, ";"), "help") {
			text = `\?`
		}

		statement += text + "\n"
		if strings.TrimSpace(statement) == "" {
			statement = ""
			continue
		}
		if !strings.HasPrefix(strings.TrimSpace(statement), `\`) && !s.dialect().isComplete(statement) {
			continue
		}

		lines.AppendHistory(strings.Join(strings.Fields(statement), " "))
		if err := s.runAtPrompt(ctx, statement, interrupts); err != nil {
			return err
		}

		statement = ""
		s.names = nil
	}
}

// sqlHistory returns the path of the history file, and creates its directory. If that fails, it returns
// the null device, so that the shell works without a history.
func sqlHistory() string {
	dir, err := os.UserConfigDir()
	if err != nil {
		return os.DevNull
	}

	dir = filepath.Join(dir, "trivet")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return os.DevNull
	}
	return filepath.Join(dir, "sql_history")
}

var sqlKeywords = strings.Fields(`SELECT FROM WHERE GROUP BY ORDER LIMIT OFFSET INSERT INTO
	VALUES UPDATE SET DELETE CREATE TABLE INDEX VIEW TRIGGER DROP ALTER JOIN LEFT INNER ON
	USING AS AND OR NOT NULL IS IN LIKE BETWEEN EXISTS CASE WHEN THEN ELSE END DISTINCT UNION
	ALL WITH RECURSIVE BEGIN COMMIT ROLLBACK SAVEPOINT RELEASE PRIMARY KEY UNIQUE REFERENCES
	DEFAULT CHECK COLLATE EXPLAIN PRAGMA VACUUM ANALYZE RETURNING count sum avg min max`)

func isWordByte(b byte) bool {
	return b == '_' || '0' <= b && b <= '9' || 'a' <= b && b <= 'z' || 'A' <= b && b <= 'Z'
}

// complete returns the keywords and names that begin with the word at the cursor.
func (s *sqlShell) complete(
	ctx context.Context, text string, at int,
) (head string, found []string, tail string) {
	from := at
	for from > 0 && isWordByte(text[from-1]) {
		from--
	}

	if s.names == nil {
		s.names = []string{}
		all, err := s.conn.Exec(ctx, s.dialect().names).ReadAll()
		if err == nil && len(all) > 0 {
			for _, row := range all[0].Rows {
				s.names = append(s.names, string(row[0]))
			}
		}
	}

	word := text[from:at]
	for _, name := range slices.Concat(s.names, sqlKeywords) {
		if len(name) >= len(word) && strings.EqualFold(name[:len(word)], word) {
			found = append(found, name)
		}
	}
	return text[:from], found, text[at:]
}
