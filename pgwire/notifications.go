package pgwire

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

const (
	// notificationPoll is how often a database with listeners is checked for new notifications.
	notificationPoll = 20 * time.Millisecond
	// notificationLife is how long a notification is kept at least. A listener reads none while it
	// is in a transaction.
	notificationLife = 2 * database.DefaultTransactionTime
)

// notifications is the server's background work for LISTEN and NOTIFY, by database. It is safe for
// concurrent use.
type notifications struct {
	mu        sync.Mutex                   // guards both maps
	listeners map[string]map[*session]bool // a database's entry lasts as long as its goroutine
	pruning   map[string]bool              // present while a goroutine prunes; true if it must go round again
}

// openOwn opens a session for the server's own statements.
func (srv *Server) openOwn(ctx context.Context, name string, c storage.Consistency) (storage.SQLSession, error) {
	return srv.cfg.Databases.OpenSQL(ctx, storage.SQLUser{Operator: true, Untranslated: true}, name, c)
}

// provideNotifications creates the table of notifications, which the session's user may not.
func (s *session) provideNotifications(ctx context.Context) error {
	if _, err := s.sql.Describe(ctx, "SELECT 1 FROM "+sqlfunc.NotificationTable); database.StateOf(err) != "42P01" {
		return err
	}

	own, err := s.server.openOwn(ctx, s.database, storage.ConsistencySession)
	if err != nil {
		return err
	}
	defer own.Close()

	var steps []storage.SQLStatement
	for _, sql := range sqlfunc.NotificationSchema {
		steps = append(steps, storage.SQLStatement{SQL: sql})
	}

	_, err = own.Transaction(ctx, steps)
	s.executor.schema = nil
	return err
}

// lastNotification returns the rowid of a database's newest notification, or 0.
func (srv *Server) lastNotification(ctx context.Context, name string, c storage.Consistency) (int64, error) {
	own, err := srv.openOwn(ctx, name, c)
	if err != nil {
		return 0, err
	}
	defer own.Close()

	rows, err := own.Inspect(ctx,
		storage.SQLStatement{SQL: "SELECT ifnull(max(rowid), 0) FROM " + sqlfunc.NotificationTable})
	if err != nil {
		return 0, err
	}
	return types.Int(rows[0][0]), nil
}

// watch starts or stops waking a session when its database has new notifications.
func (srv *Server) watch(s *session, on bool) {
	all := &srv.notifications
	all.mu.Lock()
	defer all.mu.Unlock()

	if !on {
		delete(all.listeners[s.database], s)
		return
	}

	if all.listeners[s.database] == nil {
		all.listeners[s.database] = map[*session]bool{}
		go srv.wakeListeners(s.database)
	}
	all.listeners[s.database][s] = true
}

// wakeListeners polls a database for new notifications, and wakes the sessions that have not read them. It
// returns when the database has no listeners.
func (srv *Server) wakeListeners(name string) {
	tick := time.NewTicker(notificationPoll)
	defer tick.Stop()

	for range tick.C {
		listeners := srv.listenersOf(name)
		if listeners == nil {
			return
		}

		last, _ := srv.lastNotification(srv.ctx, name, storage.ConsistencyLocal) // on an error, try again
		for _, s := range listeners {
			if s.listener.read.Load() < last {
				s.wake()
			}
		}
	}
}

// listenersOf returns the listeners of a database. If there are none, it forgets the database.
func (srv *Server) listenersOf(name string) []*session {
	all := &srv.notifications
	all.mu.Lock()
	defer all.mu.Unlock()

	if len(all.listeners[name]) == 0 {
		delete(all.listeners, name)
	}
	return slices.Collect(maps.Keys(all.listeners[name]))
}

// pruneNotifications makes sure that a database's notifications are deleted when they are old.
func (srv *Server) pruneNotifications(name string) {
	all := &srv.notifications
	all.mu.Lock()
	defer all.mu.Unlock()

	_, running := all.pruning[name]
	all.pruning[name] = true
	if !running {
		go func() {
			for srv.pruneAgain(name) {
				if err := srv.prune(name); err != nil && srv.ctx.Err() == nil {
					srv.cfg.Logger.Warn("cannot delete old notifications", "database", name, "error", err)
				}
			}
		}()
	}
}

// pruneAgain reports whether there were notifications since it was last called. If not, it forgets
// the database.
func (srv *Server) pruneAgain(name string) bool {
	all := &srv.notifications
	all.mu.Lock()
	defer all.mu.Unlock()

	again := all.pruning[name]
	all.pruning[name] = false
	if !again {
		delete(all.pruning, name)
	}
	return again
}

// deleteNotifications deletes some rows before a rowid. The newest row always stays, so that rowids
// keep growing.
const deleteNotifications = "DELETE FROM " + sqlfunc.NotificationTable + " WHERE rowid IN (SELECT " +
	"rowid FROM " + sqlfunc.NotificationTable + " WHERE rowid < ? ORDER BY rowid LIMIT 1000)"

// prune waits for notificationLife, and deletes the notifications that existed before.
func (srv *Server) prune(name string) error {
	last, err := srv.lastNotification(srv.ctx, name, storage.ConsistencyLocal)
	if err != nil {
		return err
	}

	own, err := srv.openOwn(srv.ctx, name, storage.ConsistencySession)
	if err != nil {
		return err
	}
	defer own.Close()

	select {
	case <-time.After(notificationLife):
	case <-srv.ctx.Done():
		return nil
	}

	for {
		in := storage.SQLStatement{SQL: deleteNotifications, Args: []storage.SQLValue{last}}
		if done, _, err := own.Run(srv.ctx, in, &storage.SQLRows{}); err != nil || done.Changed == 0 {
			return err
		}
	}
}
