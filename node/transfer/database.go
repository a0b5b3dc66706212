package transfer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"

	"trivet/format/sheet"
	"trivet/imap/migrate"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/internal/storage/importtrial"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/pgsql"
	"trivet/storage"
	"trivet/storage/sqlfile"
)

// cancelTimeout is how long a cancelled statement may take to end before its connection is closed.
const cancelTimeout = 5 * time.Second

func quoteParameter(s string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(s) + "'"
}

// SQLError converts a PostgreSQL protocol error to a [storage.Error], and returns other errors
// unchanged.
func SQLError(err error) error {
	var e *pgconn.PgError
	if !errors.As(err, &e) {
		return err
	}
	out := &storage.Error{
		Kind: storage.KindInvalid,
		Hint: e.Hint,
		Err:  fmt.Errorf("%s (%s)", e.Message, e.Code),
	}
	if strings.HasPrefix(e.Code, "57P") && strings.Contains(e.Message, "quorum") {
		out.Kind = storage.KindNoQuorum
	}
	return out
}

// SQLTarget names a database and says how to connect to it.
type SQLTarget struct {
	Database       string
	Dir            datadir.Dir // the local node, used without login if Connect is empty
	Connect        string      // HOST:PORT of the sql listener of a node
	User, Password string
	Insecure       bool                // do not verify the server's certificate
	Consistency    storage.Consistency // empty for the default
	Mail           bool                // statements may read mail.message and the other views
	MailDialect    string              // see [storage.SQLUser]
	Notices        io.Writer
}

// OpenForExport is like Open, but its session catches up only once, and reads this node's copy if that fails.
func (t SQLTarget) OpenForExport(ctx context.Context) (*pgconn.PgConn, error) {
	t.Consistency = ""
	conn, err := t.Open(ctx)
	if err != nil {
		return nil, err
	}

	_ = conn.Exec(ctx, "SELECT count(*) FROM sqlite_schema").Close() // fails without a majority
	if err := conn.Exec(ctx, "SET trivet.consistency = session").Close(); err != nil {
		conn.Close(ctx)
		return nil, SQLError(err)
	}
	return conn, nil
}

// Open opens a session on the local or the remote node.
func (t SQLTarget) Open(ctx context.Context) (*pgconn.PgConn, error) {
	host, port, mode := "127.0.0.1", "5432", "disable"
	if t.Connect != "" {
		var err error
		if host, port, err = net.SplitHostPort(t.Connect); err != nil {
			return nil, config.Usagef("--connect: %w", err)
		}
		mode = "verify-full"
		if t.Insecure {
			mode = "require"
		}
	}
	config, err := pgconn.ParseConfig(fmt.Sprintf("host=%s port=%s sslmode=%s",
		quoteParameter(host), port, mode))
	if err != nil {
		return nil, err
	}
	config.Fallbacks = nil
	config.User, config.Password, config.Database = t.User, t.Password, t.Database
	config.RuntimeParams = map[string]string{"application_name": "trivet sql"}
	if !t.Mail {
		config.RuntimeParams[mailview.Setting] = "off"
	}
	if t.MailDialect == dialect.Auto && t.Database == storage.MailDatabase { // older releases take only this spelling
		config.RuntimeParams["trivet.dialect"] = string(pgsql.Mixed)
	} else if t.MailDialect != "" {
		config.RuntimeParams[mailview.DialectSetting] = t.MailDialect
	}
	if t.Consistency != "" {
		config.RuntimeParams["trivet.consistency"] = string(t.Consistency)
	}
	config.BuildContextWatcherHandler = func(conn *pgconn.PgConn) ctxwatch.Handler {
		// Cancel the statement on the server and keep the connection.
		return &pgconn.CancelRequestContextWatcherHandler{Conn: conn, DeadlineDelay: cancelTimeout}
	}
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		fmt.Fprintf(t.Notices, "%s: %s\n", n.Severity, n.Message)
	}
	if t.Connect == "" {
		config.User = "operator"
		client := control.NewClient(t.Dir)
		config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
			return client.Upgrade(ctx, control.PathSQL, control.UpgradeSQL)
		}
		config.LookupFunc = func(context.Context, string) ([]string, error) {
			return []string{"127.0.0.1"}, nil
		}
	}
	conn, err := pgconn.ConnectConfig(ctx, config)
	if err != nil {
		return nil, SQLError(err)
	}
	return conn, nil
}

// Copied is the result of a database import or export.
type Copied struct {
	Database string        `json:"database"`
	Tables   int           `json:"tables"`
	Rows     int64         `json:"rows"`
	Layout   *sheet.Layout `json:"layout,omitempty"`  // only for a CSV import
	Omitted  []string      `json:"omitted,omitempty"` // what could not be copied, and why
	*Balance               // only for an import
}

// Incomplete returns an error that names what could not be copied, if anything.
func (c Copied) Incomplete() error {
	if len(c.Omitted) == 0 {
		return nil
	}
	return errors.New(strings.Join(c.Omitted, "\n"))
}

// Balance accounts for the rows of an import: Found = Imported + Already + Skipped. The layout
// names the skipped ones.
type Balance struct {
	Found    int64 `json:"found"`
	Imported int64 `json:"imported"`
	Already  int64 `json:"already"` // rows that the table had
	Skipped  int64 `json:"skipped"`
	// Replaced counts the imported rows that took the place of rows with their key.
	Replaced int64 `json:"replaced,omitempty"`
}

// ImportFile copies a file into the database: in one transaction, or in parts.
func (t SQLTarget) ImportFile(
	ctx context.Context, file sqlfile.File, parts bool, progress migrate.Progress,
) (Copied, error) {
	conn, err := t.Open(ctx)
	if err != nil {
		return Copied{}, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	if script, err := sqlfile.IsScript(ctx, sqlfile.Remote(conn), file); err != nil {
		return Copied{}, SQLError(err)
	} else if script {
		return t.runScript(ctx, conn, file, parts)
	}
	var omitted []string
	file.Omit = func(problem string) { omitted = append(omitted, problem) }
	in, err := sqlfile.Open(ctx, file)
	if err != nil {
		return Copied{}, fmt.Errorf("%s: %w", file.Path, err)
	}
	defer in.Close()
	if !parts {
		if err := t.checkSize(ctx, in); err != nil {
			return Copied{},
				fmt.Errorf("%s: %w; nothing was imported: give --parts", file.Path, err)
		}
	}
	defer progress.End()
	if err := in.Run(ctx, sqlfile.Remote(conn), parts, progress); err != nil {
		return Copied{}, explainImport(err, in.Unfinished())
	}
	if name := in.Adopted(); name != "" {
		fmt.Fprintf(t.Notices, "database %s has the dialect %s now, like the file\n", t.Database, name)
	}
	b := &Balance{Replaced: in.Replaced()}
	b.Imported, b.Already, b.Skipped = in.Balance()
	b.Found = b.Imported + b.Already + b.Skipped
	return Copied{t.Database, in.Size().Tables, b.Imported + b.Already, file.Layout, omitted, b}, nil
}

// errScriptInParts refuses to import PostgreSQL's SQL in parts.
var errScriptInParts = &storage.Error{Op: "import", Kind: storage.KindInvalid,
	Err: errors.New("PostgreSQL's SQL is not imported in parts"), Hint: "run a large file with 'psql -f'"}

func (t SQLTarget) runScript(ctx context.Context, conn *pgconn.PgConn, file sqlfile.File, parts bool) (Copied, error) {
	if parts {
		return Copied{}, errScriptInParts
	}
	done, err := sqlfile.RunScript(ctx, sqlfile.Remote(conn), file)
	if failed, ok := errors.AsType[*sqlfile.ScriptError](err); ok {
		err = fmt.Errorf("%s:%d: %w; nothing was imported", file.Path, failed.Line, SQLError(failed.Err))
		return Copied{}, err
	}
	return Copied{Database: t.Database, Tables: done.Tables, Rows: done.Rows,
		Balance: &Balance{Found: done.Rows, Imported: done.Rows}}, SQLError(err)
}

// checkSize fails early if an import is too large for one transaction, which would otherwise take
// minutes to find out. Only a local node tells its limit.
func (t SQLTarget) checkSize(ctx context.Context, in *sqlfile.Import) error {
	var limits storage.SQLLimits
	if t.Connect == "" &&
		control.NewClient(t.Dir).Ask(ctx, "sql.limits.show", control.Nothing{}, &limits) == nil && limits.EffectBytes > 0 {
		return in.CheckSize(limits.EffectBytes)
	}
	return nil
}

// Inspect determines how a CSV file would be imported.
func (t SQLTarget) Inspect(
	ctx context.Context, file sqlfile.File, o sheet.Options,
) (*sheet.Layout, error) {
	conn, err := t.Open(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	layout, err := sqlfile.Inspect(ctx, sqlfile.Remote(conn), file, o)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file.Path, SQLError(err))
	}
	return layout, nil
}

// Try reports what importing the first rows of a table's file would do. If it cannot find out, the report says why.
func (t SQLTarget) Try(ctx context.Context, file sqlfile.File, parts bool) *importtrial.Report {
	t.Notices = io.Discard // the import will give them
	conn, err := t.Open(ctx)
	if err != nil {
		return &importtrial.Report{NotTried: err.Error()}
	}
	defer conn.Close(context.WithoutCancel(ctx))

	report, err := sqlfile.Try(ctx, sqlfile.Remote(conn), file, parts)
	if err != nil {
		return &importtrial.Report{NotTried: err.Error()}
	}

	if !parts && report.Problem == "" {
		report.Problem = t.sizeProblem(ctx, file)
	}
	return report
}

// sizeProblem says why a file is too large for one transaction, which its first rows do not show, or returns "".
func (t SQLTarget) sizeProblem(ctx context.Context, file sqlfile.File) string {
	in, err := sqlfile.Open(ctx, file)
	if err != nil { // the layout's questions come first
		return ""
	}
	defer in.Close()

	if err := t.checkSize(ctx, in); err != nil {
		return err.Error() + "; give --parts"
	}
	return ""
}

// explainImport adds the next step to an import error. An unfinished import resumes when it is run
// again.
func explainImport(err error, unfinished bool) error {
	if _, is := errors.AsType[*importtrial.ExistingError](err); is && !unfinished {
		return fmt.Errorf("%w; nothing was imported", err)
	} else if is {
		return fmt.Errorf("%w; the parts of the interrupted import stay", err)
	}

	var pg *pgconn.PgError
	out := SQLError(err)
	var typed *storage.Error
	if !errors.As(err, &pg) || !errors.As(out, &typed) {
		if unfinished {
			return fmt.Errorf("%w; run the same command again to resume", out)
		}
		return out
	}
	if row, ok := errors.AsType[*sqlfile.ScriptError](err); ok {
		typed.Err = &sqlfile.ScriptError{Line: row.Line, Err: typed.Err}
	}
	switch {
	case unfinished:
		typed.Hint = strings.TrimPrefix(typed.Hint+"; run the same command again to resume",
			"; ")
	case pg.Code == "54000" || pg.Code == "25P03" || pg.Code == "57014":
		typed.Hint = "nothing was imported: it is too much for one transaction; give --parts"
	default:
		typed.Hint = strings.TrimPrefix(typed.Hint+"; nothing was imported", "; ")
	}
	return typed
}
