// Package sqlmail sends the rows of a database's mail_outbox and the requests of the mail API, and
// stores received mail in mail_inbox, each exactly once. DESIGN.md explains how.
//
// Its feature.Part, with the operations and findings, is in node/dbmail.
package sqlmail

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"trivet/internal/base/concurrent"
	"trivet/internal/feature/sqlmail/state"
	"trivet/internal/mail/submit"
	"trivet/internal/pgsql/dialect"
	"trivet/storage"
)

// Types of the state that callers use.
type (
	Suppression = state.Suppression
	Role        = state.Role
)

// The roles of an address.
const (
	Send    = state.Send
	Receive = state.Receive
)

// Config configures a [Service]. All fields are required.
type Config struct {
	Store     *storage.Store
	Logger    *slog.Logger
	Now       func() time.Time
	Submitter func() *submit.Service // returns nil while the node starts
	// UnsubscribeURL returns the link that adds an entry to a suppression list.
	UnsubscribeURL func(context.Context, Suppression) (string, error)
	FormKey        func(context.Context) ([]byte, error) // signs the rows of forms
	// Notify mails a notice, at most once for an occasion.
	Notify func(ctx context.Context, occasion, to, subject, text string) error
	// PrepareForm returns the deliveries for the message of a form. It fails with KindInvalid if there
	// can never be any.
	PrepareForm func(ctx context.Context, f Form, trace string, message []byte) ([]storage.Delivery, error)
}

// Service connects mail and databases. It is safe for concurrent use.
type Service struct {
	cfg     Config
	state   *state.Store
	wakes   concurrent.Map // of work.Signal, by workerKey
	toIndex concurrent.Map // the databases whose outbox without [originColumn] has been written

	maxSuppressions int
}

// New returns a Service, which from now on guards the connected tables.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, state: cfg.Store.SQLMail, maxSuppressions: maxSuppressions}
	cfg.Store.SetSQLGuards(s.guards)
	return s
}

func refuse(kind storage.Kind, format string, args ...any) error {
	return &storage.Error{Op: "mail", Kind: kind, Err: fmt.Errorf(format, args...)}
}

func invalid(format string, args ...any) error { return refuse(storage.KindInvalid, format, args...) }

// session is a session with all privileges on one database. It cannot read the mail views.
type session struct{ storage.SQLSession }

// open opens the database of a link. Its writes wait at most patience for a locked row; with 0, the
// session is only for reading.
func (s *Service) open(ctx context.Context, l state.Link, patience time.Duration) (session, error) {
	opened, err := s.cfg.Store.OpenSQL(ctx, storage.SQLUser{Operator: true, Untranslated: patience == 0},
		l.Name, storage.ConsistencyLocal)
	if err != nil {
		return session{}, err
	}
	now, err := s.state.Link(ctx, l.Database) // the name may have passed to another database
	if err == nil && now.Name != l.Name {
		err = refuse(storage.KindUnavailable, "the database %s was dropped", l.Name)
	}
	if err == nil && dialect.Translates(opened) {
		_, _, err = opened.Run(ctx, statement(fmt.Sprint("SET lock_timeout = ", patience.Milliseconds())),
			&storage.SQLRows{})
	}
	if err != nil {
		opened.Close()
	}
	return session{opened}, err
}

func statement(sql string, args ...storage.SQLValue) storage.SQLStatement {
	return storage.SQLStatement{SQL: sql, Args: args}
}

// query runs a query in SQLite's SQL, whatever the dialect.
func (s session) query(ctx context.Context, sql string, args ...storage.SQLValue) ([][]storage.SQLValue, error) {
	return s.Inspect(ctx, statement(sql, args...))
}

func text(v storage.SQLValue) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return v
	case []byte:
		return string(v)
	}
	return fmt.Sprint(v)
}

func orNull(s string) storage.SQLValue {
	if s == "" {
		return nil
	}
	return s
}
