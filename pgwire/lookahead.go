package pgwire

import (
	"cmp"
	"slices"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// maxFollowing limits the statements that travel with another.
const maxFollowing = 128

// lookahead holds the statements that have arrived behind the running one, so that a follower can send
// them to the leader in one request.
//
// Looking ahead translates and binds, but changes nothing that the client can see, and stops at any error. Each
// message is still answered in its turn. What the leader has not executed is forgotten, and done again then.
type lookahead struct {
	following []storage.SQLStatement // until they are sent
	schema    *schema.Schema         // for which they were translated

	statements []*statement // of the next Parse messages, or of a script
	portals    []*portal    // of the next Bind messages
}

var travellingVerbs = syntax.NewKeywords("INSERT UPDATE DELETE SELECT WITH")

// follows reports whether another node is the leader.
func (srv *Server) follows() bool { return srv.cfg.Follows != nil && srv.cfg.Follows() }

// startLookahead reports whether stmt is about to go to another node, and others may go with it.
// It may translate stmt. If it reports true, it has begun a lookahead, and the caller must call
// [executor.finishLookahead].
func (e *executor) startLookahead(stmt *statement) bool {
	s := e.session
	switch {
	case s.ahead.schema != nil: // stmt has gone with an earlier one
		return false
	case !writeVerbs.Has(stmt.Verb) && !e.history.final, !s.server.follows():
		return false
	case !s.databaseIsPostgreSQL(), s.sql.Status() != database.TxOpen:
		return false
	}

	// The first statement's timer would run for all of them.
	limit, _ := parseTimeout(s.settings["statement_timeout"]) // an invalid value means no limit
	if limit > 0 || s.checkWritable() != nil || !e.travels(stmt) {
		return false
	}

	s.ahead.schema = e.schema
	return true
}

// mayTravel reports whether a statement is worth translating early.
func (stmt *statement) mayTravel() bool {
	return travellingVerbs.Has(stmt.Verb) && len(stmt.Text) <= maxTreeText
}

// travels translates a statement, and reports whether running it is nothing but one request to the database.
func (e *executor) travels(stmt *statement) bool {
	if !stmt.mayTravel() || e.keys.concern(stmt) || e.ensureTranslated(stmt) != nil {
		return false
	}

	sampled := func(t *schema.Table) bool { return !t.Strict && !t.Opaque } // its rows affect translations
	return stmt.tree != nil && !stmt.tree.NoWait && stmt.definition() == nil && stmt.Call == nil && !stmt.System && !stmt.onPath &&
		len(stmt.SQL) <= maxTreeText && !slices.ContainsFunc(stmt.Tables, sampled)
}

// addFollowing adds a statement to the lookahead, and reports whether it could.
func (e *executor) addFollowing(stmt *statement, args []storage.SQLValue) bool {
	ahead := &e.session.ahead
	if len(ahead.following) == maxFollowing || !e.travels(stmt) {
		return false
	}

	args, err := stmt.fit(args, e.Zone())
	if err != nil {
		return false
	}

	ahead.following = append(ahead.following, e.inTransaction(e.request(stmt, args)))
	return true
}

// finishLookahead forgets a lookahead that is empty, or during which the schema has changed.
func (e *executor) finishLookahead() {
	if len(e.session.ahead.following) == 0 || e.session.ahead.schema != e.schema {
		e.session.ahead = lookahead{}
	}
}

// execWithFollowing is like exec, and sends the statements of the lookahead along.
func (e *executor) execWithFollowing(in storage.SQLStatement, to storage.SQLSink) (storage.SQLOutcome, error) {
	in.Following = e.session.ahead.following
	e.session.ahead.following = nil

	done, err := e.exec(in, to)
	if done.Ahead == 0 {
		e.session.ahead = lookahead{}
	}
	return done, err
}

// lookAtScript looks at the rest of a Query, before its statement first runs.
func (e *executor) lookAtScript(first *statement, rest string) {
	if !e.startLookahead(first) {
		return
	}
	defer e.finishLookahead()

	for size := 0; size < inputBytes; {
		stmt, _ := e.session.nextStatement(rest[size:])
		if !e.addFollowing(stmt, nil) {
			return
		}

		e.session.ahead.statements = append(e.session.ahead.statements, stmt)
		size += len(stmt.Source)
	}
}

// nextInScript returns the first statement of the rest of a Query.
func (s *session) nextInScript(rest string) *statement {
	if len(s.ahead.statements) > 0 {
		return shift(&s.ahead.statements)
	}

	stmt, _ := s.nextStatement(rest)
	return stmt
}

// lookAtPipeline looks at the messages behind the Execute of first. next is the one that has been read
// already, or nil.
func (e *executor) lookAtPipeline(first *statement, next pgproto3.FrontendMessage) {
	if !e.startLookahead(first) {
		return
	}
	defer e.finishLookahead()

	p := pipeline{e, map[string]*statement{}, map[string]*portal{}}
	if next != nil && !p.add(next) {
		return
	}
	for _, message := range e.session.input.arrived() {
		if !p.add(message) {
			return
		}
	}
}

// pipeline has the names that the messages of a lookahead will define.
type pipeline struct {
	e          *executor
	statements map[string]*statement
	portals    map[string]*portal // that are not yet executed
}

// add adds a message to the lookahead, and reports whether it could.
func (p pipeline) add(message pgproto3.FrontendMessage) bool {
	switch m := message.(type) {
	case *pgproto3.Parse:
		return p.parse(m)
	case *pgproto3.Bind:
		return p.bind(m)
	case *pgproto3.Describe:
		return m.ObjectType == 'P' && p.portals[m.Name] != nil || m.ObjectType == 'S' && p.statement(m.Name) != nil
	case *pgproto3.Execute:
		bound := p.portals[m.Portal]
		delete(p.portals, m.Portal)
		return bound != nil && p.e.addFollowing(bound.stmt, bound.args)
	}
	return false
}

func (p pipeline) statement(name string) *statement {
	return cmp.Or(p.statements[name], p.e.session.statements[name])
}

// parse prepares the statement of a Parse for [session.answerFromLookahead], and reports whether it could.
// An error is left for the message's own turn.
func (p pipeline) parse(m *pgproto3.Parse) bool {
	s := p.e.session
	if len(s.statements)+len(p.statements) >= MaxPrepared || m.Name != "" && p.statement(m.Name) != nil {
		return false
	}

	stmt, err := s.statementOf(p.e.ctx, m)
	if err != nil || !stmt.mayTravel() || p.e.prepareAs(m.Name, stmt) != nil {
		return false
	}

	p.statements[m.Name] = stmt
	s.ahead.statements = append(s.ahead.statements, stmt)
	return true
}

// bind makes the portal of a Bind for [session.answerFromLookahead], and reports whether it could. An
// error is left for the message's own turn.
func (p pipeline) bind(m *pgproto3.Bind) bool {
	s := p.e.session
	stmt := p.statement(m.PreparedStatement)
	if stmt == nil || len(s.portals)+len(s.ahead.portals) >= MaxPrepared {
		return false
	}

	bound, err := s.newPortal(stmt, m)
	if err != nil {
		return false
	}

	p.portals[m.DestinationPortal] = bound
	s.ahead.portals = append(s.ahead.portals, bound)
	return true
}

// answerFromLookahead answers a Parse or a Bind whose work is done, and reports whether message is one.
func (s *session) answerFromLookahead(message pgproto3.FrontendMessage) bool {
	if m, ok := message.(*pgproto3.Parse); ok && len(s.ahead.statements) > 0 {
		s.statements[m.Name] = shift(&s.ahead.statements)
		s.send(&pgproto3.ParseComplete{})
		return true
	}

	if m, ok := message.(*pgproto3.Bind); ok && len(s.ahead.portals) > 0 {
		s.openPortal(m.DestinationPortal, shift(&s.ahead.portals))
		return true
	}
	return false
}

// shift removes and returns the first element of a queue.
func shift[T any](queue *[]T) T {
	first := (*queue)[0]
	*queue = (*queue)[1:]
	return first
}
