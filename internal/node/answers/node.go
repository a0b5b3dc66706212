package answers

import (
	"cmp"
	"context"
	"errors"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgconn/ctxwatch"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/node/control"
	"trivet/node/datadir"
	"trivet/pgsql"
	"trivet/storage"
)

// Node is a release that serves a copy of the state.
type Node struct {
	Dir      datadir.Dir
	Listener string // the address of its sql listener
	Password func(ctx context.Context, address string) (string, error)
	Stop     func()
}

const (
	leastTime  = 250 * time.Millisecond // for a query, however many there are
	cancelTime = time.Second            // for a node to end a query
)

// askAll runs queries within a time. Each first gets an equal share, so that slow ones cannot starve the others.
// The slow ones then share what is left, but none gets more than a third of the whole.
func (n Node) askAll(ctx context.Context, queries []*Query, limit time.Duration) map[*Query]answer {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	end, _ := ctx.Deadline()
	shareOf := func(count int) time.Duration {
		return min(max(time.Until(end)/time.Duration(count+1), leastTime), limit/3)
	}

	all := map[*Query]answer{}
	first := shareOf(len(queries))
	var slow []*Query
	for _, q := range queries {
		if all[q] = n.ask(ctx, q, first); all[q].obstacle == tooSlow {
			slow = append(slow, q)
		}
	}

	for i, q := range slow {
		if share := shareOf(len(slow) - i); share > first {
			all[q] = n.ask(ctx, q, share)
		}
	}
	return all
}

// ask runs a query in a session of its own, and in a transaction that is never committed.
func (n Node) ask(ctx context.Context, q *Query, limit time.Duration) answer {
	conn, err := n.connect(ctx, q)
	if err != nil {
		return failure(ctx, err)
	}
	defer conn.Close(ctx)

	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	if err := conn.Exec(ctx, "BEGIN; "+q.refresh).Close(); err != nil {
		return failure(ctx, err)
	}

	a, err := summarize(conn.ExecParams(ctx, q.sql, nil, nil, nil, nil)) // it takes only one statement
	if err != nil {
		return failure(ctx, err)
	}
	return a
}

// Refusal returns the SQLSTATE with which the node refuses to prepare an operator's statement, or "". It runs nothing.
func (n Node) Refusal(ctx context.Context, database, sql string) string {
	conn, err := n.connect(ctx, &Query{database: database})
	if err != nil {
		return ""
	}
	defer conn.Close(ctx)

	_, err = conn.Prepare(ctx, "", sql, nil)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return refusal.Code
	}
	return ""
}

var errNoLogin = errors.New("its owner cannot log in to the copy")

func (n Node) connect(ctx context.Context, q *Query) (*pgconn.PgConn, error) {
	config, err := pgconn.ParseConfig("host=127.0.0.1 sslmode=disable target_session_attrs=any")
	if err != nil {
		return nil, err
	}

	config.Database = q.database
	config.User = cmp.Or(q.user, "operator")
	config.RuntimeParams = q.settings()
	config.BuildContextWatcherHandler = func(conn *pgconn.PgConn) ctxwatch.Handler {
		return &pgconn.CancelRequestContextWatcherHandler{Conn: conn, DeadlineDelay: cancelTime}
	}
	config.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		if q.logsIn {
			return new(net.Dialer).DialContext(ctx, "tcp", n.Listener)
		}
		return control.NewClient(n.Dir).OfAnyRelease().Upgrade(ctx, control.PathSQL, control.UpgradeSQL)
	}

	if q.logsIn {
		if config.Password, err = n.Password(ctx, q.user); err != nil {
			return nil, errNoLogin
		}
	}
	return pgconn.ConnectConfig(ctx, config)
}

// settings returns the settings that give a session the query's access, dialect and time zone.
func (q *Query) settings() map[string]string {
	settings := map[string]string{}
	if q.refresh == "" {
		settings["default_transaction_read_only"] = "on"
	}

	if q.reading.Dialect == dialect.SQLite {
		settings["trivet.dialect"] = dialect.SQLite
	} else {
		settings["timezone"] = cmp.Or(q.reading.Zone, "UTC")
	}

	if q.database == storage.MailDatabase && q.reading.Dialect == dialect.PostgreSQL {
		settings[mailview.DialectSetting] = dialect.PostgreSQL
	}
	if q.database == storage.MailDatabase && q.reading.Dialect == dialect.Auto {
		settings["trivet.dialect"] = string(pgsql.Mixed)
	}
	return settings
}
