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

const (
	// lookaheadLevel is the feature level from which the leader executes [database.Statement.Following].
	lookaheadLevel = 16
	// maxFollowing limits the statements that travel with another.
	maxFollowing = 128
)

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

// startLookahead reports whether s is about to go to another node, and others may go with it.
func (e *executor) startLookahead(s *statement) bool {
	n := e.n
	follows := n.server.cfg.Follows
	switch {
	case n.ahead.schema != nil: // s has gone with an earlier one
		return false
	case !writeVerbs.Has(s.Verb) && !e.history.final, follows == nil, !follows():
		return false
	case !n.server.hasLevel(lookaheadLevel), !n.databaseIsPostgreSQL(), n.sql.Status() != database.TxOpen:
		return false
	}

	// The first statement's timer would run for all of them.
	limit, _ := timeout(n.settings["statement_timeout"]) // an invalid value means no limit
	if limit > 0 || n.checkWritable() != nil || !e.travels(s) {
		return false
	}

	n.ahead.schema = e.schema
	return true
}

// mayTravel reports whether a statement is worth translating early.
func (s *statement) mayTravel() bool { return travellingVerbs.Has(s.Verb) && len(s.Text) <= keptTree }

// travels translates a statement, and reports whether running it is nothing but one request to the database.
func (e *executor) travels(s *statement) bool {
	if !s.mayTravel() || e.keys.concern(s) || e.renew(s) != nil {
		return false
	}

	sampled := func(t *schema.Table) bool { return !t.Strict && !t.Opaque } // its rows affect translations
	return s.tree != nil && !s.tree.NoWait && s.definition() == nil && s.Call == nil && !s.System && !s.onPath &&
		len(s.SQL) <= keptTree && !slices.ContainsFunc(s.Tables, sampled)
}

// addFollowing adds a statement to the lookahead, and reports whether it could.
func (e *executor) addFollowing(s *statement, args []storage.SQLValue) bool {
	ahead := &e.n.ahead
	if len(ahead.following) == maxFollowing || !e.travels(s) {
		return false
	}

	args, err := s.fit(args, e.Zone())
	if err != nil {
		return false
	}

	ahead.following = append(ahead.following, e.inTransaction(e.request(s, args)))
	return true
}

// finishLookahead forgets a lookahead that is empty, or during which the schema has changed.
func (e *executor) finishLookahead() {
	if len(e.n.ahead.following) == 0 || e.n.ahead.schema != e.schema {
		e.n.ahead = lookahead{}
	}
}

// execWithFollowing is like exec, and sends the statements of the lookahead along.
func (e *executor) execWithFollowing(in storage.SQLStatement, to storage.SQLSink) (storage.SQLOutcome, error) {
	in.Following = e.n.ahead.following
	e.n.ahead.following = nil

	done, err := e.exec(in, to)
	if done.Ahead == 0 {
		e.n.ahead = lookahead{}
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
		s, _ := e.n.nextStatement(rest[size:])
		if !e.addFollowing(s, nil) {
			return
		}

		e.n.ahead.statements = append(e.n.ahead.statements, s)
		size += len(s.Source)
	}
}

// nextInScript returns the first statement of the rest of a Query.
func (n *session) nextInScript(rest string) *statement {
	if len(n.ahead.statements) > 0 {
		return shift(&n.ahead.statements)
	}

	s, _ := n.nextStatement(rest)
	return s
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
	for _, message := range e.n.input.arrived() {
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
		return bound != nil && p.e.addFollowing(bound.s, bound.args)
	}
	return false
}

func (p pipeline) statement(name string) *statement {
	return cmp.Or(p.statements[name], p.e.n.statements[name])
}

func (p pipeline) parse(m *pgproto3.Parse) bool {
	n := p.e.n
	if len(n.statements)+len(p.statements) >= MaxPrepared || m.Name != "" && p.statement(m.Name) != nil {
		return false
	}

	s, err := n.statementOf(p.e.ctx, m)
	if err != nil || !s.mayTravel() || p.e.prepare(s) != nil {
		return false
	}
	s.narrow(m.Name != "")

	p.statements[m.Name] = s
	n.ahead.statements = append(n.ahead.statements, s)
	return true
}

func (p pipeline) bind(m *pgproto3.Bind) bool {
	n := p.e.n
	s := p.statement(m.PreparedStatement)
	if s == nil || len(n.portals)+len(n.ahead.portals) >= MaxPrepared {
		return false
	}

	bound, err := n.newPortal(s, m)
	if err != nil {
		return false
	}

	p.portals[m.DestinationPortal] = bound
	n.ahead.portals = append(n.ahead.portals, bound)
	return true
}

// answerFromLookahead answers a Parse or a Bind whose work is done, and reports whether message is one.
func (n *session) answerFromLookahead(message pgproto3.FrontendMessage) bool {
	if m, ok := message.(*pgproto3.Parse); ok && len(n.ahead.statements) > 0 {
		n.statements[m.Name] = shift(&n.ahead.statements)
		n.send(&pgproto3.ParseComplete{})
		return true
	}

	if m, ok := message.(*pgproto3.Bind); ok && len(n.ahead.portals) > 0 {
		n.openPortal(m.DestinationPortal, shift(&n.ahead.portals))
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
