package collection

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/queue"
)

const mailCame engine.Topic = "scheduling mail"

// Store reads and changes collections.
type Store struct {
	engine *engine.Engine
	queue  *queue.Store
	mail   *engine.Generation
}

// New registers this part of the state.
func New(e *engine.Engine, q *queue.Store) *Store {
	s := &Store{engine: e, queue: q, mail: e.Follow(mailCame)}
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
		Triggers: []engine.Trigger{
			engine.On(removeAccount), engine.On(removeDomain), engine.On(leap),
			engine.On(noteMail), engine.On(forgetMail), engine.On(restartCardLogs),
		},
		Recounts:  recounts,
		Housekeep: s.housekeep,
	})
	return s
}

// commands lists this part's Raft commands and their numbers in the log.
var commands engine.Commands

var kindCreate = engine.Declare(&commands, 320, applyCreate).Since(6)
var kindUpdate = engine.Declare(&commands, 321, applyUpdate).Since(6)
var kindRemove = engine.Declare(&commands, 322, applyRemove).Since(6).Freeing()
var kindShare = engine.Declare(&commands, 323, applyShare).Since(6)
var kindChange = engine.Declare(&commands, 324, applyChange).Since(6)

// kindSetAlarms must work on a full disk, or the same reminders would be sent repeatedly.
var kindSetAlarms = engine.Declare(&commands, 325, applySetAlarms).Since(6).Freeing()
var kindForget = engine.Declare(&commands, 326, applyForget).Since(6).Freeing()
var kindDelete = engine.Declare(&commands, 327, applyChange).Since(6).Freeing()
var kindHandOver = engine.Declare(&commands, 1120, applyHandOver).Since(teamLevel)

func readAll[T any](
	ctx context.Context, s *Store, scan func(*sqlite.Stmt) T, sql string, args ...any,
) (all []T, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		all, err = engine.ScanAll(c, sql, scan, args...)
		return err
	})
	return all, engine.ReadError(opRead, err)
}

const opRead = "read calendars and contacts"
