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
)

// portal is a statement with bound parameters (Bind), and its remaining rows.
type portal struct {
	s       *statement
	args    []storage.SQLValue
	columns []bind.Column
	formats []int16
	rows    *held // rows beyond Execute's limit
	tag     string
	started bool
}

func tooMany(what string) error {
	return &storage.SQLError{State: "54000", Message: "this connection holds too many " + what,
		Hint: "close some"}
}

// parse answers Parse.
func (n *session) parse(ctx context.Context, m *pgproto3.Parse) error {
	s, err := n.statementOf(ctx, m)
	if err == nil {
		err = n.prepare(ctx, m.Name, s)
	}
	if err == nil {
		n.send(&pgproto3.ParseComplete{})
	}
	return err
}

// statementOf returns the statement of a Parse, not yet prepared.
func (n *session) statementOf(ctx context.Context, m *pgproto3.Parse) (*statement, error) {
	s, rest := n.nextStatement(m.Query)
	if n.hasStatement(rest) {
		return nil, errSeveral
	}

	for _, oid := range m.ParameterOIDs {
		if oid == pgtype.UnknownOID {
			oid = 0
		}
		t, err := n.in(ctx).declaredType(oid)
		if err != nil {
			return nil, err
		}
		s.given = append(s.given, t)
	}
	return s, nil
}

// prepare prepares a statement and stores it under name.
func (n *session) prepare(ctx context.Context, name string, s *statement) (err error) {
	switch {
	case len(n.statements) >= MaxPrepared:
		return tooMany("prepared statements")
	case name != "" && n.statements[name] != nil:
		return pgsql.Errorf("42P05", "prepared statement %q already exists", name)
	}

	if s, err = n.expand(s); err == nil && !s.isCommand() {
		if err = n.in(ctx).prepare(s); err == nil {
			s.narrow(name != "")
		}
	}
	if err == nil {
		n.statements[name] = s
	}
	return err
}

func (n *session) statement(name string) (*statement, error) {
	if s := n.statements[name]; s != nil {
		return s, nil
	}
	return nil, pgsql.Errorf("26000", "prepared statement %q does not exist", name)
}

func (n *session) portal(name string) (*portal, error) {
	if p := n.portals[name]; p != nil {
		return p, nil
	}
	return nil, pgsql.Errorf("34000", "portal %q does not exist", name)
}

// bind gives a statement its parameters (Bind).
func (n *session) bind(m *pgproto3.Bind) error {
	s, err := n.statement(m.PreparedStatement)
	if err != nil {
		return err
	}
	if len(n.portals) >= MaxPrepared {
		return tooMany("portals")
	}

	p, err := n.newPortal(s, m)
	if err == nil {
		n.openPortal(m.DestinationPortal, p)
	}
	return err
}

func (n *session) newPortal(s *statement, m *pgproto3.Bind) (p *portal, err error) {
	p = &portal{s: s, columns: s.columns, formats: slices.Clone(m.ResultFormatCodes)}
	p.args = make([]storage.SQLValue, min(len(m.Parameters), len(s.params)))
	for i := range p.args {
		format := formatOf(m.ParameterFormatCodes, i)
		if p.args[i], err = n.decodeParam(m.Parameters[i], s.params[i], format); err != nil {
			return nil, err
		}
	}
	return p, nil
}

func (n *session) openPortal(name string, p *portal) {
	n.closePortal(name)
	n.portals[name] = p
	n.confirmBind()
	n.bound = true
}

func (n *session) closePortal(name string) {
	if p := n.portals[name]; p != nil {
		p.rows.Close()
		delete(n.portals, name)
	}
}

func (n *session) closePortals() {
	for name := range n.portals {
		n.closePortal(name)
	}
}

// describe answers Describe with the parameters and columns of a statement or portal.
func (n *session) describe(ctx context.Context, m *pgproto3.Describe) error {
	if m.ObjectType == 'P' {
		return n.describePortal(ctx, m.Name)
	}

	s, err := n.statement(m.Name)
	if err == nil && s.isCommand() {
		s.columns = n.columns(s)
	}

	if err != nil {
		return err
	}

	oids := make([]uint32, len(s.params))
	for i, t := range s.params {
		oids[i] = clientOID(t)
	}

	n.send(&pgproto3.ParameterDescription{ParameterOIDs: oids})
	n.send(description(s.columns, nil))
	return nil
}

func (n *session) describePortal(ctx context.Context, name string) error {
	p, err := n.portal(name)
	switch c := n.cursors[name]; {
	case p == nil && c != nil: // a cursor is a portal
		p = &portal{columns: c.columns}
		err = nil
	case p == nil:
	case p.s.isCommand():
		p.columns = n.columns(p.s)
	case p.s.guessed:
		p.columns = typed(p.s.shape, n.sql.Peek(ctx, p.s.SQL, p.args))
		for i, told := range p.s.columns {
			if told.Width != nil {
				p.columns[i] = told
			}
		}
	}

	if err == nil {
		n.send(description(p.columns, p.formats))
	}
	return err
}

// execute runs or resumes a portal (Execute). next is the message after m if that has been read, or else nil.
func (n *session) execute(ctx context.Context, m *pgproto3.Execute, next pgproto3.FrontendMessage) error {
	p, err := n.portal(m.Portal)
	if err != nil {
		return err
	}

	out := &stream{n: n, columns: p.columns, formats: p.formats, quiet: true}
	switch {
	case p.s.Verb == "":
		n.send(&pgproto3.EmptyQueryResponse{})
		return nil
	case p.started:
		err = p.resume(out, int64(m.MaxRows))
	default:
		p.started = true
		if m.MaxRows > 0 {
			p.rows = n.newHeld()
			out.most = int64(m.MaxRows)
			out.keep = p.rows
		}
		if n.outside != nil { // a pipeline may have ended the transaction of these settings
			n.settle()
		}

		n.in(ctx).lookAtPipeline(p.s, next)
		p.tag, err = n.run(ctx, p.s, p.args, out)
		p.columns = out.columns
	}

	if err == nil && p.suspended() {
		n.send(&pgproto3.PortalSuspended{})
	} else if err == nil {
		n.complete(p.tag)
	}
	return err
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
