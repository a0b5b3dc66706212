package pgwire

import (
	"net"
	"strings"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/types"
	"trivet/pgwire/catalog"
	"trivet/storage/database"
)

// activityQuery is how many bytes of a statement pg_stat_activity shows. It is PostgreSQL's
// default.
const activityQuery = 1024

// activity holds a session's row of pg_stat_activity. The session's mu guards it.
type activity struct {
	user, database, application        string
	client                             net.Addr
	status                             byte   // transaction status, as in ReadyForQuery
	query                              string // the most recent statement
	connected, queryStart, stateChange time.Time
	transactionStart                   time.Time // start of the open transaction
}

// recordQuery records the statement that the session is about to run.
func (s *session) recordQuery(sql string) {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()

	s.activity.application = s.settings["application_name"]
	s.activity.query = sql
	s.activity.queryStart = now
	s.activity.stateChange = now
}

// recordIdle records the transaction status. Call it before sending ReadyForQuery.
func (s *session) recordIdle(status byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if status != 'I' && s.activity.status == 'I' {
		s.activity.transactionStart = s.activity.queryStart
	}
	s.activity.status = status
	s.activity.stateChange = time.Now()
	s.idle = true
}

// state returns the value of the column pg_stat_activity.state.
func (a activity) state(idle bool) string {
	switch {
	case !idle:
		return "active"
	case a.status == 'I':
		return "idle"
	case a.status == 'E':
		return "idle in transaction (aborted)"
	}
	return "idle in transaction"
}

// maySee reports whether the session may see the given user's activity and objects. Users see their
// own, and administrators everyone's.
func (s *session) maySee(user string) bool {
	return s.identity.Admin || s.server.cfg.Trusted || user == s.identity.Address
}

// activities returns the rows of pg_stat_activity, which lists this node's sessions.
func (e *executor) activities() (rows []catalog.Row, err error) {
	srv := e.session.server
	srv.mu.Lock()
	all := make([]*session, 0, len(srv.sessions))
	for _, s := range srv.sessions {
		all = append(all, s)
	}
	srv.mu.Unlock()

	awaited, err := e.awaitedLocks()
	if err != nil && database.StateOf(err) != database.StateConflict { // locks end with their leader
		return nil, err
	}

	for _, s := range all {
		s.mu.Lock()
		a := s.activity
		idle := s.idle
		s.mu.Unlock()

		if a.connected.IsZero() || !e.session.maySee(a.user) { // a zero time means it has not logged in yet
			continue
		}

		host, port, _ := net.SplitHostPort(a.client.String())
		var begun, wait, event any
		if a.status != 'I' {
			begun = timestampValue(a.transactionStart)
		}

		if idle {
			wait, event = "Client", "ClientRead"
		} else if l, waits := awaited[int64(s.pid)]; waits {
			wait, event = "Lock", l.Type
		}

		rows = append(rows, catalog.Row{"datid": catalog.OID("database", a.database),
			"datname": a.database, "pid": s.pid, "usesysid": roleOID(a.user), "usename": a.user,
			"application_name": a.application, "client_addr": host, "client_port": types.Int(port),
			"backend_start": timestampValue(a.connected), "xact_start": begun, "query_start": timestampValue(a.queryStart),
			"state_change": timestampValue(a.stateChange), "wait_event_type": wait, "wait_event": event,
			"state": a.state(idle), "backend_type": "client backend",
			"query": strings.ToValidUTF8(a.query[:min(len(a.query), activityQuery)], "")})
	}
	return rows, nil
}

func timestampValue(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC().Format(time.DateTime) // in whole seconds, like now()
}

// signal cancels the statement of a session on this node (pg_cancel_backend), or ends that session
// (pg_terminate_backend). It reports whether the session exists.
func (e *executor) signal(pid int, terminate bool) (bool, error) {
	srv := e.session.server
	srv.mu.Lock()
	other := srv.sessions[uint32(pid)]
	srv.mu.Unlock()

	if other == nil || pid != int(other.pid) {
		return false, nil
	}

	other.mu.Lock()
	user := other.activity.user
	other.mu.Unlock()

	switch {
	case !e.session.maySee(user):
		return false, pgsql.Errorf("42501",
			"permission denied: it is the session of another account")
	case terminate:
		other.askToEnd("terminating connection due to administrator command")
		other.interrupt()
	default:
		other.interrupt()
	}
	return true, nil
}
