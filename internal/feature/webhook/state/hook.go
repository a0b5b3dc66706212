package state

import (
	"context"
	"fmt"
	"net/url"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	gatestate "trivet/internal/feature/gate/state"
	"trivet/internal/feature/level"
	"trivet/storage/engine"
)

// MaxHooks limits the webhooks of one account.
const MaxHooks = 10

// LongestWait is the longest time between two attempts.
const LongestWait = 4 * time.Hour

// The problems of a hook.
const (
	ProblemFailing  = "failing"  // the last attempt has failed
	ProblemGivenUp  = "given-up" // paused after too many attempts
	ProblemGone     = "gone"     // paused by the status 410
	ProblemDenied   = "denied"   // paused because the owner cannot read the database
	ProblemRestored = "restored" // paused by a restore
	ProblemOverflow = "overflow" // only as a notice
)

// Key names a hook together with its owner, so that no command reaches another account's.
type Key struct {
	Account int64 `cbor:"1,keyasint" json:"-"`
	ID      int64 `cbor:"2,keyasint" json:"-"`
}

// Settings holds the options that the owner of a hook chooses.
type Settings struct {
	Key
	Name    string   `cbor:"3,keyasint" json:"name"`
	URL     string   `cbor:"4,keyasint" json:"url"`
	Secrets []string `cbor:"5,keyasint" json:"-"` // the current one, then the one before
	Events  []string `cbor:"6,keyasint" json:"events"`
	Source  int64    `cbor:"7,keyasint" json:"-"`                // the ID of the database, or 0
	Tables  []string `cbor:"8,keyasint" json:"tables,omitempty"` // none: all
	// NoAttachments leaves the content of attachments out.
	NoAttachments bool `cbor:"9,keyasint,omitempty" json:"no_attachments,omitempty"`
}

// Layout implements [engine.Layered]. Layout 2 adds NoAttachments.
func (b Settings) Layout() uint8 {
	if b.NoAttachments {
		return 2
	}
	return 1
}

// Status is the outcome of the last attempt.
type Status struct {
	Paused   bool   `cbor:"1,keyasint,omitempty" json:"paused"`
	Due      int64  `cbor:"2,keyasint,omitempty" json:"-"`        // of the next attempt; 0: at once
	Failures int    `cbor:"3,keyasint,omitempty" json:"failures"` // in a row
	Problem  string `cbor:"4,keyasint,omitempty" json:"problem,omitempty"`
	Notice   string `cbor:"5,keyasint,omitempty" json:"-"` // a problem that the owner is yet to be told of
}

// Hook is a webhook. Its JSON has no secret.
type Hook struct {
	Address string `json:"address"` // of the owner
	Settings
	Status
	Database string `json:"database,omitempty"` // empty if it has been dropped
	Pending  int    `json:"pending"`
	Held     int    `json:"held,omitempty"` // those of Pending that the original server may have sent
	Dropped  int    `json:"dropped"`        // events that found the backlog full, since it was last resumed

	AwaitsActivation bool `json:"-"` // only a restore or a copy has paused it

	Rotated         time.Time `json:"-"`
	Revision        int64     `json:"-"` // counts the owner's changes
	Admin, Disabled bool      `json:"-"` // of the owner
}

// Change sets what is not zero. It also makes the hook due.
type Change struct {
	Key
	URL     string   `cbor:"3,keyasint,omitempty"`
	Secrets []string `cbor:"4,keyasint,omitempty"`
	Pause   bool     `cbor:"5,keyasint,omitempty"`
	Resume  bool     `cbor:"6,keyasint,omitempty"` // also clears the problem and the count of dropped events

	NoAttachments *bool `cbor:"7,keyasint,omitempty"`
}

// Layout implements [engine.Layered]. Layout 2 adds NoAttachments.
func (b Change) Layout() uint8 { return Settings{NoAttachments: b.NoAttachments != nil}.Layout() }

func errNoHook() error {
	return engine.Fail("find the webhook", engine.KindNotFound, "see 'trivet webhook list'")
}

// Named returns one hook of an account.
func (s *Store) Named(ctx context.Context, account int64, name string) (Hook, error) {
	list, err := s.where(ctx, "account_id = ? AND h.name = ?", account, name)
	if err != nil {
		return Hook{}, err
	} else if len(list) == 0 {
		return Hook{}, errNoHook()
	}
	return list[0], nil
}

// List returns the hooks of an account, or of all if it is 0.
func (s *Store) List(ctx context.Context, account int64) ([]Hook, error) {
	return s.where(ctx, "? IN (0, account_id) ORDER BY a.address, h.name", account)
}

// Busy returns the hooks that are [Hook.Ready] or have a notice.
func (s *Store) Busy(ctx context.Context) (busy []Hook, _ error) {
	list, err := s.where(ctx, "(pending AND NOT paused OR notice <> '') AND NOT a.disabled")
	for _, h := range list {
		if h.Notice != "" || h.Ready(s.engine.Now()) {
			busy = append(busy, h)
		}
	}
	return busy, err
}

// Host returns the host of the URL, whose other parts may be secret.
func (h Hook) Host() string {
	if u, err := url.Parse(h.URL); err == nil {
		return u.Host
	}
	return ""
}

// Ready reports whether an attempt is due. A time that only a wrong clock explains counts as past.
func (h Hook) Ready(now time.Time) bool {
	wait := time.UnixMilli(h.Due).Sub(now)
	return h.Pending > h.Held && !h.Paused && !h.Disabled && (wait <= 0 || wait > 2*LongestWait)
}

func (s *Store) where(ctx context.Context, condition string, args ...any) ([]Hook, error) {
	return engine.List(ctx, s.engine,
		`SELECT h.*, a.address, a.admin, a.disabled, d.name AS database,
		(SELECT count(*) `+inheritedEvents+`) AS held, `+awaitsActivation+` AS inactive FROM webhook h
		CROSS JOIN account a ON a.id = account_id LEFT JOIN database d ON d.id = h.source AND NOT d.dropped
		WHERE `+condition, scanHook, args...)
}

func scanHook(st *sqlite.Stmt) Hook {
	number, text := st.GetInt64, st.GetText
	lines := func(column string) []string {
		return strings.FieldsFunc(text(column), func(r rune) bool { return r == '\n' })
	}
	return Hook{
		Settings: Settings{Key{number("account_id"), number("id")}, text("name"), text("url"),
			lines("secret"), lines("events"), number("source"), lines("tables"), st.GetBool("no_attachments")},
		Status:  Status{st.GetBool("paused"), number("due"), int(number("failures")), text("problem"), text("notice")},
		Address: text("address"), Database: text("database"),
		Pending: int(number("pending")), Held: int(number("held")), Dropped: int(number("dropped")),
		Rotated: time.UnixMilli(number("rotated")), Revision: number("revision"), AwaitsActivation: st.GetBool("inactive"),
		Admin: st.GetBool("admin"), Disabled: st.GetBool("disabled"),
	}
}

// Add stores a new hook.
func (s *Store) Add(ctx context.Context, h Settings) error { return s.engine.Decide(ctx, kindAdd, h) }

func applyAdd(t *engine.Tx, b Settings) (any, error) {
	const op = "add the webhook"
	if err := t.RefuseIf(
		engine.Fail(op, engine.KindTooLarge, fmt.Sprintf("an account can have %d; remove one", MaxHooks)),
		"SELECT 1 FROM webhook WHERE account_id = ? LIMIT 1 OFFSET ?", b.Account, MaxHooks-1); err != nil {
		return nil, err
	}
	return nil, t.ExecOr(engine.Fail(op, engine.KindExists, "choose another name"),
		`INSERT OR IGNORE INTO webhook (id, account_id, name, url, secret, events, source, tables, no_attachments, level)
		SELECT ?, id, ?, ?, ?, ?, ?, ?, ?, ? FROM account WHERE id = ?`, t.NewID(), b.Name, b.URL,
		strings.Join(b.Secrets, "\n"), strings.Join(b.Events, "\n"), b.Source, strings.Join(b.Tables, "\n"),
		b.NoAttachments, level.Now(t), b.Account)
}

type addPaused Settings

// Layout implements [engine.Layered].
func (b addPaused) Layout() uint8 { return Settings(b).Layout() }

// AddPaused is like Add, but the hook sends nothing until it is resumed.
func (s *Store) AddPaused(ctx context.Context, h Settings) error {
	return s.engine.Decide(ctx, kindAddPaused, addPaused(h))
}

func applyAddPaused(t *engine.Tx, b addPaused) (any, error) {
	if _, err := applyAdd(t, Settings(b)); err != nil {
		return nil, err
	}
	return t.DB.Exec("UPDATE webhook SET paused = 1 WHERE account_id = ? AND name = ?", b.Account, b.Name)
}

// Change applies c.
func (s *Store) Change(ctx context.Context, c Change) error {
	return s.engine.Decide(ctx, kindChange, c)
}

func applyChange(t *engine.Tx, b Change) (any, error) {
	var noAttachments any
	if b.NoAttachments != nil {
		noAttachments = *b.NoAttachments
	}

	ownersPause := b.Pause && t.Level >= gatestate.InheritLevel // replaces that of a restore
	return nil, t.ExecOr(errNoHook(), `UPDATE webhook SET url = iif(?3 = '', url, ?3),
		secret = iif(?4 = '', secret, ?4), rotated = iif(?4 = '', rotated, ?5), paused = ?6 OR paused AND NOT ?7,
		problem = iif(?7 OR ?9 AND problem = ?10, '', problem), inherited = iif(?7, NULL, inherited),
		failures = iif(?7, 0, failures), dropped = iif(?7, 0, dropped),
		no_attachments = ifnull(?8, no_attachments), due = 0, revision = revision + 1 WHERE account_id = ?1 AND id = ?2`,
		b.Account, b.ID, b.URL, strings.Join(b.Secrets, "\n"), t.At, b.Pause, b.Resume, noAttachments,
		ownersPause, ProblemRestored)
}

// Remove deletes a hook with its backlog and its log.
func (s *Store) Remove(ctx context.Context, k Key) error { return s.engine.Decide(ctx, kindRemove, k) }

func applyRemove(t *engine.Tx, b Key) (any, error) {
	if err := t.ExecAll([]string{"DELETE FROM webhook_event" + ofHook, "DELETE FROM webhook_attempt" + ofHook,
		dropWithheld}, b.Account, b.ID); err != nil {
		return nil, err
	}
	return nil, t.ExecOr(errNoHook(), "DELETE FROM webhook WHERE account_id = ? AND id = ?", b.Account, b.ID)
}

// ofHook selects the events or attempts of a [Key].
const ofHook = " WHERE account_id = ?1 AND webhook_id = ?2 "
