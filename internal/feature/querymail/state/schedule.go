package state

import (
	"context"
	"fmt"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/tz"
	"trivet/storage/engine"
	"trivet/storage/queue"
)

// MaxSchedules limits the schedules of one account.
const MaxSchedules = 50

// Key names a saved query.
type Key struct {
	Account  int64  `cbor:"1,keyasint" json:"-"`
	Database string `cbor:"2,keyasint" json:"database"`
	Name     string `cbor:"3,keyasint" json:"name"`
}

// ofQuery selects the rows of a [Key].
const ofQuery = " WHERE account_id = ?1 AND database = ?2 AND name = ?3 "

func (k Key) with(args ...any) []any { return append([]any{k.Account, k.Database, k.Name}, args...) }

// Schedule says when a saved query is mailed, and to whom. Times are Unix milliseconds.
type Schedule struct {
	Address string `cbor:"-" json:"address"` // of the owner
	Key
	Cron   string   `cbor:"4,keyasint" json:"cron"`
	Zone   string   `cbor:"5,keyasint" json:"zone"`
	To     []string `cbor:"6,keyasint" json:"to"`
	IfRows bool     `cbor:"7,keyasint" json:"if_rows"`
	Due    int64    `cbor:"8,keyasint" json:"-"` // 0: paused

	// The last run.
	Ran     int64  `cbor:"-" json:"-"`
	Rows    int    `cbor:"-" json:"rows"`
	Problem string `cbor:"-" json:"problem,omitempty"`

	// Detached says that its database was dropped. Such a schedule appears as paused, with a Problem.
	Detached bool `cbor:"-" json:"-"`
}

// InZone converts Unix milliseconds to the schedule's time zone, and 0 to the zero time.
func (s Schedule) InZone(milliseconds int64) time.Time {
	zone, err := tz.Load(s.Zone)
	if err != nil || milliseconds == 0 {
		return time.Time{}
	}
	return time.UnixMilli(milliseconds).In(zone)
}

// Get returns one schedule.
func (s *Store) Get(ctx context.Context, k Key) (Schedule, error) {
	list, err := s.where(ctx, "account_id = ? AND database = ? AND s.name = ?", k.with()...)
	if err != nil {
		return Schedule{}, err
	} else if len(list) == 0 {
		return Schedule{}, engine.Fail("find the schedule", engine.KindNotFound, "see 'trivet schedule list'")
	}
	return list[0], nil
}

// List returns the schedules of an account, or of all if it is 0.
func (s *Store) List(ctx context.Context, account int64) ([]Schedule, error) {
	return s.where(ctx, "? IN (0, account_id) ORDER BY a.address, database, s.name", account)
}

// Active returns the schedules that can run, and whose Due is not after dueBy or whose last run was after
// ranAfter. They are ordered by Due.
func (s *Store) Active(ctx context.Context, dueBy, ranAfter time.Time) ([]Schedule, error) {
	return s.where(ctx, "due AND (due <= ? OR ran > ?) AND NOT a.disabled AND NOT detached ORDER BY due",
		dueBy.UnixMilli(), ranAfter.UnixMilli())
}

func (s *Store) where(ctx context.Context, condition string, args ...any) ([]Schedule, error) {
	return engine.List(ctx, s.engine,
		`SELECT s.*, a.address, (SELECT group_concat(address, ' ') FROM query_recipient
		WHERE (account_id, database, name) = (s.account_id, s.database, s.name)) AS recipients,
		`+detached+` AS detached
		FROM query_schedule s CROSS JOIN account a ON a.id = account_id WHERE `+condition, scanSchedule, args...)
}

func scanSchedule(st *sqlite.Stmt) Schedule {
	number, text := st.GetInt64, st.GetText
	s := Schedule{text("address"), Key{number("account_id"), text("database"), text("name")},
		text("cron"), text("zone"), strings.Fields(text("recipients")), st.GetBool("if_rows"),
		number("due"), number("ran"), int(number("row_count")), text("problem"), st.GetBool("detached")}
	if s.Detached {
		s.Due = 0
		s.Problem = problemDetached
	}
	return s
}

// Set adds or replaces the schedule of a saved query.
func (s *Store) Set(ctx context.Context, b Schedule) error { return s.engine.Decide(ctx, kindSet, b) }

func applySet(t *engine.Tx, b Schedule) (any, error) {
	const op = "schedule the query"
	err := t.ExecOr(engine.Fail(op, engine.KindNotFound, "save it first"), `INSERT INTO query_schedule
		(account_id, database, name, cron, zone, if_rows, due) SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7 FROM saved_query`+
		ofQuery+"ON CONFLICT DO UPDATE SET cron = ?4, zone = ?5, if_rows = ?6, due = ?7, "+
		"ran = iif(problem = '', ran, 0), problem = ''", b.with(b.Cron, b.Zone, b.IfRows, b.Due)...)
	if err == nil && t.Level >= bindLevel {
		_, err = t.DB.Exec(bindByName+ofQuery, b.with()...)
	}
	if err == nil {
		_, err = t.DB.Exec("DELETE FROM query_recipient"+ofQuery, b.with()...)
	}
	for i := 0; err == nil && i < len(b.To); i++ {
		_, err = t.DB.Exec("INSERT OR IGNORE INTO query_recipient VALUES (?, ?, ?, ?)", b.with(b.To[i])...)
	}
	if err != nil {
		return nil, err
	}
	return nil, t.RefuseIf(
		engine.Fail(op, engine.KindTooLarge, fmt.Sprintf("an account can have %d schedules; remove one", MaxSchedules)),
		"SELECT 1 FROM query_schedule WHERE account_id = ? LIMIT 1 OFFSET ?", b.Account, MaxSchedules)
}

// Remove deletes a schedule. The query stays saved.
func (s *Store) Remove(ctx context.Context, k Key) error { return s.engine.Decide(ctx, kindRemove, k) }

func applyRemove(t *engine.Tx, b Key) (any, error) {
	return nil, t.ExecAll([]string{"DELETE FROM query_recipient" + ofQuery, "DELETE FROM query_schedule" + ofQuery},
		b.with()...)
}

// Run is the outcome of running a query.
type Run struct {
	Key
	// Due is the time that the run was scheduled for, and Next the following one. Both are 0 for a
	// run on request.
	Due     int64  `cbor:"4,keyasint,omitempty"`
	Next    int64  `cbor:"5,keyasint,omitempty"`
	Rows    int    `cbor:"6,keyasint,omitempty"`
	Problem string `cbor:"7,keyasint,omitempty"`
}

type finishRun struct {
	Run
	Mail queue.Batch `cbor:"8,keyasint"`
}

// Carries implements [engine.Carrier].
func (b finishRun) Carries() []engine.Record { return b.Mail.Carries() }

// Finish sends the mail of a run and advances its schedule in one command. It fails with KindExists
// if the schedule is no longer due at that time, for example because another leader has run it.
func (s *Store) Finish(ctx context.Context, r Run, mail []queue.Delivery) error {
	batch, err := s.queue.Batch(ctx, mail)
	if err != nil {
		return err
	}
	return s.engine.Decide(ctx, kindFinish, finishRun{r, batch})
}

func applyFinish(t *engine.Tx, b finishRun) (any, error) {
	if err := t.RefuseIf(engine.Fail("mail the query", engine.KindNotFound, problemDetached),
		"SELECT 1 FROM query_schedule s"+ofQuery+"AND "+detached, b.with()...); err != nil {
		return nil, err
	}
	if b.Due != 0 {
		if err := t.ExecOr(engine.Fail("mail the query", engine.KindExists, "this run is over"),
			"UPDATE query_schedule SET due = ?4"+ofQuery+"AND due = ?5", b.with(b.Next, b.Due)...); err != nil {
			return nil, err
		}
	}
	if _, err := t.DB.Exec("UPDATE query_schedule SET ran = ?4, row_count = ?5, problem = ?6"+ofQuery,
		b.with(t.At, b.Rows, b.Problem)...); err != nil {
		return nil, err
	}
	return nil, b.Mail.Apply(t)
}
