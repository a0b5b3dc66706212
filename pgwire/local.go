package pgwire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/auth"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

// local is a session without a connection, through which HTTP, the console and applications use a
// postgresql database. It implements [storage.SQLSession].
type local struct {
	session  *session
	auto     bool // the database has that dialect
	opened   bool
	warnings []string // of the running statement
}

// Translate wraps the session of a database with the dialect postgresql in one that takes
// PostgreSQL's SQL, as a connection does. Its parameters may also be written as ? or :name. Its
// results have int64, float64, bool, []byte, or else PostgreSQL's text, with times as in ISO 8601.
// With user.Translated, it wraps the session of an auto database. The server must not be trusted.
func (srv *Server) Translate(raw storage.SQLSession, user storage.SQLUser, login, name string) storage.SQLSession {
	srv.mu.Lock()
	srv.lastPID++
	s := &session{server: srv, pid: srv.lastPID, log: srv.cfg.Logger, user: login, database: name,
		identity: auth.Identity{AccountID: user.AccountID, Admin: user.Admin, Address: login},
		settings: map[string]string{}}
	srv.mu.Unlock()

	if user.TimeZone != "" {
		s.settings["timezone"] = user.TimeZone
	}

	if name == storage.MailDatabase {
		s.settings[mailview.DialectSetting] = user.MailDialect
	}

	s.local = &local{session: s, auto: user.Translated}
	s.attach(raw)
	if user.Confined {
		s.confine()
	}
	if user.Translated {
		return autoSession{s.local}
	}
	return s.local
}

// TranslatesPostgreSQL implements [dialect.Translating].
func (*local) TranslatesPostgreSQL() {}

// receive takes the messages that a client would get, apart from results.
func (l *local) receive(m pgproto3.BackendMessage) {
	const most = 100
	if notice, ok := m.(*pgproto3.NoticeResponse); ok && notice.Severity == "WARNING" && len(l.warnings) < most {
		l.warnings = append(l.warnings, notice.Message)
	}
}

// first returns the first statement of sql with numbered parameters, and the rest.
// It also completes the session's setup on first use, and refuses what a confined session may not run.
func (l *local) first(ctx context.Context, sql string) (stmt *statement, text dialect.Numbered, rest string, err error) {
	l.session.arrival.Add(1)
	if !l.opened {
		err = l.session.establish(ctx)
		l.opened = err == nil
	}

	stmt, rest = l.session.nextStatement(sql)
	text = dialect.Number(&stmt.Statement)
	if text.SQL != stmt.Source {
		stmt = l.session.newStatement(text.SQL)
	}
	return stmt, text, rest, cmp.Or(err, l.session.checkConfined(stmt))
}

// Describe implements [storage.SQLSession].
func (l *local) Describe(ctx context.Context, sql string) (d storage.SQLDescription, err error) {
	stmt, text, rest, err := l.first(ctx, sql)
	switch {
	case err != nil, stmt.Verb == "":
		d.Empty = err == nil
	case stmt.isCommand():
		d.Kind.ReadOnly = stmt.Verb == "SHOW"
		d.Columns = l.columns(l.session.columns(stmt))
	default:
		var t *translation
		if t, d, err = l.session.executorFor(ctx).describe(stmt); err != nil {
			err = toCharOffset(err, stmt.Source)
			break
		}

		d.Columns = l.columns(t.shapeOf(d.Columns))
		d.Kind.ReadOnly = d.Kind.ReadOnly || t.System
		if t.definition() != nil {
			d.Kind.Needs = database.PrivilegeOwn
		}
	}

	d.Rest = rest
	d.Parameters = text.Positional
	d.Named = text.Names
	return d, localError(l.session.withDialectHint(err), text)
}

// Run implements [storage.SQLSession].
func (l *local) Run(
	ctx context.Context, in storage.SQLStatement, to storage.SQLSink,
) (out storage.SQLOutcome, rest string, err error) {
	stmt, text, rest, err := l.first(ctx, in.SQL)
	switch {
	case err != nil, stmt.Verb == "":
	case in.Alone && l.session.hasStatement(rest):
		err = &storage.SQLError{State: "42601", Message: "there is more than one statement",
			Hint: "send them one by one"}
	default:
		out, err = l.run(ctx, stmt, text, in, to)
	}

	if err != nil {
		l.session.abort()
	}

	l.session.cleanUpTransaction()
	out.Text = in.SQL[:len(in.SQL)-len(rest)]
	out.Warning = strings.Join(l.warnings, "; ")
	l.warnings = nil
	return out, rest, localError(l.session.withDialectHint(err), text)
}

var changingTags = syntax.NewKeywords("INSERT UPDATE DELETE MERGE")

// run binds and runs one statement, and derives its outcome from the command tag. A COMMIT that rolls back
// is an error, since the caller sees no tag.
func (l *local) run(
	ctx context.Context, stmt *statement, text dialect.Numbered, in storage.SQLStatement, to storage.SQLSink,
) (out storage.SQLOutcome, err error) {
	if stmt.Verb == "COPY" {
		return out, pgsql.Unsupported("COPY without a connection", "use INSERT or SELECT")
	}

	var args []storage.SQLValue
	if text.Positional+len(text.Names) > 0 && !stmt.isCommand() && (stmt.Verb != "CREATE" || len(in.Args) > 0) {
		if args, err = l.bind(ctx, stmt, text, in); err != nil {
			return out, err
		}
	}

	if in.Alone && len(text.Names) == 0 {
		if err := l.session.checkArguments("08P01", len(in.Args), text.Positional); err != nil {
			return out, err
		}
	}

	rows := &localRows{session: l.session, to: to}
	tag, err := l.session.run(ctx, stmt, args, &stream{session: l.session, local: rows})
	out.Rows = rows.count

	if changingTags.Has(syntax.Verb(tag)) {
		out.Changed, _ = strconv.ParseInt(tag[strings.LastIndexByte(tag, ' ')+1:], 10, 64)
	}

	switch {
	case stmt.Verb == "SAVEPOINT", stmt.Verb == "RELEASE":
		out.Kind.Savepoint = stmt.Verb
	case transactionVerbs.Has(stmt.Verb):
		out.Kind.Transaction = cmp.Or(tag, stmt.Verb)
	}

	if tag == "ROLLBACK" && (stmt.Verb == "COMMIT" || stmt.Verb == "END") && err == nil {
		err = pgsql.Errorf("25P02", "the transaction was rolled back, because a statement has failed")
	}
	return out, err
}

// bind prepares a statement, and converts the arguments to its parameters' types as if they had
// come as text.
func (l *local) bind(
	ctx context.Context, stmt *statement, text dialect.Numbered, in storage.SQLStatement,
) (args []storage.SQLValue, err error) {
	if len(in.Args) < text.Positional {
		return nil, pgsql.Errorf("22023", "no value is given for parameter %d", len(in.Args)+1)
	}

	args = append(args, in.Args[:text.Positional]...)
	for _, name := range text.Names {
		value, given := in.Named[name]
		if !given {
			return nil, pgsql.Errorf("22023", "no value is given for parameter %q", name)
		}
		args = append(args, value)
	}

	if l.session.untranslated() {
		stmt.params = make([]types.Type, len(args))
		return args, nil
	}

	stmt.declaredParams = make([]types.Type, len(args))
	for i, arg := range args {
		if _, binary := arg.([]byte); binary {
			stmt.declaredParams[i] = types.Of(types.Bytea)
		}
	}

	if err := l.session.executorFor(ctx).prepare(stmt); err != nil {
		return args, err
	}

	for i := range args {
		if l.takesUnchanged(args[i], stmt.params[i]) {
			continue
		}

		switch v := args[i].(type) {
		case nil, []byte:
		case float64:
			args[i], err = l.session.decodeParam(strconv.AppendFloat(nil, v, 'f', -1, 64), stmt.params[i], formatText)
		default:
			args[i], err = l.session.decodeParam(fmt.Append([]byte{}, v), stmt.params[i], formatText)
		}
		if err != nil {
			return args, err
		}
	}
	return args, nil
}

// localError returns an error with its offset in bytes of the client's text.
func localError(err error, text dialect.Numbered) error {
	err = database.Translated(err)
	if e, ok := errors.AsType[*storage.SQLError](err); ok && withoutPrefixes(e.Message) != e.Message {
		named := *e
		named.Message = withoutPrefixes(e.Message)
		err = &named
	}

	return mapOffset(err, func(offset int) int {
		for position := range text.SQL {
			if offset--; offset == 0 {
				return text.Origin(position) + 1
			}
		}
		return text.Origin(len(text.SQL)) + 1
	})
}

// localAttempts bounds how often a transaction is tried that conflicts with others.
const localAttempts = 5

// Transaction implements [storage.SQLSession].
// It runs the statements atomically, and tries again after a conflict or a deadlock.
func (l *local) Transaction(ctx context.Context, all []storage.SQLStatement) (result storage.SQLResult, err error) {
	if l.Status() != database.TxIdle {
		return result, &storage.SQLError{State: database.StateInTransaction, Message: "a transaction is open"}
	}

	for _, in := range all {
		if transactionVerbs.Has(syntax.VerbIn(pgsql.PostgreSQL, in.SQL)) {
			return result, &storage.SQLError{State: database.StateInTransaction,
				Message: "the statements are one transaction already", Hint: "leave out BEGIN and COMMIT"}
		}
	}

	for range localAttempts {
		result, err = l.attempt(ctx, all)
		if state := database.StateOf(err); state != database.StateConflict && state != "40P01" {
			break
		}
	}
	return result, err
}

// attempt runs the statements once as a transaction, and buffers their rows.
func (l *local) attempt(ctx context.Context, all []storage.SQLStatement) (result storage.SQLResult, err error) {
	if len(all) > 1 {
		if _, _, err := l.Run(ctx, storage.SQLStatement{SQL: "BEGIN"}, &storage.SQLRows{}); err != nil {
			return result, err
		}
	}

	result.Outcomes = make([]storage.SQLOutcome, len(all))
	result.Rows = make([]storage.SQLRows, len(all))
	left := int64(maxKept)
	for i := 0; err == nil && i < len(all); i++ {
		in := all[i]
		in.Alone = true
		result.Outcomes[i], _, err = l.Run(ctx, in, keptRows{&result.Rows[i], left})
		left -= result.Rows[i].Size()
	}

	err = l.session.executorFor(context.WithoutCancel(ctx)).end(err)
	l.session.cleanUpTransaction()
	if err != nil {
		return storage.SQLResult{}, err
	}
	return result, nil
}

// maxKept limits the rows that the statements of a transaction return, in bytes.
const maxKept = 64 << 20

// keptRows is a sink that buffers rows up to a size.
type keptRows struct {
	*storage.SQLRows
	maxBytes int64
}

// Row implements [storage.SQLSink].
func (k keptRows) Row(row []storage.SQLValue) error {
	if k.Size() > k.maxBytes {
		return &storage.SQLError{State: database.StateTooLong, Hint: "return fewer rows or columns",
			Message: "the returned rows exceed 64 MiB"}
	}
	return k.SQLRows.Row(row)
}

// Each implements [storage.SQLSession].
// It runs each statement as its own transaction, until the buffered rows exceed [maxKept].
func (l *local) Each(ctx context.Context, all []storage.SQLStatement) ([]storage.SQLResult, []error) {
	results := make([]storage.SQLResult, len(all))
	errs := make([]error, len(all))
	kept := int64(0)
	for i := range all {
		if kept > maxKept {
			errs[i] = &storage.SQLError{State: database.StateTooLong,
				Message: "it has not run: the rows of earlier statements exceed 64 MiB"}
		} else if results[i], errs[i] = l.Transaction(ctx, all[i:i+1]); errs[i] == nil {
			kept += results[i].Rows[0].Size()
		}
	}
	return results, errs
}

// Peek implements [storage.SQLSession]. It finds no row, since the columns have types anyway.
func (*local) Peek(context.Context, string, []storage.SQLValue) []storage.SQLValue { return nil }

// Inspect implements [storage.SQLSession]. Its query is in SQLite's SQL.
func (l *local) Inspect(ctx context.Context, in storage.SQLStatement) ([][]storage.SQLValue, error) {
	return l.session.sql.Inspect(ctx, in)
}

// Status implements [storage.SQLSession].
func (l *local) Status() database.TxStatus { return l.session.sql.Status() }

// SetAbortOnError implements [storage.SQLSession]. An error always aborts the transaction.
func (*local) SetAbortOnError() {}

// Fail implements [storage.SQLSession].
func (l *local) Fail() { l.session.abort() }

// Close implements [storage.SQLSession].
func (l *local) Close() { l.session.release() }

// localRows is a sink that converts stored values for a [storage.SQLSink].
type localRows struct {
	session *session
	to      storage.SQLSink
	columns []bind.Column
	values  []storage.SQLValue
	count   int64
}

func (l *local) columns(columns []bind.Column) (converted []storage.SQLColumn) {
	for _, c := range columns {
		column := storage.SQLColumn{Name: c.Name, PostgreSQL: !l.showsStored(c.Type)}
		if column.PostgreSQL || c.Type.Known() && !c.Type.Is(types.Any) {
			column.Declared = c.Type.String()
		}
		converted = append(converted, column)
	}
	return converted
}

func (r *localRows) begin(columns []bind.Column) error {
	r.columns = columns
	r.values = make([]storage.SQLValue, len(columns))
	return r.to.Columns(r.session.local.columns(columns))
}

func (r *localRows) row(row []storage.SQLValue) error {
	for i, v := range row {
		r.values[i] = v
		if v != nil && !r.session.untranslated() {
			r.values[i] = r.convert(v, r.columns[i].Type)
		}
	}

	r.count++
	return r.to.Row(r.values)
}

// convert returns a stored value other than NULL in the form that [Server.Translate] promises.
func (r *localRows) convert(v storage.SQLValue, t types.Type) storage.SQLValue {
	switch {
	case t.IsInteger(), r.session.local.showsStored(t), r.session.local.auto && !t.Holds(v):
		return v
	case t.Is(types.Bool):
		return types.Int(v) != 0
	case t.Is(types.Bytea):
		return []byte(types.String(v))
	}

	shown, as := r.session.styled(v, t)
	text := as.Format(shown)
	if t.Is(types.Float4, types.Float8) {
		if f, err := strconv.ParseFloat(text, 64); err == nil && !math.IsNaN(f) && !math.IsInf(f, 0) {
			return f
		}
	} else if t.Is(types.Timestamp, types.Timestamptz) && len(text) > len(time.DateOnly) {
		text = strings.Replace(text, " ", "T", 1)
		if sign := text[len(text)-3]; sign == '+' || sign == '-' {
			text += ":00"
		}
	}
	return text
}
