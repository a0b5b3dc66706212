package app

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/storage/engine"
	"trivet/storage/site"
)

// maxValues bounds the variables and secrets of an environment.
const maxValues = 128

// Change is a change of [Settings] that the caller has validated. Values are merged. Schedules,
// Senders and Inboxes replace the current ones unless nil; a retained schedule or inbox keeps its
// progress.
type Change struct {
	Of        Environment       `cbor:"1,keyasint"`
	Unset     []string          `cbor:"2,keyasint"`
	Variables map[string]string `cbor:"3,keyasint"`
	Secrets   map[string]string `cbor:"4,keyasint"`
	Limits    map[string]string `cbor:"5,keyasint"`
	Schedules *[]string         `cbor:"6,keyasint,omitzero"`
	Senders   *map[string]int64 `cbor:"7,keyasint,omitzero"`
	Inboxes   *[]Cursor         `cbor:"8,keyasint,omitzero"`
}

// Change applies a change atomically.
func (s *Store) Change(ctx context.Context, c Change) error {
	return s.engine.Decide(ctx, kindChange, c)
}

// writer runs statements for one environment and stops at the first error.
type writer struct {
	t   *engine.Tx
	of  Environment
	err error
}

func (w *writer) exec(statement string, args ...any) {
	if w.err == nil {
		_, w.err = w.t.DB.Exec(statement, append([]any{w.of.Site, w.of.Name}, args...)...)
	}
}

func (w *writer) setValues(prefix string, values map[string]string, secret bool) {
	for _, name := range slices.Sorted(maps.Keys(values)) {
		w.exec("INSERT OR REPLACE INTO app_value VALUES (?, ?, ?, ?, ?)",
			prefix+name, values[name], secret)
	}
}

// keepOnly deletes the environment's rows of a table whose column is not in values.
func (w *writer) keepOnly(table, column string, values []any) {
	list := strings.TrimSuffix(strings.Repeat("?,", len(values)), ",")
	w.exec("DELETE FROM "+table+ofEnvironment+" AND "+column+" NOT IN ("+list+")", values...)
}

func (w *writer) setSchedules(schedules []string) {
	var kept []any
	for _, cron := range schedules {
		w.exec("INSERT OR IGNORE INTO app_schedule VALUES (?, ?, ?, ?)", cron, w.t.At)
		kept = append(kept, cron)
	}
	w.keepOnly("app_schedule", "cron", kept)
}

func (w *writer) setInboxes(inboxes []Cursor) {
	var kept []any
	for _, c := range inboxes {
		w.exec("INSERT OR IGNORE INTO app_inbox SELECT ?, ?, id, ?, ? FROM account WHERE id = ?",
			c.UIDValidity, c.UIDNext, c.Account)
		kept = append(kept, c.Account)
	}
	w.keepOnly("app_inbox", "account_id", kept)
}

func (w *writer) setSenders(senders map[string]int64) {
	w.exec("DELETE FROM app_sender" + ofEnvironment)
	for _, address := range slices.Sorted(maps.Keys(senders)) {
		at := strings.LastIndexByte(address, '@')
		local, domain := address[:max(at, 0)], address[at+1:]
		w.exec(`INSERT OR IGNORE INTO app_sender SELECT ?, ?, ?, d.id, a.id FROM domain d, account a
			WHERE d.name = ? AND a.id = ?`, local, domain, senders[address])
	}
}

func applyChange(t *engine.Tx, c Change) (any, error) {
	w := writer{t, c.Of, site.Require(t, c.Of.Site, c.Of.Name)}
	for _, name := range c.Unset {
		w.exec("DELETE FROM app_value"+ofEnvironment+" AND name = ?", name)
	}
	w.setValues("", c.Variables, false)
	w.setValues("", c.Secrets, true)
	w.setValues(limitPrefix, c.Limits, false)
	if c.Schedules != nil {
		w.setSchedules(*c.Schedules)
	}
	if c.Senders != nil {
		w.setSenders(*c.Senders)
	}
	if c.Inboxes != nil {
		w.setInboxes(*c.Inboxes)
	}
	if w.err != nil {
		return nil, w.err
	}
	names, err := t.DB.Texts("SELECT name FROM app_value"+ofEnvironment+" AND name NOT LIKE ?",
		c.Of.Site, c.Of.Name, limitPrefix+"%")
	if len(names) > maxValues {
		err = engine.Fail("set variables", engine.KindTooLarge,
			fmt.Sprintf("an environment can have at most %d values; remove some with --unset", maxValues))
	}
	return nil, err
}

type (
	claimAppRun struct {
		Of   Environment `cbor:"1,keyasint"`
		Cron string      `cbor:"2,keyasint"`
		Due  int64       `cbor:"3,keyasint"`
	}
	advanceAppInbox struct {
		Of Environment `cbor:"1,keyasint"`
		To Cursor      `cbor:"2,keyasint"`
	}
)

// Claim claims the scheduled run that was due at a time. Exactly one caller wins. The claim also
// covers all runs missed since then.
func (s *Store) Claim(
	ctx context.Context, of Environment, cron string, due time.Time,
) (won bool, err error) {
	_, err = s.engine.Propose(ctx, kindClaim, nil, claimAppRun{of, cron, due.UnixMilli()}, &won)
	return won, err
}

func applyClaim(t *engine.Tx, b claimAppRun) (any, error) {
	n, err := t.DB.Exec("UPDATE app_schedule SET last = max(?4, ?5)"+ofEnvironment+
		" AND cron = ?3 AND last < ?4", b.Of.Site, b.Of.Name, b.Cron, b.Due, t.At)
	return n > 0, err
}

// Advance moves the cursor of an inbox, never backwards.
func (s *Store) Advance(ctx context.Context, of Environment, to Cursor) error {
	return s.engine.Decide(ctx, kindAdvance, advanceAppInbox{of, to})
}

func applyAdvance(t *engine.Tx, b advanceAppInbox) (any, error) {
	_, err := t.DB.Exec("UPDATE app_inbox SET uidvalidity = ?4, uidnext = ?5"+ofEnvironment+
		" AND account_id = ?3 AND (uidvalidity <> ?4 OR uidnext < ?5)",
		b.Of.Site, b.Of.Name, b.To.Account, b.To.UIDValidity, b.To.UIDNext)
	return nil, err
}
