package pgwire

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
)

// A notification is a row of [sqlfunc.NotificationTable], so it commits, rolls back and reaches
// every node with its transaction. The table is also the queue: a listening session remembers only
// how far it has read. notifications.go wakes such sessions and deletes old rows.

const maxChannels = 1000 // of one session

// listener is a session's state for LISTEN. The session's goroutine owns it; [Server.wakeListeners] uses only
// the atomic fields.
type listener struct {
	// channels maps each channel to the last rowid before its LISTEN. It is replaced, not modified.
	channels map[string]int64
	read     atomic.Int64 // the last rowid that the session has read
	watching bool         // the server wakes the session
	due      atomic.Bool  // there may be rows to read

	// A transaction's equal notifications are sent once.
	sender [2]int64
	sent   map[[2]string]bool
}

var errNoChannels = pgsql.Unsupported("LISTEN or NOTIFY in this database",
	"use a database of the dialect postgresql, or GET /api/v1/databases/NAME/changes")

// channelName returns the channel that a token names.
func channelName(t syntax.Token) (string, error) {
	name := t.Value()
	if t.Kind == syntax.Word {
		name = strings.ToLower(name)
	} else if t.Kind != syntax.Quoted || name == "" {
		return "", pgsql.Errorf("42601", "syntax error at or near %.40q", t.Text)
	}
	return strings.ToValidUTF8(name[:min(len(name), sqlfunc.MaxChannel)], ""), nil
}

// runChannelCommand runs LISTEN, UNLISTEN or NOTIFY.
func (s *session) runChannelCommand(ctx context.Context, verb string, tokens []syntax.Token) error {
	s.executorFor(ctx).refreshSchema() // the database may have been converted
	payload := ""
	switch {
	case !s.databaseIsPostgreSQL() && verb == "UNLISTEN":
		return nil
	case !s.databaseIsPostgreSQL():
		return errNoChannels
	case verb == "UNLISTEN" && len(tokens) == 1 && tokens[0].Is("*"):
		s.listener.channels = nil
		return nil
	case verb == "NOTIFY" && len(tokens) == 3 && tokens[1].Is(",") && tokens[2].Kind == syntax.String:
		payload = tokens[2].Value()
	case len(tokens) != 1:
		return pgsql.Errorf("42601", "write LISTEN channel, UNLISTEN channel or NOTIFY channel, 'payload'")
	}

	channel, err := channelName(tokens[0])
	switch {
	case err != nil:
		return err
	case verb == "LISTEN":
		return s.listen(ctx, channel)
	case verb == "NOTIFY":
		return s.executorFor(ctx).do("SELECT "+builtin.Prefix+"notify(?, ?)", channel, payload)
	}

	s.listener.channels = maps.Clone(s.listener.channels)
	delete(s.listener.channels, channel)
	return nil
}

// listen adds a channel, on which the session gets the notifications that are committed from now on.
func (s *session) listen(ctx context.Context, channel string) error {
	l := &s.listener
	switch _, listens := l.channels[channel]; {
	case s.local != nil:
		return pgsql.Unsupported("LISTEN without a connection", "use PostgreSQL's protocol")
	case listens:
		return nil
	case len(l.channels) >= maxChannels:
		return tooMany("channels")
	}

	if err := s.provideNotifications(ctx); err != nil {
		return err
	}

	// This node may lag, and must not pass on what was committed before the LISTEN.
	last, err := s.server.lastNotification(ctx, s.database, storage.ConsistencyLinearizable)
	if err != nil {
		last, err = s.server.lastNotification(ctx, s.database, storage.ConsistencyLocal)
	}
	if err == nil {
		l.channels = with(l.channels, channel, last)
	}
	return err
}

// notified notes that a statement of the session has added notifications.
func (s *session) notified() {
	s.listener.due.Store(true)
	s.server.pruneNotifications(s.database)
}

// deliverNotifications sends the notifications that the session has not read yet. It must be outside a
// transaction.
// It also starts or stops the server's watch for the session, and ends a session whose unread rows were
// deleted.
func (s *session) deliverNotifications() error {
	l := &s.listener
	if listens := len(l.channels) > 0; listens != l.watching {
		l.watching = listens
		if listens {
			l.read.Store(slices.Min(slices.Collect(maps.Values(l.channels))))
		}
		s.server.watch(s, listens)
	}

	for l.watching && l.due.Swap(false) {
		rows, err := s.sql.Inspect(s.server.ctx, storage.SQLStatement{SQL: nextNotifications,
			Args: []storage.SQLValue{l.read.Load()}})
		if err != nil { // the server wakes the session again
			s.log.Debug("cannot read notifications", "error", err)
			return nil
		}
		if len(rows) > 0 && types.Int(rows[0][5]) > l.read.Load()+1 {
			s.fatal("54000", "terminating connection because it has missed notifications")
			return errSessionEnded
		}

		for _, row := range rows {
			if err := s.sendNotification(row); err != nil {
				return err
			}
			l.due.Store(true)
		}
	}
	return nil
}

const nextNotifications = "SELECT rowid, channel, payload, process, began, (SELECT min(rowid) FROM " +
	sqlfunc.NotificationTable + ") FROM " + sqlfunc.NotificationTable +
	" WHERE rowid > ? ORDER BY rowid LIMIT 100"

// maxRemembered bounds the notifications of one transaction among which repeated ones are found.
const maxRemembered = 1000

// sendNotification marks a row of [nextNotifications] as read. It sends the row if the session was
// listening on its channel, and its transaction has not sent the same already.
func (s *session) sendNotification(row builtin.Args) error {
	l, id := &s.listener, types.Int(row[0])
	l.read.Store(id)
	if since, listens := l.channels[row.Text(1)]; !listens || id <= since {
		return nil
	}

	if sender := [2]int64{types.Int(row[3]), types.Int(row[4])}; sender != l.sender || l.sent == nil {
		l.sender = sender
		l.sent = map[[2]string]bool{}
	}

	content := [2]string{row.Text(1), row.Text(2)}
	if l.sent[content] {
		return nil
	}
	if len(l.sent) < maxRemembered {
		l.sent[content] = true
	}

	s.send(&pgproto3.NotificationResponse{PID: uint32(l.sender[0]), Channel: content[0],
		Payload: content[1]})
	return s.flushIfFull(len(content[0]) + len(content[1]))
}

// wake makes the session deliver notifications, at once if it is idle outside a transaction.
func (s *session) wake() {
	s.listener.due.Store(true)
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.idle && !s.midway {
		s.woken = true
		s.conn.SetReadDeadline(time.Unix(1, 0))
	}
}

// wasWoken reports whether wake has interrupted the wait for a message, and undoes that.
func (s *session) wasWoken() bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	woken := s.woken && s.endReason == ""
	s.woken = false
	if woken {
		s.conn.SetReadDeadline(time.Time{})
	}
	return woken
}
