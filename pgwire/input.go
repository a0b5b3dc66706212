package pgwire

import (
	"github.com/jackc/pgx/v5/pgproto3"
)

// openBackend starts to read messages from the session's connection.
func (n *session) openBackend() {
	n.back = pgproto3.NewBackend(arrivals{n}, n.conn)
	n.back.SetMaxBodyLen(maxLoginMessage)
}

// arrivals reads a session's connection, and numbers what arrives; see [database.Statement.Arrival].
type arrivals struct{ n *session }

func (a arrivals) Read(p []byte) (int, error) {
	a.n.arrival++
	return a.n.conn.Read(p)
}
