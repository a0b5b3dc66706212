package state

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/memo"
	"trivet/internal/storage/removal"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Role says how a database uses mail.
type Role string

// The roles. Forms has no addresses.
const (
	Send    Role = "send"
	Receive Role = "receive"
	Forms   Role = "forms"
)

// Grant lets a database send from an address, or receive its mail.
type Grant struct {
	Account  int64  `cbor:"1,keyasint"`
	Address  string `cbor:"2,keyasint"`
	Original string `cbor:"3,keyasint"` // the address before any renaming
	// Personal marks a grant by the account itself. It holds while the account owns the database.
	Personal bool `cbor:"4,keyasint,omitempty"`
	// Former lists the addresses that renames have turned into Address. [Store.Link] sets it for senders.
	Former []string `cbor:"-"`
}

// Names returns the addresses by which a row can name the sender.
func (g Grant) Names() []string { return append([]string{g.Address, g.Original}, g.Former...) }

// inForce is the condition that a grant g holds.
const inForce = `NOT (g.role = 'receive' AND g.paused) AND (NOT g.personal
	OR EXISTS (SELECT 1 FROM database WHERE id = g.database_id AND owner_id = g.account_id)
	OR EXISTS (SELECT 1 FROM database_grant WHERE database_id = g.database_id
		AND account_id = g.account_id AND privilege = 3))`

// Link describes how a database is connected to mail.
type Link struct {
	Database int64
	Name     string // empty if the database is dropped
	Owner    int64  // 0: none
	Origin   string // as in [Connection]
	// Revision changes with the grants, and when the ledger forgets a message. See [Store.Send].
	Revision         int64
	Senders, Inboxes []Grant
	// Default is the sender of rows that name none. It is empty once that address has lost its grant.
	Default  string
	Removed  map[Role][]Grant  // the grants of removed accounts that can still be restored
	Forms    bool              // a site's forms use the outbox
	Paused   bool              // by a restore of the server or the lock-out of a sender
	Locked   bool              // the pause lasts until the senders are granted again
	Problems map[string]string // by task

	Suspended []string // the addresses whose inboxes a lock-out has switched off
}

// Linked returns the live databases that have been connected to mail.
func (s *Store) Linked(ctx context.Context) ([]int64, error) {
	return engine.List(ctx, s.engine,
		"SELECT id FROM sqlmail_link CROSS JOIN database ON id = database_id WHERE dropped = 0", engine.FirstInteger)
}

// Link returns the connections of a database.
func (s *Store) Link(ctx context.Context, database int64) (Link, error) {
	l := Link{Database: database, Problems: map[string]string{}, Removed: map[Role][]Grant{}}
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		if _, err := c.Row(`SELECT name, revision, forms, owner_id, `+origin+` FROM database
			LEFT JOIN sqlmail_link ON database_id = id WHERE id = ? AND dropped = 0`, func(st *sqlite.Stmt) {
			l.Name, l.Revision, l.Forms = st.ColumnText(0), st.ColumnInt64(1), st.ColumnBool(2)
			l.Owner, l.Origin = st.ColumnInt64(3), st.ColumnText(4)
		}, database); err != nil {
			return err
		}
		if err := c.Rows("SELECT task, problem FROM sqlmail_problem WHERE database_id = ?",
			func(st *sqlite.Stmt) bool {
				l.Problems[st.ColumnText(0)] = st.ColumnText(1)
				return true
			}, database); err != nil {
			return err
		}
		err := l.readGrants(c)
		for i := 0; err == nil && i < len(l.Senders); i++ {
			err = l.Senders[i].readFormer(c)
		}
		return err
	})
	return l, engine.ReadError("read the mail settings of a database", err)
}

func (l *Link) readGrants(c *engine.Conn) error {
	kept, err := removal.Kept(c, "sqlmail_grant", "database_id", l.Database)
	if err != nil {
		return err
	}
	for _, row := range kept {
		role := Role(row.Text("role"))
		l.Removed[role] = append(l.Removed[role], Grant{Address: row.Text("address"), Original: row.Text("original")})
	}

	l.Suspended, err = c.Texts("SELECT address FROM sqlmail_grant WHERE database_id = ? AND role = 'receive' AND paused", l.Database)
	if err != nil {
		return err
	}

	return c.Rows(`SELECT account_id, address, original, personal, role, paused, position FROM sqlmail_grant g
		WHERE database_id = ? AND `+inForce+" ORDER BY role, position", func(st *sqlite.Stmt) bool {
		g := Grant{Account: st.ColumnInt64(0), Address: st.ColumnText(1), Original: st.ColumnText(2),
			Personal: st.ColumnBool(3)}
		if Role(st.ColumnText(4)) != Send {
			l.Inboxes = append(l.Inboxes, g)
			return true
		}
		l.Senders = append(l.Senders, g)
		l.Paused = l.Paused || st.ColumnBool(5)
		l.Locked = l.Locked || st.ColumnInt(5) == untilGranted
		if st.ColumnInt(6) == 0 {
			l.Default = g.Address
		}
		return true
	}, l.Database)
}

// readFormer tries the sender's present and former local parts in its present and former domains.
func (g *Grant) readFormer(c *engine.Conn) error {
	candidates, err := c.Texts(`WITH known (address) AS (SELECT ?1 UNION
		SELECT address FROM former_address JOIN alias ON id = alias_id WHERE account_id = ?2)
		SELECT address FROM known UNION SELECT substr(address, 1, instr(address, '@')) || name
		FROM known, former_domain JOIN domain ON id = domain_id EXCEPT SELECT ?1`, g.Address, g.Account)
	for _, address := range candidates {
		current, err := directory.CurrentAddress(c, address)
		if err != nil {
			return err
		}
		if current == g.Address {
			g.Former = append(g.Former, address)
		}
	}
	return err
}

// Connection says which tables of a database are in use.
type Connection struct {
	Sends, Receives bool
	// Origin identifies the database, even among those of other servers. A copy has another.
	Origin string
}

const origin = "format('%x-%x', id, created)"

// Connection returns the connection of a database, usually from memory.
func (s *Store) Connection(ctx context.Context, database int64) (Connection, error) {
	return memo.Get(&s.connections, s.granted.Load(), database, func() (found Connection, err error) {
		err = s.engine.Read(ctx, func(c *engine.Conn) error {
			_, err := c.Row(`SELECT max(role = 'send'), max(role = 'receive'), `+origin+`
				FROM database LEFT JOIN sqlmail_grant ON database_id = id WHERE id = ?`, func(st *sqlite.Stmt) {
				found = Connection{st.ColumnBool(0), st.ColumnBool(1), st.ColumnText(2)}
			}, database)
			if err != nil {
				return err
			}
			kept, err := removal.Kept(c, "sqlmail_grant", "database_id", database)
			for _, row := range kept { // rows wait for a removed sender
				found.Sends = found.Sends || Role(row.Text("role")) == Send
			}
			return err
		})
		return found, engine.ReadError("read the mail settings of a database", err)
	})
}

// grantMentions lists a grant under its address and under that of its account.
var grantMentions = engine.SQLMentions(`SELECT DISTINCT value,
	iif(role = 'send', 'outbox', 'inbox') || ' of the database ' || d.name FROM sqlmail_grant g
	JOIN database d ON d.id = database_id JOIN account a ON a.id = account_id,
	json_each(json_array(g.address, a.address)) WHERE d.dropped = 0 AND instr(value, ?)`, "")

// wakeAll has every database compare its grants with its tables.
func wakeAll[Event any](t *engine.Tx, _ Event) error {
	linked, err := t.DB.Integers("SELECT database_id FROM sqlmail_link")
	for _, id := range linked {
		t.Note(Wake{id, Configured})
	}
	return err
}

type grantAddresses struct {
	Database int64   `cbor:"1,keyasint"`
	Role     Role    `cbor:"2,keyasint"`
	Grants   []Grant `cbor:"3,keyasint"`
}

// Grant replaces the addresses of a database in one role. Suspended inboxes stay, unless grants names them.
func (s *Store) Grant(ctx context.Context, database int64, role Role, grants []Grant) error {
	return s.engine.Decide(ctx, kindGrant, grantAddresses{database, role, grants})
}

// From replacedGrantLevel on, a grant also replaces that of a removed account.
const replacedGrantLevel = 11

func applyGrant(t *engine.Tx, b grantAddresses) (any, error) {
	t.Note(Wake{b.Database, Configured})

	const revise = `INSERT INTO sqlmail_link (database_id, revision, forms, level)
		VALUES (?1, 1, ?2 = 'forms', ifnull((SELECT level FROM database WHERE id = ?1), 0))
		ON CONFLICT DO UPDATE SET revision = revision + 1, forms = forms OR excluded.forms`
	revoke := func(t *engine.Tx, keepSuspended bool) error {
		return t.ExecAll([]string{revise, "DELETE FROM sqlmail_grant WHERE database_id = ? AND role = ? AND NOT (? AND paused)"},
			b.Database, string(b.Role), keepSuspended)
	}

	keepSuspended := b.Role == Receive && t.Level >= withdrawLevel
	err := revoke(t, keepSuspended)
	if err == nil && t.Level >= replacedGrantLevel { // a replaced grant must not return with its removed account
		err = removal.ReplayOn(t, "sqlmail_grant", b.Database, func(t *engine.Tx) error { return revoke(t, false) })
	}

	first := 0
	if err == nil && keepSuspended {
		first, err = deleteNamedInboxes(t, b)
	}

	for i := 0; err == nil && i < len(b.Grants); i++ {
		g := b.Grants[i]
		err = t.ExecOr(engine.Fail("find the account of "+g.Address, engine.KindNotFound, ""),
			`INSERT INTO sqlmail_grant (database_id, role, position, account_id, address, original, personal)
			SELECT ?, ?, ?, id, ?, ?, ? FROM account WHERE id = ?`,
			b.Database, string(b.Role), first+i, g.Address, g.Original, g.Personal, g.Account)
	}
	return nil, err
}

// deleteNamedInboxes deletes the inboxes that b grants again, and returns the position after the others.
func deleteNamedInboxes(t *engine.Tx, b grantAddresses) (next int, _ error) {
	const inboxes = " FROM sqlmail_grant WHERE database_id = ? AND role = 'receive'"

	for _, g := range b.Grants {
		if _, err := t.DB.Exec("DELETE"+inboxes+" AND address = ?", b.Database, g.Address); err != nil {
			return 0, err
		}
	}

	_, err := t.DB.Row("SELECT ifnull(max(position) + 1, 0)"+inboxes, func(st *sqlite.Stmt) { next = st.ColumnInt(0) }, b.Database)
	return next, err
}

type pauseSender struct {
	Account int64 `cbor:"1,keyasint"`
}

// Pause stops each outbox that can send as an account, until its senders are granted again.
func (s *Store) Pause(ctx context.Context, account int64) error {
	return s.engine.Decide(ctx, kindPause, pauseSender{account})
}

func applyPause(t *engine.Tx, b pauseSender) (any, error) {
	const ofSender = " WHERE role = 'send' AND account_id = ?"
	return nil, t.ExecAll([]string{"UPDATE sqlmail_grant SET paused = 1" + ofSender,
		`UPDATE sqlmail_link SET revision = revision + 1
		WHERE database_id IN (SELECT database_id FROM sqlmail_grant` + ofSender + ")"}, b.Account)
}

type noteProblem struct {
	Database int64  `cbor:"1,keyasint"`
	Task     string `cbor:"2,keyasint"`
	Problem  string `cbor:"3,keyasint"`
}

// NoteProblem records why a task of a database makes no progress, or with "" that it does.
func (s *Store) NoteProblem(ctx context.Context, l Link, task, problem string) error {
	if problem = clip(problem); problem == l.Problems[task] {
		return nil
	}
	return s.engine.Decide(ctx, kindProblem, noteProblem{l.Database, task, problem})
}

func applyProblem(t *engine.Tx, b noteProblem) (any, error) {
	return nil, t.ExecAll([]string{"INSERT OR REPLACE INTO sqlmail_problem VALUES (?, ?, ?)",
		"DELETE FROM sqlmail_problem WHERE database_id = ? AND task = ? AND ? = ''"},
		b.Database, b.Task, b.Problem)
}

type unlink struct {
	Database int64 `cbor:"1,keyasint"`
}

func applyUnlink(t *engine.Tx, b unlink) (any, error) {
	return nil, t.DeleteRows("database_id", b.Database,
		"sqlmail_link", "sqlmail_grant", "sqlmail_problem", "sqlmail_arrival")
}
