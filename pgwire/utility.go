package pgwire

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// isCommand reports whether the session runs the statement itself, in [session.runCommand].
func (stmt *statement) isCommand() bool {
	switch stmt.Verb {
	case "SET", "SHOW", "RESET", "DISCARD", "DEALLOCATE", "LISTEN", "UNLISTEN", "NOTIFY", "LOCK",
		"CHECKPOINT", "DECLARE", "FETCH", "MOVE", "CLOSE", "PREPARE", "COPY":
		return true
	}
	return stmt.altersIsolation()
}

// runCommand runs a utility statement and returns its command tag.
func (s *session) runCommand(ctx context.Context, stmt *statement, args []storage.SQLValue, out *stream) (tag string, err error) {
	if len(stmt.Text) > syntax.MaxSize {
		return "", syntax.ErrTooLong
	}

	if s.databaseIsPostgreSQL() {
		if err := cmp.Or(s.executorFor(ctx).checkAborted(stmt), stmt.Err()); err != nil {
			return "", err
		}
	}

	if err := s.checkSetting(stmt); err != nil {
		return "", err
	}

	tokens := stmt.Tokens()[1:]
	switch stmt.Verb {
	case "ALTER":
		return "ALTER DATABASE", s.executorFor(ctx).alterIsolation(tokens)
	case "SHOW":
		err = s.show(ctx, tokens, out)
	case "SET":
		if s.databaseIsPostgreSQL() && len(tokens) > 0 && tokens[0].Is("CONSTRAINTS") {
			return "SET CONSTRAINTS", s.setConstraints(ctx, tokens)
		}
		if s.databaseIsPostgreSQL() && slices.ContainsFunc(tokens, namesPath) {
			s.executorFor(ctx).refreshSchema() // the schema may be new
		}
		err = s.set(tokens)
	case "RESET":
		err = s.reset(tokens)
	case "COPY":
		count, err := s.copy(ctx, stmt)
		return "COPY " + strconv.FormatInt(count, 10), err
	case "DECLARE":
		return "DECLARE CURSOR", s.declare(ctx, stmt, args)
	case "FETCH", "MOVE":
		count, err := s.fetch(ctx, stmt, out)
		return stmt.Verb + " " + strconv.FormatInt(count, 10), err
	case "CLOSE":
		return "CLOSE CURSOR", s.closeCursor(stmt)
	case "PREPARE":
		err = s.prepareSQL(ctx, stmt)
	case "DISCARD":
		return s.discard(ctx, tokens)
	case "DEALLOCATE":
		s.deallocate(tokens)
	case "LISTEN", "UNLISTEN", "NOTIFY":
		err = s.runChannelCommand(ctx, stmt.Verb, tokens)
	case "LOCK":
		if onlyReads(tokens) {
			return "LOCK TABLE", s.executorFor(ctx).lockToRead(tokens)
		}
		return "LOCK TABLE", s.executorFor(ctx).lockTables(tokens)
	}
	return stmt.Verb, err
}

var discardable = syntax.NewKeywords("PLANS SEQUENCES TEMP TEMPORARY")

// discard runs DISCARD. Only ALL resets settings and releases locks and cursors.
func (s *session) discard(ctx context.Context, tokens []syntax.Token) (tag string, err error) {
	switch {
	case len(tokens) == 1 && discardable.Has(tokens[0].Text):
		return "DISCARD " + strings.ToUpper(tokens[0].Text), s.executorFor(ctx).discardState(tokens[0])
	case len(tokens) != 1 || !tokens[0].Is("ALL"):
		return "", pgsql.Errorf("42601", "write DISCARD ALL, PLANS, SEQUENCES or TEMP")
	}

	clear(s.statements)
	s.closePortals()
	s.dropCursors(true)
	s.settings = s.initialSettings
	s.settingsChanged = true
	s.listener.channels = nil
	s.executor.unlock(true, false)
	if err := s.followConsistency(); err != nil {
		return "", err
	}

	if s.sql.Status() == database.TxIdle {
		s.executor.keys = foreignKeys{}
	}
	return "DISCARD ALL", s.executorFor(ctx).discardState(tokens[0])
}

// nowaitTimeout is how long NOWAIT waits: the leader must be asked, and may be writing a commit.
const nowaitTimeout = 500 * time.Millisecond

// lockTimeout returns how long a statement waits for a lock, or 0 if the session sets no limit.
func (s *session) lockTimeout(nowait bool) time.Duration {
	if nowait && s.executor.locksRows() {
		return time.Nanosecond // row locks are known without asking
	}
	if nowait {
		return nowaitTimeout
	}

	limit, _ := parseTimeout(s.settings["lock_timeout"]) // an invalid value means no limit
	return limit
}

// columns returns the result columns of a utility statement, or nil.
func (s *session) columns(stmt *statement) []bind.Column {
	tokens := stmt.Tokens()
	if stmt.Verb == "SHOW" {
		return s.showColumns(settingName(tokens[1:]))
	}
	if c := s.cursors[s.objectName(tokens[len(tokens)-1])]; stmt.Verb == "FETCH" && c != nil {
		return c.columns
	}
	return nil
}

func (s *session) deallocate(tokens []syntax.Token) {
	for _, t := range tokens {
		if t.Is("ALL") {
			clear(s.statements)
			return
		}
		delete(s.statements, s.objectName(t))
	}
}
