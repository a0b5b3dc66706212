package pgwire

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/storage"
	"trivet/storage/database"
)

// portal is a statement with bound parameters (Bind), and its remaining rows.
type portal struct {
	stmt    *statement
	args    []storage.SQLValue
	columns []bind.Column
	formats []int16
	rows    *heldRows // rows beyond Execute's limit
	tag     string
	started bool
	stored  bool // it is a write, and was committed when it started
}

func tooMany(what string) error {
	return &storage.SQLError{State: "54000", Message: "this connection holds too many " + what,
		Hint: "close some"}
}

// parse answers Parse.
func (s *session) parse(ctx context.Context, m *pgproto3.Parse) error {
	stmt, err := s.statementOf(ctx, m)
	if err != nil {
		return err
	}
	if err := s.prepare(ctx, m.Name, stmt); err != nil {
		return err
	}

	s.send(&pgproto3.ParseComplete{})
	return nil
}

// statementOf returns the statement of a Parse, not yet prepared.
func (s *session) statementOf(ctx context.Context, m *pgproto3.Parse) (*statement, error) {
	stmt, rest := s.nextStatement(m.Query)
	if s.hasStatement(rest) {
		return nil, errSeveral
	}

	for _, oid := range m.ParameterOIDs {
		if oid == pgtype.UnknownOID {
			oid = 0
		}
		t, err := s.executorFor(ctx).declaredType(oid)
		if err != nil {
			return nil, err
		}
		stmt.declaredParams = append(stmt.declaredParams, t)
	}
	return stmt, nil
}

// prepare prepares a statement and stores it under name.
func (s *session) prepare(ctx context.Context, name string, stmt *statement) (err error) {
	switch {
	case len(s.statements) >= MaxPrepared:
		return tooMany("prepared statements")
	case name != "" && s.statements[name] != nil:
		return pgsql.Errorf("42P05", "prepared statement %q already exists", name)
	}

	if stmt, err = s.expand(stmt); err != nil {
		return err
	}
	if stmt.Verb == "DECLARE" {
		err = s.prepareCursor(ctx, name, stmt)
	} else if !stmt.isCommand() {
		err = s.executorFor(ctx).prepareAs(name, stmt)
	}
	if err != nil {
		return err
	}

	s.statements[name] = stmt
	return nil
}

func (s *session) statement(name string) (*statement, error) {
	if stmt := s.statements[name]; stmt != nil {
		return stmt, nil
	}
	return nil, pgsql.Errorf("26000", "prepared statement %q does not exist", name)
}

func (s *session) portal(name string) (*portal, error) {
	if p := s.portals[name]; p != nil {
		return p, nil
	}
	return nil, pgsql.Errorf("34000", "portal %q does not exist", name)
}

// bind gives a statement its parameters (Bind).
func (s *session) bind(m *pgproto3.Bind) error {
	stmt, err := s.statement(m.PreparedStatement)
	if err != nil {
		return err
	}
	if len(s.portals) >= MaxPrepared {
		return tooMany("portals")
	}

	p, err := s.newPortal(stmt, m)
	if err != nil {
		return err
	}

	s.openPortal(m.DestinationPortal, p)
	return nil
}

// newPortal decodes the parameters of a Bind. It does not add the portal to the session, so the lookahead
// can call it early.
func (s *session) newPortal(stmt *statement, m *pgproto3.Bind) (p *portal, err error) {
	if err := s.checkArguments("08P01", len(m.Parameters), max(len(stmt.params), len(stmt.declaredParams))); err != nil {
		return nil, err
	}

	p = &portal{stmt: stmt, columns: stmt.columns, formats: slices.Clone(m.ResultFormatCodes)}
	p.args = make([]storage.SQLValue, min(len(m.Parameters), len(stmt.params)))
	for i := range p.args {
		format := formatOf(m.ParameterFormatCodes, i)
		if p.args[i], err = s.decodeParam(m.Parameters[i], stmt.params[i], format); err != nil {
			return nil, err
		}
	}
	return p, nil
}

// openPortal stores a portal in place of any of the same name. Its BindComplete is sent later; see
// [session.confirmBind].
func (s *session) openPortal(name string, p *portal) {
	s.closePortal(name)
	s.portals[name] = p
	s.confirmBind()
	s.owesBindComplete = true
}

func (s *session) closePortal(name string) {
	if p := s.portals[name]; p != nil {
		p.rows.Close()
		delete(s.portals, name)
	}
}

func (s *session) closePortals() {
	for name := range s.portals {
		s.closePortal(name)
	}
}

// describe answers Describe with the parameters and columns of a statement or portal.
func (s *session) describe(ctx context.Context, m *pgproto3.Describe) error {
	if m.ObjectType == 'P' {
		return s.describePortal(ctx, m.Name)
	}

	stmt, err := s.statement(m.Name)
	if err != nil {
		return err
	}
	if stmt.isCommand() {
		stmt.columns = s.columns(stmt)
	}

	oids := make([]uint32, len(stmt.params))
	for i, t := range stmt.params {
		oids[i] = clientOID(t)
	}

	s.send(&pgproto3.ParameterDescription{ParameterOIDs: oids})
	s.send(description(stmt.columns, nil))
	return nil
}

// describePortal sends the columns of a portal or a cursor. If their types were guessed, it looks at the
// first row for the actual parameters.
func (s *session) describePortal(ctx context.Context, name string) error {
	p, err := s.portal(name)
	switch c := s.cursors[name]; {
	case p == nil && c != nil: // a cursor is a portal
		p = &portal{columns: c.columns}
		err = nil
	case p == nil:
	case p.stmt.isCommand():
		p.columns = s.columns(p.stmt)
	case p.stmt.guessed:
		p.columns = typed(p.stmt.shape, s.sql.Peek(ctx, p.stmt.SQL, p.args))
		for i, described := range p.stmt.columns {
			if described.Width != nil {
				p.columns[i] = described
			}
		}
	}

	if err == nil {
		s.send(description(p.columns, p.formats))
	}
	return err
}

// execute runs or resumes a portal (Execute). next is the message after m if that has been read, or else nil.
func (s *session) execute(ctx context.Context, m *pgproto3.Execute, next pgproto3.FrontendMessage) error {
	p, err := s.portal(m.Portal)
	if err != nil {
		return err
	}

	out := &stream{session: s, columns: p.columns, formats: p.formats, quiet: true}
	switch {
	case p.stmt.Verb == "":
		s.send(&pgproto3.EmptyQueryResponse{})
		return nil
	case p.stored:
		err = database.RowsLost(p.resume(out, int64(m.MaxRows)))
	case p.started:
		err = p.resume(out, int64(m.MaxRows))
	default:
		p.started = true
		if m.MaxRows > 0 {
			p.rows = s.newHeldRows()
			out.maxRows = int64(m.MaxRows)
			out.overflow = p.rows
		}

		s.executorFor(ctx).lookAtPipeline(p.stmt, next)
		p.tag, err = s.run(ctx, p.stmt, p.args, out)
		p.columns = out.columns
		if s.outerSettings != nil { // it may have ended their transaction, and the next message may not be Sync
			s.cleanUpTransaction()
		}

		verb, _, _ := strings.Cut(p.tag, " ")
		p.stored = p.suspended() && writeVerbs.Has(verb) && s.sql.Status() == database.TxIdle
	}

	if err != nil {
		return err
	}

	if p.suspended() {
		s.send(&pgproto3.PortalSuspended{})
	} else {
		s.complete(p.tag)
	}
	return nil
}

func (p *portal) suspended() bool { return p.rows != nil && p.rows.rows > 0 }

// resume sends up to most further rows of a suspended portal, or all if most is 0.
func (p *portal) resume(out *stream, most int64) error {
	row := make([]storage.SQLValue, len(p.columns))
	for p.suspended() && (most == 0 || out.count < most) {
		if err := p.rows.take(row); err != nil {
			return err
		}
		if err := out.row(row); err != nil {
			return err
		}
	}

	if strings.HasPrefix(p.tag, "SELECT") {
		p.tag = "SELECT " + strconv.FormatInt(out.count, 10)
	}
	return nil
}
