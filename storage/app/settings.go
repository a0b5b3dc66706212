package app

import (
	"context"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/storage/engine"
)

// Environment identifies one environment of a site.
type Environment struct {
	Site int64  `cbor:"1,keyasint"`
	Name string `cbor:"2,keyasint"`
}

const (
	ofEnvironment = " WHERE site_id = ?1 AND environment = ?2"
	limitPrefix   = "-"
)

// Settings holds an environment's application settings. The value is shared and must not be
// modified.
type Settings struct {
	Variables, Secrets, Limits map[string]string

	Schedules map[string]time.Time // by cron expression: when it last ran, or was set
	Senders   map[string]int64     // by address: the account that sends
	Inboxes   map[string]Cursor    // by the account's address
	Pending   map[int]time.Time    // by deployment: when the switch to it was announced
}

// Cursor marks the next message in an account's INBOX to pass to an application.
type Cursor struct {
	Account     int64  `cbor:"1,keyasint"`
	UIDValidity uint32 `cbor:"2,keyasint"`
	UIDNext     uint32 `cbor:"3,keyasint"`
}

// Settings returns an environment's settings. They are cached until they change.
func (s *Store) Settings(ctx context.Context, of Environment) (*Settings, error) {
	return memo.Get(&s.settings, s.generation.Load(), of, func() (*Settings, error) {
		all := &Settings{Variables: map[string]string{}, Secrets: map[string]string{},
			Limits: map[string]string{}, Schedules: map[string]time.Time{},
			Senders: map[string]int64{}, Inboxes: map[string]Cursor{}, Pending: map[int]time.Time{}}
		err := s.engine.Snapshot(ctx, func(c *engine.Conn) error { return all.read(c, of) })
		return all, engine.ReadError("read the settings of an application", err)
	})
}

func (s *Settings) read(c *engine.Conn, of Environment) (err error) {
	each := func(query string, scan func(key string, st *sqlite.Stmt)) {
		if err == nil {
			err = c.Rows(query+ofEnvironment, func(st *sqlite.Stmt) bool {
				scan(st.ColumnText(0), st)
				return true
			}, of.Site, of.Name)
		}
	}
	each("SELECT name, value, secret FROM app_value", s.scanValue)
	each("SELECT cron, last FROM app_schedule",
		func(cron string, st *sqlite.Stmt) { s.Schedules[cron] = engine.Millis(st.ColumnInt64(1)) })
	each(`SELECT s.local || '@' || d.name, s.account_id FROM app_sender s
		JOIN domain d ON d.id = s.domain_id`,
		func(address string, st *sqlite.Stmt) { s.Senders[address] = st.ColumnInt64(1) })
	each(`SELECT a.address, a.id, i.uidvalidity, i.uidnext FROM app_inbox i
		JOIN account a ON a.id = i.account_id`, func(address string, st *sqlite.Stmt) {
		s.Inboxes[address] = Cursor{
			st.ColumnInt64(1), uint32(st.ColumnInt64(2)), uint32(st.ColumnInt64(3)),
		}
	})
	each("SELECT number, at FROM "+stillPending, func(_ string, st *sqlite.Stmt) {
		s.Pending[st.ColumnInt(0)] = engine.Millis(st.ColumnInt64(1))
	})
	return err
}

func (s *Settings) scanValue(name string, st *sqlite.Stmt) {
	switch name, isLimit := strings.CutPrefix(name, limitPrefix); {
	case isLimit:
		s.Limits[name] = st.ColumnText(1)
	case st.ColumnBool(2):
		s.Secrets[name] = st.ColumnText(1)
	default:
		s.Variables[name] = st.ColumnText(1)
	}
}
