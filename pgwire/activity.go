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
	user, database, application string
	client                      net.Addr
	status                      byte   // transaction status, as in ReadyForQuery
	query                       string // the most recent statement
	connected, asked, changed   time.Time
	begun                       time.Time // start of the open transaction
}

// recordQuery records the statement that the session is about to run.
func (n *session) recordQuery(sql string) {
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()

	n.shown.application = n.settings["application_name"]
	n.shown.query = sql
	n.shown.asked = now
	n.shown.changed = now
}

// recordIdle records the transaction status. Call it before sending ReadyForQuery.
func (n *session) recordIdle(status byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if status != 'I' && n.shown.status == 'I' {
		n.shown.begun = n.shown.asked
	}
	n.shown.status, n.shown.changed, n.idle = status, time.Now(), true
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

// sees reports whether the session may see the given user's activity and objects. Users see their
// own, and administrators everyone's.
func (n *session) sees(user string) bool {
	return n.identity.Admin || n.server.cfg.Trusted || user == n.identity.Address
}

// activities returns the rows of pg_stat_activity, which lists this node's sessions.
func (e *executor) activities() (rows []catalog.Row, err error) {
	s := e.n.server
	s.mu.Lock()
	all := make([]*session, 0, len(s.sessions))
	for _, n := range s.sessions {
		all = append(all, n)
	}
	s.mu.Unlock()

	awaited, err := e.awaitedLocks()
	if err != nil && database.StateOf(err) != database.StateConflict { // locks end with their leader
		return nil, err
	}

	for _, n := range all {
		n.mu.Lock()
		a := n.shown
		idle := n.idle
		n.mu.Unlock()

		if a.connected.IsZero() || !e.n.sees(a.user) { // a zero time means it has not logged in yet
			continue
		}

		host, port, _ := net.SplitHostPort(a.client.String())
		var begun, wait, event any
		if a.status != 'I' {
			begun = stamp(a.begun)
		}

		if idle {
			wait, event = "Client", "ClientRead"
		} else if l, waits := awaited[int64(n.pid)]; waits {
			wait, event = "Lock", l.Type
		}

		rows = append(rows, catalog.Row{"datid": catalog.OID("database", a.database),
			"datname": a.database, "pid": n.pid, "usesysid": roleOID(a.user), "usename": a.user,
			"application_name": a.application, "client_addr": host, "client_port": types.Int(port),
			"backend_start": stamp(a.connected), "xact_start": begun, "query_start": stamp(a.asked),
			"state_change": stamp(a.changed), "wait_event_type": wait, "wait_event": event,
			"state": a.state(idle), "backend_type": "client backend",
			"query": strings.ToValidUTF8(a.query[:min(len(a.query), activityQuery)], "")})
	}
	return rows, nil
}

func stamp(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UTC().Format(time.DateTime) // in whole seconds, like now()
}

// signal cancels the statement of a session on this node (pg_cancel_backend), or ends that session
// (pg_terminate_backend). It reports whether the session exists.
func (e *executor) signal(pid int, terminate bool) (bool, error) {
	s := e.n.server
	s.mu.Lock()
	other := s.sessions[uint32(pid)]
	s.mu.Unlock()

	if other == nil || pid != int(other.pid) {
		return false, nil
	}

	other.mu.Lock()
	user := other.shown.user
	other.mu.Unlock()

	switch {
	case !e.n.sees(user):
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
