package apps

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"trivet/app"
	"trivet/hosting/sitelog"
	"trivet/internal/app/workers"
	"trivet/internal/base/lazyregexp"
	"trivet/node/sites"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// maxReaders limits an environment's concurrent queries, which run in the node's process. Writes
// are exempt: they are serialised anyway and benefit from batching.
const maxReaders = 2

var writeVerbs = syntax.NewKeywords("INSERT UPDATE DELETE REPLACE")

var mentionsDB = lazyregexp.New(`\bDB\b`)

// prepareDB creates the database of a program that may use the built-in env.DB, so that a schema can be
// loaded before the first request. A failure is only a note, since the program may not need it.
func (e *environment) prepareDB(ctx context.Context, to sites.Switch, program []byte) (notes []string) {
	replacesDB := func(b workers.Binding) bool { return b.Name == "DB" }
	if to.Environment.Database != "" || slices.ContainsFunc(to.Deployment.Manifest.For(e.key.Name).Bindings, replacesDB) ||
		!mentionsDB.Match(program) {
		return nil
	}

	if _, err := e.service.store.Sites.Database(ctx, to.Site, e.key.Name); err != nil {
		return []string{"env.DB has no database: " + err.Error()}
	}
	return nil
}

// openSQL opens the environment's database. An application cannot choose another.
func (e *environment) openSQL(ctx context.Context, consistency storage.Consistency) (storage.SQLSession, error) {
	return e.openAs(ctx, storage.SQLUser{Operator: true}, consistency)
}

func (e *environment) openAs(
	ctx context.Context, user storage.SQLUser, consistency storage.Consistency,
) (storage.SQLSession, error) {
	site, err := e.site(ctx)
	if err != nil {
		return nil, err
	}
	name, err := e.service.store.Sites.Database(ctx, site, e.key.Name)
	if err != nil {
		return nil, err
	}
	return e.service.store.OpenSQL(ctx, user, name, consistency)
}

// afterMail waits while mail has precedence, then returns a low-priority context for an
// application's statements.
func (s *Service) afterMail(ctx context.Context) context.Context {
	s.sites.Server.Gate.Yield()
	return s.store.SQLBackground(ctx)
}

// consistencyOf returns the consistency of statements from one database object.
func consistencyOf(all ...app.Statement) storage.Consistency {
	if len(all) > 0 && !all[0].Latest {
		return storage.ConsistencySession
	}
	return storage.ConsistencyLinearizable
}

// Query implements [app.Database].
func (e *environment) Query(ctx context.Context, s app.Statement, into *app.Result) error {
	return e.withSession(ctx, s, func(session storage.SQLSession) error {
		return e.query(ctx, session, storage.SQLStatement{SQL: s.SQL, Args: s.Args}, into)
	})
}

// withSession calls use with a session for one statement. A read asks the leader before it waits for its turn, so that
// more than [maxReaders] can share that question.
func (e *environment) withSession(ctx context.Context, s app.Statement, use func(storage.SQLSession) error) error {
	reads := !writeVerbs.Has(syntax.Verb(s.SQL))
	var consistency storage.Consistency
	if reads {
		consistency = consistencyOf(s)
	}

	session, err := e.openAs(ctx, storage.SQLUser{Operator: true, AtOnce: reads}, consistency)
	if err != nil {
		return err
	}
	defer session.Close()

	if reads {
		if err := e.readers.Acquire(ctx, 1); err != nil {
			return err
		}
		defer e.readers.Release(1)
	}
	return use(session)
}

func (e *environment) query(
	ctx context.Context, session storage.SQLSession, statement storage.SQLStatement, into *app.Result,
) error {
	statement.Alone = true
	outcome, _, err := session.Run(e.service.afterMail(ctx), statement, sink{into})
	if outcome.Kind.Transaction+outcome.Kind.Savepoint != "" {
		return errors.New("a transaction cannot stay open between statements; use env.DB.batch")
	}
	sink{into}.end(outcome)
	e.warn(outcome)
	return err
}

// Batch implements [app.Database].
func (e *environment) Batch(ctx context.Context, all []app.Statement, into []*app.Result) error {
	session, err := e.openSQL(ctx, consistencyOf(all...))
	if err != nil {
		return err
	}
	defer session.Close()
	return e.batch(ctx, session, toStorage(all), into)
}

func toStorage(all []app.Statement) []storage.SQLStatement {
	statements := make([]storage.SQLStatement, len(all))
	for i, s := range all {
		statements[i] = storage.SQLStatement{SQL: s.SQL, Args: s.Args}
	}
	return statements
}

// batch runs a transaction. Neighbours that share a result give it the rows of the last one.
func (e *environment) batch(
	ctx context.Context, session storage.SQLSession, statements []storage.SQLStatement, into []*app.Result,
) error {
	result, err := session.Transaction(e.service.afterMail(ctx), statements)
	if err != nil {
		return err
	}
	for i, rows := range result.Rows {
		to := sink{into[i]}
		to.end(result.Outcomes[i])
		e.warn(result.Outcomes[i])
		if i+1 < len(into) && into[i+1] == into[i] {
			continue
		}
		err := to.Columns(rows.Names)
		for k := 0; err == nil && k < len(rows.Data); k++ {
			err = to.Row(rows.Data[k])
		}
		if err != nil {
			return fmt.Errorf("the batch is committed, but its rows are lost: %w", err)
		}
	}
	return nil
}

// warn writes the warning of a statement, if it has one, to the site's log.
func (e *environment) warn(o storage.SQLOutcome) {
	if o.Warning != "" {
		e.log(sitelog.Warn, o.Warning)
	}
}

// sink adapts an [app.Result] to [storage.SQLSink].
type sink struct{ *app.Result }

func (s sink) Columns(columns []storage.SQLColumn) error {
	for _, c := range columns {
		add := s.Column
		if c.IsJSON() {
			add = s.DocumentColumn
		}
		if err := add(c.Name); err != nil {
			return err
		}
	}
	return nil
}

func (s sink) end(o storage.SQLOutcome) {
	s.Meta.Changes += o.Changed
	s.Meta.LastRowID = o.LastInsertID
}
