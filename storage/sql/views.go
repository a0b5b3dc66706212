package sql

import (
	"context"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/pgsql/mailview"
	"trivet/storage/collection"
	"trivet/storage/database"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// The database "mail" consists of virtual tables, implemented in Go on a connection without a file
// (see [database.Table]). Every scan starts from the requesting account, and no real table is
// reachable, so no SQL can read other accounts' rows or secrets.
//
// Rows are read a page at a time, each page in a short read of mail.db.

// viewPage is the maximum number of rows in one read of mail.db.
const viewPage = 256

// viewer is the account on whose behalf the views are read. It belongs to one session or statement,
// and is not safe for concurrent use.
type viewer struct {
	store   *Store
	seesAll bool  // an administrator: the rows of all accounts
	id      int64 // of the account; 0: the operator
	// confined is [mailview.Viewer.Confined]. It excludes seesAll.
	confined bool
	// address is the account's address; aliases lead only to it.
	address string
	aliases []string
	// since is the id below which rows that name the address are about an earlier holder.
	since int64

	statement statement
	work      work
}

func newViewer(s *Store, user SQLUser) *viewer {
	return &viewer{store: s, seesAll: (user.Operator || user.Admin) && !user.Confined, id: user.AccountID, confined: user.Confined,
		statement: statement{audited: map[string][]int64{}, scans: map[string]*repeatedScan{},
			accounts: map[string]*accountMail{}}}
}

// statement holds a viewer's state for the running statement.
type statement struct {
	audited  map[string][]int64       // the accounts whose data it has read, by operation
	scans    map[string]*repeatedScan // by view and plan
	accounts map[string]*accountMail  // by address
	bytes    int                      // of scans and accounts

	collections map[string][]collection.Collection // see listCollections; nil: not read yet
}

func (v *viewer) endStatement() {
	v.release(v.statement.bytes)
	clear(v.statement.audited)
	clear(v.statement.scans)
	clear(v.statement.accounts)
	v.statement.collections = nil
}

// viewTable is one of the views. A row has its values in the order of columns.
type viewTable struct {
	name, text string
	columns    []viewColumn
	rows       func(v *viewer, ctx context.Context, q viewQuery) (pages, error)
}

type viewColumn struct {
	name, kind string  // kind: the type it is declared with
	key        float64 // as in [database.TableColumn]
	text       string
}

// argument marks a column that is a parameter of a table-valued function.
const argument = -1

// Types that the columns of views are declared with. Times are text, UTC: "2026-05-01 09:30:00", as
// SQLite's own functions of dates have them.
const (
	kindInteger = "INTEGER"
	kindText    = "TEXT"
	kindReal    = "REAL"
	kindTime    = "TIMESTAMP"
	kindBoolean = "BOOLEAN"
)

// row is a row of a view. It may compute a value only when that is asked for.
type row interface {
	value(column int) (SQLValue, error)
}

// viewRow is a row with all its values.
type viewRow []any

func (r viewRow) value(column int) (SQLValue, error) { return r[column], nil }

// record is a row with an id that is the same in every scan.
type record struct {
	id int64
	row
}

// appendRecords appends the rows that were made of one stored thing, which two numbers identify.
// It skips those that are nil.
func appendRecords[R row](page []record, rows []R, a, b int64) []record {
	for i, r := range rows {
		if row(r) != nil {
			page = append(page, record{rowID(a, b, int64(i)), r})
		}
	}
	return page
}

// rowID hashes three numbers into one, with the finalizer of SplitMix64.
//
// A row's ID is a hash of its sources, because SQLite merges the scans of an OR by row ID.
func rowID(a, b, c int64) int64 {
	var h uint64
	for _, n := range [...]int64{a, b, c} {
		h += uint64(n) + 0x9e3779b97f4a7c15
		h = (h ^ h>>30) * 0xbf58476d1ce4e5b9
		h = (h ^ h>>27) * 0x94d049bb133111eb
		h ^= h >> 31
	}
	return int64(h)
}

// pages returns the next rows of a view, or none at the end. They are valid until the next call.
type pages func(ctx context.Context) ([]record, error)

// viewQuery is a scan request that can look up columns by name.
type viewQuery struct {
	database.TableQuery
	view    string
	columns []viewColumn
}

func (q viewQuery) column(name string) int {
	for i, c := range q.columns {
		if c.name == name {
			return i
		}
	}
	return -1
}

// needs reports whether one of the columns is needed.
func (q viewQuery) needs(names ...string) bool {
	for _, name := range names {
		if q.Needs(q.column(name)) {
			return true
		}
	}
	return false
}

// needsOnly reports whether no other columns are needed.
func (q viewQuery) needsOnly(names []string) bool {
	for i, c := range q.columns {
		if q.Needs(i) && !slices.Contains(names, c.name) {
			return false
		}
	}
	return true
}

// text returns the string that a column is constrained to equal, if any.
func (q viewQuery) text(name string) (string, bool) {
	v, _ := q.Equal(q.column(name))
	s, ok := v.(string)
	return s, ok
}

// number returns the integer that a column is constrained to equal, if any.
func (q viewQuery) number(name string) (int64, bool) {
	v, _ := q.Equal(q.column(name))
	n, ok := v.(int64)
	return n, ok
}

// between narrows low and high by a column's integer constraints. Both bounds are inclusive, even for <
// and >, so the range may be wider than the constraints.
func (q viewQuery) between(name string, low, high int64) (int64, int64) {
	at := q.column(name)
	for _, c := range q.Constraints {
		n, ok := c.Value.(int64)
		if c.Column != at || !ok {
			continue
		}

		if c.Op == database.OpEqual || c.Op == database.OpGreater || c.Op == database.OpAtLeast {
			low = max(low, n)
		}
		if c.Op == database.OpEqual || c.Op == database.OpLess || c.Op == database.OpAtMost {
			high = min(high, n)
		}
	}
	return low, high
}

// viewTime is the format of times in views. viewTimes adds the prefixes accepted in comparisons.
const viewTime = "2006-01-02 15:04:05"

var viewTimes = [...]string{viewTime, "2006-01-02 15:04", "2006-01-02", "2006-01"}

// earliest and latest are the bounds of a column of times without constraints.
var earliest, latest = time.Unix(-1<<40, 0), time.Unix(1<<40, 0)

// times returns the bounds from a column's time constraints, ignoring other values. Times compare
// as text, so a prefix means the start of its period.
func (q viewQuery) times(name string) (low, high time.Time) {
	at := q.column(name)
	low, high = earliest, latest
	for _, c := range q.Constraints {
		text, ok := c.Value.(string)
		if c.Column != at || !ok {
			continue
		}

		t, ok := readViewTime(text)
		if !ok {
			continue
		}

		if c.Op != database.OpLess && c.Op != database.OpAtMost && t.After(low) {
			low = t
		}
		if c.Op != database.OpGreater && c.Op != database.OpAtLeast && t.Before(high) {
			high = t
		}
	}
	return low, high
}

func readViewTime(text string) (time.Time, bool) {
	for _, layout := range viewTimes {
		if len(layout) == len(text) {
			t, err := time.Parse(layout, text)
			return t, err == nil
		}
	}
	return time.Time{}, false
}

// timeValue formats a time for the views. The zero time is NULL.
func timeValue(t time.Time) any {
	if t.IsZero() {
		return nil
	}

	// Package time formats this layout several times as fast as viewTime.
	text := t.UTC().AppendFormat(make([]byte, 0, 32), time.RFC3339)
	text[len(text)-len("T15:04:05Z")] = ' '
	return string(text[:len(text)-1])
}

func millisValue(ms int64) any {
	if ms == 0 {
		return nil
	}
	return timeValue(engine.Millis(ms))
}

// orNull returns s as valid UTF-8, or NULL if it is empty.
func orNull(s string) any {
	if s == "" {
		return nil
	}
	return strings.ToValidUTF8(s, "\ufffd")
}

// viewRows implements [database.TableRows].
type viewRows struct {
	ctx  context.Context
	next pages
	page []record
	at   int
}

func (r *viewRows) Next() (bool, error) {
	if r.at++; r.at < len(r.page) {
		return true, nil
	}

	var err error
	r.at = 0
	r.page, err = r.next(r.ctx)
	return len(r.page) > 0, SQLErrorOf(err)
}

func (r *viewRows) Value(column int) (SQLValue, error) {
	value, err := r.page[r.at].value(column)
	if err != nil {
		return nil, SQLErrorOf(err)
	}
	return value, nil
}

func (r *viewRows) RowID() int64 { return r.page[r.at].id }

// table converts the view to a database.Table.
func (t *viewTable) table(v *viewer) database.Table {
	out := database.Table{Name: t.name, Done: v.endStatement}
	for _, c := range t.columns {
		out.Large = out.Large || c.name == "mailbox_id" // it has rows for each message
		out.Columns = append(out.Columns, database.TableColumn{Name: c.name, Type: c.kind,
			Key: max(c.key, 0), Argument: c.key == argument,
			Caseless:   mailview.IsAddress(c.name),
			Lowered:    mailview.IsAddress(c.name) && !mailview.IsEnvelope(t.name, c.name),
			Several:    (t == &viewEmail || t == &viewMyEmail) && c.name == "mailbox",
			Sortable:   t == &viewMessage && c.name == sortedColumn,
			Searchable: (t == &viewMessage || t == &viewEmail || t == &viewMyEmail) && searchedColumns[c.name] != 0})
	}

	out.Rows = func(ctx context.Context, q database.TableQuery) (database.TableRows, error) {
		if err := v.checkView(t.name); err != nil {
			return nil, err
		}

		next, err := v.scan(ctx, t, viewQuery{q, t.name, t.columns})
		return &viewRows{ctx: ctx, next: next, at: -1}, SQLErrorOf(err)
	}
	return out
}

// singlePage returns rows as a single page.
func singlePage(rows []record) pages {
	return func(context.Context) ([]record, error) {
		out := rows
		rows = nil
		return out, nil
	}
}

// byID pages through a table of mail.db by ID. sql takes the last ID seen and the page size, and
// returns the ID as its first column. args follow as ?3 and so on. If row returns nil, that row is
// skipped.
func (v *viewer) byID(sql string, args []any, row func(st *sqlite.Stmt) viewRow) pages {
	after := int64(0)
	return func(ctx context.Context) (page []record, err error) {
		for last := after; len(page) == 0; last = after {
			v.work.overhead += readCost
			err = v.store.engine.Read(ctx, func(c *engine.Conn) error {
				return c.Rows(sql, func(st *sqlite.Stmt) bool {
					after = st.ColumnInt64(0)
					v.work.rows++
					if r := row(st); r != nil {
						page = append(page, record{after, r})
					}
					return true
				}, append([]any{after, int64(viewPage)}, args...)...)
			})
			if err != nil || after == last {
				break
			}
		}

		return page, engine.ReadError("read a view", err)
	}
}

// viewSession is a session on the views.
type viewSession struct {
	SQLSession
	views  *database.Database
	viewer *viewer
}

// Close implements [SQLSession].
func (s viewSession) Close() {
	s.SQLSession.Close()
	s.views.Close()
}

// openViews opens a session on the database mail.
func (s *Store) openViews(ctx context.Context, user SQLUser, fresh database.Freshness) (SQLSession, error) {
	definitions, err := viewDefinitions(user.MailDialect)
	if err != nil {
		return nil, err
	}

	v := newViewer(s, user)
	if !user.Operator {
		if err := v.loadAddresses(ctx); err != nil {
			return nil, err
		}
	}

	var tables []database.Table
	for _, t := range append(viewsOfMail(), &viewHelp) {
		tables = append(tables, t.table(v))
	}

	views := s.executor.Views(tables, definitions)
	session := views.NewSession(v.access(user))
	session.Freshness = fresh
	session.Viewer = user.viewer()
	session.Account = user.AccountID
	return viewSession{session, views, v}, nil
}

// loadAddresses loads the viewer's address and aliases.
func (v *viewer) loadAddresses(ctx context.Context) error {
	a, err := v.store.directory.Account(ctx, v.id)
	if err != nil {
		return err
	}

	since, err := directory.NewPeople(v.store.directory).HeldSince(ctx, v.id, a.Address)
	if err != nil {
		return err
	}

	v.address = a.Address
	v.since = max(since, v.id)
	v.aliases, err = v.aliasesOf(ctx, a.Address)
	return err
}

// aliasesOf returns the aliases that lead only to an address.
func (v *viewer) aliasesOf(ctx context.Context, address string) (aliases []string, err error) {
	err = v.store.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT a.address FROM alias a JOIN alias_target t ON t.alias_id = a.id
			WHERE t.target = ?
			AND (SELECT count(*) FROM alias_target o WHERE o.alias_id = a.id) = 1
			ORDER BY a.address LIMIT 1000`, func(st *sqlite.Stmt) bool {
			aliases = append(aliases, st.ColumnText(0))
			return true
		}, address)
	})

	return aliases, engine.ReadError("open the views", err)
}

// access returns a function that rechecks the viewer's account whenever the directory changes.
func (v *viewer) access(user SQLUser) database.Access {
	asOf := v.store.catalogue.Load() + 1
	return func(ctx context.Context) (Privilege, error) {
		now := v.store.catalogue.Load() + 1
		if user.Operator || now == asOf {
			return database.PrivilegeRead, nil
		}
		if err := v.recheck(ctx); err != nil {
			return database.PrivilegeNone, SQLErrorOf(err)
		}

		asOf = now
		return database.PrivilegeRead, nil
	}
}

// recheck fails if the viewer's account has lost its rights, and otherwise loads its addresses.
func (v *viewer) recheck(ctx context.Context) error {
	a, err := v.store.directory.Account(ctx, v.id)
	if err != nil {
		return err
	}
	if a.Disabled || v.seesAll && !a.Admin {
		return &SQLError{State: database.StateDenied,
			Message: "the account's access rights have changed; connect again"}
	}
	return v.loadAddresses(ctx)
}

// owner returns the account to which rows are restricted, or 0 for all.
func (v *viewer) owner() int64 {
	if v.seesAll {
		return 0
	}
	return v.id
}

// readable returns a FROM clause for the mailboxes m that the viewer owns or has the rights l and r
// on (RFC 4314 section 4). It touches no other mailboxes, so timing reveals nothing about them. Its
// parameters start at ?3.
func (v *viewer) readable() (from string, args []any) {
	if v.seesAll {
		return "mailbox m", nil
	}
	if v.confined {
		return "(SELECT id FROM mailbox WHERE account_id = ?3) r CROSS JOIN mailbox m ON m.id = r.id", []any{v.id}
	}

	return "(SELECT id FROM mailbox WHERE account_id = ?3 UNION " + grantedMailboxes + ") r CROSS JOIN mailbox m ON m.id = r.id",
		[]any{v.id, v.address}
}

// grantedMailboxes selects the mailboxes on which the address ?4 has the rights l and r.
const grantedMailboxes = `SELECT mailbox_id FROM acl WHERE identifier IN (?4, 'anyone')
	GROUP BY mailbox_id HAVING instr(group_concat(rights, ''), 'l') AND instr(group_concat(rights, ''), 'r')`
