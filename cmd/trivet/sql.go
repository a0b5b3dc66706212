package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/spf13/cobra"
	"golang.org/x/term"

	"trivet/cmd/trivet/cli"
	"trivet/format/sheet"
	"trivet/format/textfile"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/question"
	"trivet/node/config"
	"trivet/node/manage"
	"trivet/node/transfer"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// sqlOptions holds the flags of 'trivet sql'.
type sqlOptions struct {
	database     string
	dialect      string // of the database mail
	commands     []string
	query        string   // one of storage.MailQueries, or "list"
	set          []string // PARAMETER=VALUE pairs for the query
	csv, table   bool
	spreadsheet  string // language of the spreadsheet program
	timing       bool
	linearizable bool
	connect      string // HOST:PORT of an sql listener; empty: the local node
	user         string
	insecure     bool
	charset      string // of scripts that are not UTF-8
}

func (c databaseCommands) sqlCommand() *cobra.Command {
	var o sqlOptions
	cmd := cli.Command("sql", "Run SQL on a database", 0, 0, nil)
	flags := cmd.Flags()
	flags.StringVarP(&o.database, "database", "d", "",
		"database; may be omitted if there is only one")
	flags.StringVar(&o.dialect, "dialect", "", "with -d mail: sqlite, auto, or postgresql, whose LIKE heeds case")
	flags.StringArrayVarP(&o.commands, "command", "c", nil,
		"statements to run, instead of reading standard input; may be repeated")
	flags.StringVar(&o.charset, "charset", "", "for a script that is not UTF-8: such as windows-1252")
	flags.StringVar(&o.query, "query", "", "built-in query on mail; list: show them all")
	flags.StringArrayVar(&o.set, "set", nil,
		"with --query: PARAMETER=VALUE, or account=ADDRESS; may be given several times")
	flags.BoolVar(&o.csv, "csv", false, "print CSV")
	flags.StringVar(&o.spreadsheet, "spreadsheet", "",
		"print CSV for the spreadsheets of a language, such as en or de")
	flags.BoolVar(&o.table, "table", false, "print a table even if the output is not a terminal")
	flags.BoolVar(&o.timing, "timing", false, "print how long each statement took")
	flags.BoolVar(&o.linearizable, "linearizable", true,
		"make reads see every acknowledged write; with =false, read this node's copy, also without a majority")
	flags.StringVar(&o.connect, "connect", "", "HOST:PORT of the sql listener of a remote node")
	flags.StringVar(&o.user, "user", "", "with --connect: account to log in as")
	flags.BoolVar(&o.insecure, "insecure", false, "with --connect: do not check the certificate")
	fromStdin := flags.Bool("password-stdin", false,
		"with --connect: read the password from the first line of standard input")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if o.spreadsheet != "" {
			if _, err := sheet.NewWriter(io.Discard, o.spreadsheet); err != nil {
				return cli.UsageOf(cmd, err) // before any statement runs
			}
			o.csv = true
		}

		var err error
		if o.query != "" { // built-in queries have one format
			o.database = question.Database(o.database)
		} else if o.database, o.dialect, err = question.Resolve(o.database, o.dialect); err != nil {
			return cli.UsageOf(cmd, err)
		}

		switch {
		case o.connect != "" && o.user == "":
			return cli.UsageOf(cmd, errors.New("--connect needs --user"))
		case o.dialect != "" && (o.database != storage.MailDatabase || o.query != ""):
			return cli.UsageOf(cmd, errors.New("--dialect needs -d mail, and cannot be combined with --query"))
		case o.csv && (c.JSON || o.table), c.JSON && o.table:
			return cli.UsageOf(cmd, errors.New("give one of --csv, --json and --table"))
		case o.query != "" && len(o.commands) > 0, o.query == "" && len(o.set) > 0:
			return cli.UsageOf(cmd, errors.New("--set needs --query, and --query cannot be combined with --command"))
		}

		password, err := loginPassword(cmd.Context(), c.Invocation, o, *fromStdin)
		if err != nil {
			return err
		}
		return c.sql(cmd.Context(), o, password)
	}
	return cmd
}

// loginPassword reads the password for a remote node from the first line of standard input, or
// prompts for it without echo.
func loginPassword(
	ctx context.Context, c *cli.Invocation, o sqlOptions, fromStdin bool,
) (string, error) {
	if fromStdin {
		return c.ReadPasswordLine()
	}
	if o.connect == "" {
		return "", nil
	}

	file, ok := c.In.(*os.File)
	if !ok || !term.IsTerminal(int(file.Fd())) {
		return "", config.Usagef("give the password of %s with --password-stdin", o.user)
	}

	if echoing, err := term.GetState(int(file.Fd())); err == nil {
		// Restore the echo if a signal ends the process during the read.
		defer context.AfterFunc(ctx, func() { _ = term.Restore(int(file.Fd()), echoing) })()
	}

	fmt.Fprintf(c.Err, "Password of %s: ", o.user)
	typed, err := term.ReadPassword(int(file.Fd()))
	fmt.Fprintln(c.Err)

	if err != nil {
		return "", fmt.Errorf("read the password: %w", err)
	}
	return string(typed), nil
}

// databaseChoices lists the first databases, and mail.
func databaseChoices(databases []storage.Database) string {
	const most = 20

	var names []string
	for _, d := range databases[:min(len(databases), most)] {
		names = append(names, d.Name)
	}
	if len(databases) > most {
		names = append(names, "others in 'trivet database list'")
	}
	return strings.Join(append(names, storage.MailDatabase), ", ")
}

// sql runs the statements from the flags or from standard input, interactively on a terminal.
func (c databaseCommands) sql(ctx context.Context, o sqlOptions, password string) error {
	if o.query == listQueries {
		return (&sqlShell{cli: c.Invocation}).runNamedQuery(ctx, o.query, nil)
	}

	if o.query != "" && o.database == "" {
		o.database = storage.MailDatabase
	}
	if o.query != "" && o.database == storage.MailDatabase {
		o.dialect = builtInDialect
	}

	if o.database == "" && o.connect != "" {
		return config.Usagef("name the database with -d")
	}

	if o.database == "" {
		var databases []storage.Database
		if err := c.Ask(ctx, "database.list", manage.DatabaseList{}, &databases); err != nil {
			return err
		}
		if len(databases) != 1 {
			return config.Usagef("there are %d databases besides mail; choose one with -d (%s), "+
				"or make one with 'trivet database add'", len(databases), databaseChoices(databases))
		}

		o.database = databases[0].Name
	}

	conn, err := connectSQL(ctx, c.Invocation, o, password)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	s := &sqlShell{cli: c.Invocation, options: o, conn: conn, password: password}
	if o.query != "" {
		return s.runNamedQuery(ctx, o.query, o.set)
	}

	for _, text := range o.commands {
		if err := s.run(ctx, text); err != nil {
			return err
		}
	}

	if len(o.commands) > 0 {
		return s.checkCommitted()
	}
	if file, ok := c.In.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		s.options.table = !s.options.csv && !c.JSON
		return s.interactive(ctx)
	}

	text, err := io.ReadAll(io.LimitReader(c.In, maxSQLScript+1))
	if err != nil {
		return err
	}
	if len(text) > maxSQLScript {
		return fmt.Errorf("the statements are more than %d MiB; import them in parts",
			maxSQLScript>>20)
	}
	if err := s.runFile(ctx, text); err != nil {
		return err
	}
	return s.checkCommitted()
}

// runFile runs the statements of a saved file.
func (s *sqlShell) runFile(ctx context.Context, file []byte) error {
	text, err := textfile.Convert(file, s.options.charset)
	if err != nil {
		return err
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return textfile.ErrBinary
	}
	return s.run(ctx, string(text))
}

// checkCommitted fails if a script has ended within a transaction, which closing the connection rolls back.
func (s *sqlShell) checkCommitted() error {
	if s.conn.TxStatus() == 'I' {
		return nil
	}
	return errors.New("the statements ended within a transaction, so it was rolled back; end them with COMMIT or ROLLBACK")
}

// maxSQLScript bounds what is read from standard input, in bytes.
const maxSQLScript = 32 << 20

// printTiming prints the time since begun if timing is on.
func (s *sqlShell) printTiming(begun time.Time) {
	if s.options.timing {
		fmt.Fprintf(s.cli.Err, "Time: %.3f ms\n", float64(time.Since(begun).Microseconds())/1000)
	}
}

// connectSQL opens the connection that the flags describe, in their dialect.
func connectSQL(ctx context.Context, c *cli.Invocation, o sqlOptions, password string) (*pgconn.PgConn, error) {
	target := sqlTarget(c, o, password)
	target.MailDialect = o.dialect
	target.Consistency = storage.ConsistencySession
	if o.linearizable {
		target.Consistency = storage.ConsistencyLinearizable
	}
	return target.Open(ctx)
}

// sqlTarget returns the connection target that the flags describe.
func sqlTarget(c *cli.Invocation, o sqlOptions, password string) transfer.SQLTarget {
	return transfer.SQLTarget{
		Database: o.database,
		Dir:      c.Dir,
		Mail:     true,
		Connect:  o.connect,
		User:     o.user,
		Password: password,
		Insecure: o.insecure,
		Notices:  c.Err,
	}
}

// builtInDialect is the dialect of the built-in queries. Scripts rely on its formats.
const builtInDialect = dialect.Auto

// listQueries is the value of --query that lists the built-in queries.
const listQueries = "list"

// runNamedQuery runs the built-in mail query with that name, or lists them all.
func (s *sqlShell) runNamedQuery(ctx context.Context, name string, set []string) error {
	if name == listQueries {
		return s.cli.Print(storage.MailQueries(), func(w io.Writer) {
			for _, q := range storage.MailQueries() {
				var parameters []string
				for _, p := range q.Parameters {
					parameters = append(parameters,
						fmt.Sprintf("%s=%s (%s)", p.Name, p.Default, p.Text))
				}
				fmt.Fprintf(w, "%s\t%s\t%s\n", q.Name, q.Title, strings.Join(parameters, ", "))
			}
		})
	}

	q, err := storage.FindMailQuery(name)
	if err != nil {
		return err
	}

	values := map[string]string{}
	for _, pair := range set {
		parameter, value, ok := strings.Cut(pair, "=")
		if !ok {
			return config.Usagef("expected PARAMETER=VALUE, not %q", pair)
		}
		values[parameter] = value
	}

	sql, err := q.With(values)
	if err != nil {
		return err
	}
	if address, given := values["account"]; given {
		err = s.checkAccount(ctx, address)
	} else {
		err = s.noteOwnAccount(ctx, q)
	}
	if err != nil {
		return err
	}
	return s.run(ctx, sql)
}

// noteOwnAccount tells an administrator who has logged in that a query leaves out the other accounts.
func (s *sqlShell) noteOwnAccount(ctx context.Context, q storage.MailQuery) error {
	_, err := q.With(map[string]string{"account": ""})
	if isPersonal := err == nil; !isPersonal || s.options.connect == "" {
		return nil
	}

	found, err := s.conn.Exec(ctx, "SELECT address FROM account WHERE admin AND address IN (SELECT account FROM me)").ReadAll()
	if err != nil {
		return s.explain(err)
	}
	for _, row := range found[0].Rows {
		fmt.Fprintf(s.cli.Err, "warning: this query covers the account %s, not all accounts; "+
			"name another with --set account=ADDRESS, or run it on the server without --connect\n", row[0])
	}
	return nil
}

// checkAccount refuses an address whose mail the session cannot ask about, which would look like an empty mailbox.
func (s *sqlShell) checkAccount(ctx context.Context, address string) error {
	found, err := s.conn.Exec(ctx, "SELECT 1 FROM account WHERE address = lower("+syntax.QuoteText(address)+")").ReadAll()
	if err != nil {
		return s.explain(err)
	}
	if len(found[0].Rows) == 0 {
		return fmt.Errorf("you can read no account %q; 'trivet account list' has the addresses", address)
	}
	return nil
}
