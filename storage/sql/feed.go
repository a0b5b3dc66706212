package sql

import (
	"context"
	"errors"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/database"
	"trivet/storage/engine"
)

// Bounds of a change feed.
const (
	// FeedCommits is the number of transactions kept for each database.
	FeedCommits = 10_000
	// FeedBytes limits the compressed size of their rows.
	FeedBytes = 64 << 20
	// maxFeedTrim limits the transactions that one command deletes.
	maxFeedTrim = 16
	// feedPoll is how often a waiting reader checks for new changes.
	feedPoll = 50 * time.Millisecond
	// maxFeedPage bounds the transactions that are read at once.
	maxFeedPage = 100
	// feedCatchUp limits how long a node waits to catch up when asked for a version that it lacks.
	feedCatchUp = 5 * time.Second
)

// errNoVersion means that the requested version is newer than the database.
var errNoVersion = &SQLError{State: "55000",
	Message: "there is no such version: the database was restored",
	Hint:    "read the whole database again, then follow from its current version"}

type setDatabaseFeed struct {
	Name string `cbor:"1,keyasint"`
	On   bool   `cbor:"2,keyasint"`
}

// SetDatabaseFeed enables or disables the change feed of a database.
func (s *Store) SetDatabaseFeed(ctx context.Context, name string, on bool) (Database, error) {
	if err := s.engine.Decide(ctx, kindSetDatabaseFeed, setDatabaseFeed{name, on}); err != nil {
		return Database{}, err
	}
	return s.DatabaseByName(ctx, name)
}

func applySetDatabaseFeed(t *engine.Tx, b setDatabaseFeed) (any, error) {
	id, err := liveDatabase(t, "set the feed of database", b.Name)
	if err != nil {
		return nil, err
	}
	if b.On {
		_, err = t.DB.Exec("UPDATE database SET feed = version + 1 WHERE id = ? AND feed = 0", id)
		return nil, err
	}
	if _, err := t.DB.Exec("DELETE FROM database_change WHERE database_id = ?", id); err != nil {
		return nil, err
	}

	_, err = t.DB.Exec("UPDATE database SET feed = 0 WHERE id = ?", id)
	return nil, err
}

// recordChange adds a version's changed rows to the feed and trims old versions.
func recordChange(t *engine.Tx, id int64, version uint64, data []byte) error {
	on, err := t.DB.Row("SELECT 1 FROM database WHERE id = ? AND feed <> 0", nil, id)
	if err != nil || !on {
		return err
	}

	total := int64(len(data))
	if _, err := t.DB.Row(
		"SELECT total FROM database_change WHERE database_id = ? ORDER BY version DESC LIMIT 1",
		func(st *sqlite.Stmt) { total += st.ColumnInt64(0) }, id); err != nil {
		return err
	}

	if data == nil {
		data = []byte{}
	}

	if _, err := t.DB.Exec(`INSERT INTO database_change (database_id, version, at, total, data)
		VALUES (?, ?, ?, ?, ?)`, id, version, t.At, total, data); err != nil {
		return err
	}

	_, err = t.DB.Exec(`DELETE FROM database_change WHERE database_id = ?1 AND version IN
		(SELECT version FROM database_change WHERE database_id = ?1 ORDER BY version LIMIT ?2)
		AND (version <= ?3 OR total <= ?4)`, id, maxFeedTrim, int64(version)-FeedCommits,
		total-FeedBytes)
	return err
}

// DatabaseChange is a transaction that was committed in a database.
type DatabaseChange struct {
	Version uint64
	At      time.Time
	Rows    []byte // an array of [database.RowChange] as JSON; nil: not known
}

// DatabaseChanges returns up to 100 transactions after a version. It waits for one until ctx ends,
// and then returns none. It fails with SQLSTATE 55000 if the feed does not have the requested
// versions.
func (s *Store) DatabaseChanges(
	ctx context.Context, user SQLUser, name string, after uint64,
) ([]DatabaseChange, error) {
	tick := time.NewTicker(feedPoll)
	defer tick.Stop()

	seen := uint64(0)
	for {
		if applied := s.engine.Machine().Applied(); applied != seen {
			seen = applied
			found, err := s.databaseChanges(context.WithoutCancel(ctx), user, name, after)
			if errors.Is(err, errNoVersion) && !s.feedCaughtUp(ctx) {
				found, err = nil, nil // the version may exist on another node
			} else if errors.Is(err, errNoVersion) {
				found, err = s.databaseChanges(context.WithoutCancel(ctx), user, name, after)
			}
			if err != nil || len(found) > 0 {
				return found, err
			}
		}

		select {
		case <-ctx.Done():
			return nil, nil
		case <-tick.C:
		}
	}
}

// feedCaughtUp waits until this node has applied all acknowledged writes. It returns false if there
// is no leader or the node is too far behind.
func (s *Store) feedCaughtUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), feedCatchUp)
	defer cancel()
	return s.executor.CatchUp(ctx) == nil
}

// databaseChanges is one read of [Store.DatabaseChanges], without waiting. It returns errNoVersion if
// after is ahead of this node's copy.
func (s *Store) databaseChanges(
	ctx context.Context, user SQLUser, name string, after uint64,
) (found []DatabaseChange, err error) {
	op := "follow database " + engine.Quote(name)
	var problem error
	err = s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		id, may, err := databaseOf(c, user, name)
		if err != nil {
			return err
		}
		if may == database.PrivilegeNone {
			problem = engine.Fail(op, engine.KindNotFound,
				"the database does not exist, or you may not read it; its owner can grant access")
			return nil
		}

		var feed, version, first int64
		if _, err := c.Row("SELECT feed, version FROM database WHERE id = ?",
			func(st *sqlite.Stmt) {
				feed, version = st.ColumnInt64(0), st.ColumnInt64(1)
			}, id); err != nil {
			return err
		}

		if _, err := c.Row(
			"SELECT version FROM database_change WHERE database_id = ? ORDER BY version LIMIT 1",
			func(st *sqlite.Stmt) { first = st.ColumnInt64(0) }, id); err != nil {
			return err
		}

		switch {
		case feed == 0:
			problem = &SQLError{State: "55000",
				Message: "the change feed of this database is off",
				Hint:    "switch it on with 'trivet database feed " + name + " on'"}
		case int64(after) > version:
			problem = errNoVersion
		case first != 0 && int64(after)+1 < first, first == 0 && int64(after) < version:
			problem = &SQLError{State: "55000",
				Message: "the changes after that version have expired from the feed",
				Hint:    "read the whole database again, then follow from its current version"}
		}

		if problem != nil {
			return nil
		}

		var failed error
		err = c.Rows(`SELECT version, at, data FROM database_change WHERE database_id = ?
			AND version > ? ORDER BY version LIMIT ?`, func(st *sqlite.Stmt) bool {
			change := DatabaseChange{Version: uint64(st.ColumnInt64(0)),
				At: engine.Millis(st.ColumnInt64(1))}
			if packed := engine.ColumnBytes(st, 2); len(packed) > 0 {
				if change.Rows, failed = database.UnpackChanges(packed); failed != nil {
					return false
				}
			}

			found = append(found, change)
			return true
		}, id, int64(after), maxFeedPage)
		if err == nil {
			err = failed
		}
		return err
	})

	if problem != nil {
		return nil, problem
	}
	return found, engine.ReadError(op, err)
}

// DatabaseVersion returns the version of a database that user may read.
func (s *Store) DatabaseVersion(
	ctx context.Context, user SQLUser, name string,
) (version uint64, err error) {
	may := database.PrivilegeNone
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		var id int64
		if id, may, err = databaseOf(c, user, name); err == nil {
			_, err = c.Row("SELECT version FROM database WHERE id = ?", func(st *sqlite.Stmt) {
				version = uint64(st.ColumnInt64(0))
			}, id)
		}
		return err
	})
	if err == nil && may == database.PrivilegeNone {
		return 0, engine.Fail("follow database "+engine.Quote(name), engine.KindNotFound,
			"the database does not exist, or you may not read it; its owner can grant access")
	}
	return version, engine.ReadError("follow database "+engine.Quote(name), err)
}
