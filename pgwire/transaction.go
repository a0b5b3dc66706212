package pgwire

import (
	"time"

	"trivet/internal/sqlfunc"
	"trivet/storage"
	"trivet/storage/database"
)

// transaction is the state that a session keeps for its current or next transaction.
type transaction struct {
	context sqlfunc.Context
}

// inTransaction adds the state of the session and its transaction to a statement.
func (e *executor) inTransaction(in storage.SQLStatement) storage.SQLStatement {
	c := &e.tx.context
	c.Received, c.Settings = time.Now().UnixMicro(), e.n.settings
	if e.n.sql.Status() == database.TxIdle {
		c.Began = c.Received
	}
	in.Context = c
	return in
}
