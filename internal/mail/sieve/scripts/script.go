package scripts

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature/level"
	"trivet/internal/mail/sieve"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Script is a stored script.
type Script struct {
	Name     string    `json:"name"`
	Active   bool      `json:"active"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
	Source   string    `json:"source,omitempty"` // exactly as it was put; List leaves it out

	level int
}

type (
	named struct {
		Account int64  `cbor:"1,keyasint"`
		Name    string `cbor:"2,keyasint"`
	}
	putScript struct {
		Script     named    `cbor:"1,keyasint"`
		Source     string   `cbor:"2,keyasint"`
		Recipients []string `cbor:"3,keyasint,omitempty"`
	}
	renameScript struct {
		Script named  `cbor:"1,keyasint"`
		To     string `cbor:"2,keyasint"`
	}
)

func (n named) checkName() error {
	if n.Name == "" || !utf8.ValidString(n.Name) || utf8.RuneCountInString(n.Name) > MaxName ||
		strings.ContainsFunc(n.Name, func(r rune) bool {
			return unicode.In(r, unicode.Cc, unicode.Zl, unicode.Zp)
		}) {
		return withCause(n.refuse(ErrName))
	}
	return nil
}

func (s *Store) scanScript(st *sqlite.Stmt) Script {
	return Script{st.ColumnText(0), st.ColumnBool(1), st.ColumnInt64(2),
		engine.Millis(st.ColumnInt64(3)), st.ColumnText(4), level.Of(st.ColumnInt(5), s.engine.Level())}
}

// List returns an account's scripts by name.
func (s *Store) List(ctx context.Context, account int64) ([]Script, error) {
	return engine.List(ctx, s.engine, `SELECT name, active, octet_length(source), modified, '', level
		FROM sieve_script WHERE account_id = ? ORDER BY name`, s.scanScript, account)
}

// Get returns a script with its source.
func (s *Store) Get(ctx context.Context, account int64, name string) (Script, error) {
	found, err := engine.List(ctx, s.engine, `SELECT name, active, octet_length(source), modified,
		source, level FROM sieve_script WHERE account_id = ? AND name = ?`, s.scanScript, account, name)
	if err != nil || len(found) == 0 {
		return Script{}, cmp.Or(err, withCause(named{account, name}.refuse(ErrNotFound)))
	}
	return found[0], nil
}

// Recipients returns the addresses to which an account's scripts send, unless they compute them.
func (s *Store) Recipients(ctx context.Context, account int64) ([]string, error) {
	return engine.List(ctx, s.engine, `SELECT DISTINCT address FROM sieve_recipient
		WHERE account_id = ? AND address <> '' ORDER BY 1`, engine.FirstText, account)
}

// HaveSpace returns the error that Put would return for a valid script of this name and size.
func (s *Store) HaveSpace(ctx context.Context, account int64, name string, size int64) error {
	n := named{account, name}
	if err := n.checkName(); err != nil {
		return err
	}
	err := s.engine.Read(ctx, func(c *engine.Conn) error { return n.checkSpace(c, size) })
	return withCause(engine.ReadError(n.op(), err))
}

func (n named) checkSpace(c *engine.Conn, size int64) error {
	var others, used int64
	_, err := c.Row(`SELECT count(*), sum(octet_length(source)) FROM sieve_script
		WHERE account_id = ? AND name <> ?`,
		func(st *sqlite.Stmt) { others, used = st.ColumnInt64(0), st.ColumnInt64(1) }, n.Account, n.Name)
	switch {
	case size > sieve.MaxScriptBytes:
		return n.refuse(ErrTooLarge)
	case others >= MaxScripts:
		return n.refuse(ErrTooMany)
	case used+size > MaxTotalBytes:
		return n.refuse(ErrQuota)
	}
	return err
}

// Put stores or replaces a script, at the present feature level. An active script stays active. If the
// script is invalid, the error wraps a [*sieve.Error].
func (s *Store) Put(ctx context.Context, account int64, name, source string) error {
	return s.put(ctx, named{account, name}, source, sieve.Parse)
}

// Restore is like Put, for a script that an earlier release may have accepted.
func (s *Store) Restore(ctx context.Context, account int64, name, source string) error {
	return s.put(ctx, named{account, name}, source, func(source string) (*sieve.Script, error) {
		return sieve.ParseStored(source, sieve.GNU)
	})
}

type parser func(source string) (*sieve.Script, error)

func (s *Store) put(ctx context.Context, n named, source string, parse parser) error {
	b, err := newPut(n, source, parse)
	if err != nil {
		return err
	}
	return s.propose(ctx, kindPut, b)
}

func newPut(n named, source string, parse parser) (putScript, error) {
	b := putScript{Script: n, Source: source}
	if err := n.checkName(); err != nil {
		return b, err
	}
	if len(source) > sieve.MaxScriptBytes {
		return b, withCause(n.refuse(ErrTooLarge))
	}
	script, err := parse(source)
	if err != nil {
		return b, &engine.Error{Op: n.op(), Kind: engine.KindInvalid, Err: err}
	}
	for _, written := range script.Recipients {
		if address, err := directory.NewRecipient(written); err == nil { // otherwise the run fails
			b.Recipients = append(b.Recipients, address)
		}
	}
	return b, nil
}

const deleteRecipients = "DELETE FROM sieve_recipient WHERE account_id = ?1 AND script = ?2"

func applyPut(t *engine.Tx, b putScript) (any, error) {
	n := b.Script
	if err := n.checkSpace(t.DB, int64(len(b.Source))); err != nil {
		return nil, err
	}
	t.Touch(-n.Account, n.Account)
	origin := ""
	if t.Level >= originLevel {
		origin = strconv.FormatInt(t.NewID(), 10)
	}
	err := t.ExecOr(engine.Fail(n.op(), engine.KindNotFound, "the account no longer exists"),
		`INSERT INTO sieve_script SELECT id, ?2, 0, ?3, ?4, ?5, ?6 FROM account WHERE id = ?1
		ON CONFLICT DO UPDATE SET modified = ?3, source = ?4, level = ?6`,
		n.Account, n.Name, t.At, b.Source, origin, level.Now(t))
	if err == nil {
		_, err = t.DB.Exec(forgetFailure, n.Account)
	}
	if err != nil {
		return nil, err
	}
	return nil, n.setRecipients(t, slices.Sorted(slices.Values(b.Recipients)))
}

// setRecipients keeps what it knows of the addresses that the script named before, because clients put
// the whole script for any change.
func (n named) setRecipients(t *engine.Tx, sorted []string) error {
	before, err := t.DB.Texts("SELECT written FROM sieve_recipient WHERE account_id = ? AND script = ?",
		n.Account, n.Name)
	for _, address := range before {
		if _, stays := slices.BinarySearch(sorted, address); !stays && err == nil {
			_, err = t.DB.Exec(deleteRecipients+" AND written = ?3", n.Account, n.Name, address)
		}
	}
	for _, address := range sorted {
		if err == nil {
			_, err = t.DB.Exec("INSERT OR IGNORE INTO sieve_recipient VALUES (?1, ?2, ?3, ?3)",
				n.Account, n.Name, address)
		}
	}
	return err
}

// Rename renames a script, which may be active.
func (s *Store) Rename(ctx context.Context, account int64, from, to string) error {
	n := named{account, from}
	if err := cmp.Or(n.checkName(), named{account, to}.checkName()); err != nil {
		return err
	}
	return s.propose(ctx, kindRename, renameScript{n, to})
}

const theScript = " WHERE account_id = ?1 AND name = ?2"

func (n named) mustExist(t *engine.Tx) error {
	return t.RefuseIf(n.refuse(ErrNotFound),
		"SELECT 1 WHERE NOT EXISTS (SELECT 1 FROM sieve_script"+theScript+")", n.Account, n.Name)
}

func applyRename(t *engine.Tx, b renameScript) (any, error) {
	n := b.Script
	if err := cmp.Or(n.mustExist(t), t.RefuseIf(n.refuse(ErrExists),
		"SELECT 1 FROM sieve_script"+theScript, n.Account, b.To)); err != nil {
		return nil, err
	}
	t.Touch(-n.Account, n.Account)
	return nil, t.ExecAll([]string{
		"UPDATE sieve_script SET name = ?3, origin = iif(?4, " + scriptOrigin + ", origin)" + theScript,
		"UPDATE sieve_recipient SET script = ?3 WHERE account_id = ?1 AND script = ?2",
	}, n.Account, n.Name, b.To, t.Level >= originLevel)
}

// Delete deletes a script that is not active.
func (s *Store) Delete(ctx context.Context, account int64, name string) error {
	n := named{account, name}
	if err := n.checkName(); err != nil {
		return err
	}
	return s.propose(ctx, kindDelete, n)
}

func applyDelete(t *engine.Tx, n named) (any, error) {
	if err := cmp.Or(n.mustExist(t), t.RefuseIf(n.refuse(ErrActive),
		"SELECT 1 FROM sieve_script"+theScript+" AND active", n.Account, n.Name)); err != nil {
		return nil, err
	}
	t.Touch(-n.Account, n.Account)
	return nil, t.ExecAll([]string{"DELETE FROM sieve_script" + theScript, deleteRecipients},
		n.Account, n.Name)
}

// Activate makes a script the one that runs for deliveries. With the name "", none runs.
func (s *Store) Activate(ctx context.Context, account int64, name string) error {
	n := named{account, name}
	if err := n.checkName(); err != nil && name != "" {
		return err
	}
	return s.propose(ctx, kindActivate, n)
}

func applyActivate(t *engine.Tx, n named) (any, error) {
	if n.Name != "" {
		if err := n.mustExist(t); err != nil {
			return nil, err
		}
	}
	t.Touch(-n.Account, n.Account)
	return nil, t.ExecAll([]string{forgetFailure, `UPDATE sieve_script SET active = NOT active
		WHERE account_id = ?1 AND active <> (name = ?2)`}, n.Account, n.Name)
}
