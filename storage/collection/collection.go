package collection

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/membership"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Limits that apply enforces. Changing them requires a new feature level.
const (
	MaxCollections   = 100      // per account
	MaxObjects       = 100_000  // per collection
	MaxBytes         = 1 << 30  // total size of an account's objects; the quota also applies
	MaxShares        = 1000     // per collection
	MaxPropertyBytes = 64 << 10 // per account and collection
)

// Kind is the type of objects in a collection.
type Kind uint8

// The kinds of collection.
const (
	Events Kind = iota + 1
	Tasks
	Cards
)

func (k Kind) String() string { return [...]string{"", "events", "tasks", "contacts"}[k] }

// Collection is a calendar, a task list or an address book, as one account sees it.
type Collection struct {
	ID           int64
	Owner        int64
	OwnerAddress string
	Kind         Kind
	Slug         string // the last segment of its URL for the owner
	Access       Access
	ModSeq       int64
	Objects      int64
	Size         int64
	// Properties holds the owner's properties, overlaid with the reading account's.
	Properties map[string]string

	Subscribed bool      // the collection mirrors Source
	Source     string    // a URL; like Problem and Link, visible only to the owner
	Problem    string    // the error of the last fetch
	Link       string    // the public link's secret; empty if unpublished
	Fetched    time.Time // zero: not yet

	stamp int64 // the [engine.Tx.Stamp] of the last change of its objects
}

// Properties that the server interprets. Others are only stored for clients.
const (
	PropertyName        = "name"
	PropertyDescription = "description"
	PropertyColor       = "color"       // #RRGGBB or #RRGGBBAA
	PropertyZone        = "zone"        // the IANA name for dates and floating times
	PropertyTransparent = "transparent" // if set, its events do not count as busy time
	PropertyResource    = "resource"    // room or resource: it answers invitations automatically
	// PropertyInvitations, on the default calendar, is the slug of the calendar for invitations.
	PropertyInvitations = "invitations"
	// PropertyComponents lists what a task list holds, if not only tasks: "VJOURNAL" or
	// "VTODO VJOURNAL".
	PropertyComponents = "components"
	// PropertyReadOnly, if set, leaves the owner only [Read] and what the shares give.
	PropertyReadOnly = "read-only"
)

// Name returns the collection's display name.
func (c Collection) Name() string { return cmp.Or(c.Properties[PropertyName], c.Slug) }

// Writable reports whether the account may change objects.
func (c Collection) Writable() bool { return c.Access >= Write && !c.Subscribed }

const (
	selectCollection = `SELECT c.id, c.account_id, a.address, c.kind, c.slug, c.modseq, c.objects,
		c.size, c.source, c.problem, c.link, c.fetched, c.stamp, `
	ownFirst = "GROUP BY c.id ORDER BY c.account_id <> ?1, c.id"

	asOwner = selectCollection + "4 FROM collection c CROSS JOIN account a ON a.id = c.account_id "
)

// visibleTo finds the collections of the account ?1, those that are shared with it, its domain or its groups, and
// the calendars that it has as a delegate.
var visibleTo = membership.Around("(SELECT address FROM account WHERE id = ?1)") + selectCollection + fmt.Sprintf(`max(v.access) FROM (
	SELECT id, iif(EXISTS (SELECT 1 FROM collection_property p WHERE p.collection_id = id AND p.account_id = ?1 AND name = '%s'),
		%d, %d) AS access FROM collection WHERE account_id = ?1
	UNION ALL SELECT collection_id, access FROM collection_share WHERE grantee IN (SELECT ?1
		UNION ALL SELECT domain_id FROM account WHERE id = ?1
		UNION ALL SELECT id FROM around JOIN mail_group USING (address))
	UNION ALL SELECT c.id, %d FROM %s WHERE d.delegate_id = ?1 AND NOT a.disabled) v
	CROSS JOIN collection c ON c.id = v.id CROSS JOIN account a ON a.id = c.account_id `,
	PropertyReadOnly, Read, Own, Write, delegated)

// MainCalendar is the slug of an account's default calendar.
const MainCalendar = "calendar"

func scanCollection(st *sqlite.Stmt) Collection {
	c := Collection{ID: st.ColumnInt64(0), Owner: st.ColumnInt64(1), OwnerAddress: st.ColumnText(2),
		Kind: Kind(st.ColumnInt(3)), Slug: st.ColumnText(4), ModSeq: st.ColumnInt64(5),
		Objects: st.ColumnInt64(6), Size: st.ColumnInt64(7), Subscribed: st.ColumnLen(8) > 0,
		Fetched: engine.TimeOrZero(1000 * st.ColumnInt64(11)), stamp: st.ColumnInt64(12), Access: Access(st.ColumnInt(13)),
		Properties: map[string]string{}}
	if c.Access == Own {
		c.Source, c.Problem, c.Link = st.ColumnText(8), st.ColumnText(9), st.ColumnText(10)
	}
	return c
}

func (s *Store) collections(
	ctx context.Context, reader int64, sql string, args ...any,
) (all []Collection, err error) {
	err = s.engine.Snapshot(ctx, func(conn *engine.Conn) (err error) {
		all, err = engine.ScanAll(conn, sql, scanCollection, args...)
		for _, c := range all {
			err = cmp.Or(err, conn.Rows(`SELECT name, value FROM collection_property
				WHERE collection_id = ?1 AND account_id IN (?2, ?3) ORDER BY account_id = ?3`,
				func(st *sqlite.Stmt) bool {
					c.Properties[st.ColumnText(0)] = st.ColumnText(1)
					return true
				}, c.ID, c.Owner, reader))
		}
		return err
	})
	return all, engine.ReadError(opRead, err)
}

func errGone() error { return engine.Fail("calendar or address book", engine.KindNotFound, "") }

func one(found []Collection, err error) (Collection, error) {
	if err != nil || len(found) == 0 {
		return Collection{}, cmp.Or(err, errGone())
	}
	return found[0], nil
}

// List returns the collections that an account may read, its own first.
func (s *Store) List(ctx context.Context, account int64) ([]Collection, error) {
	return s.collections(ctx, account, visibleTo+ownFirst, account)
}

// Get returns a collection, if an account may read it.
func (s *Store) Get(ctx context.Context, account, id int64) (Collection, error) {
	return one(s.collections(ctx, account, visibleTo+"WHERE v.id = ?2 GROUP BY c.id", account, id))
}

// All returns every collection, as its owner sees it.
func (s *Store) All(ctx context.Context) ([]Collection, error) {
	return s.collections(ctx, 0, asOwner+"ORDER BY c.id")
}

// ByLink returns the published collection with the given link secret, with read access.
func (s *Store) ByLink(ctx context.Context, secret string) (Collection, error) {
	c, err := one(s.collections(ctx, 0,
		asOwner+"WHERE c.link <> '' AND c.link = ? AND NOT a.disabled", secret))
	c.Access = Read
	return c, err
}

// Stale returns up to 100 subscriptions that have not been fetched since the given time. Accounts
// alternate, so that one account cannot fill the list.
func (s *Store) Stale(ctx context.Context, since time.Time) ([]Collection, error) {
	return s.collections(ctx, 0, asOwner+`WHERE c.source <> '' AND (c.fetched < ? OR c.fetched > ?)
		AND NOT a.disabled
		ORDER BY row_number() OVER (PARTITION BY a.id ORDER BY c.fetched), c.fetched LIMIT 100`,
		since.Unix(), s.engine.Now().AddDate(0, 0, 1).Unix()) // a clock may have been ahead
}

// Total holds the counts of all collections of one kind.
type Total struct {
	Kind                       Kind
	Collections, Objects, Size int64
}

// Totals returns the counts for each kind of collection.
func (s *Store) Totals(ctx context.Context) ([]Total, error) {
	return readAll(ctx, s, func(st *sqlite.Stmt) Total {
		return Total{Kind(st.ColumnInt(0)), st.ColumnInt64(1), st.ColumnInt64(2), st.ColumnInt64(3)}
	}, "SELECT kind, count(*), sum(objects), sum(size) FROM collection GROUP BY kind")
}

// Creation describes a collection to create.
type Creation struct {
	Owner      int64             `cbor:"1,keyasint"`
	Kind       Kind              `cbor:"2,keyasint"`
	Slug       string            `cbor:"3,keyasint"`
	Source     string            `cbor:"4,keyasint,omitempty"`
	Properties map[string]string `cbor:"5,keyasint,omitempty"`
}

// Create creates a collection. It fails with KindExists if the slug is taken.
func (s *Store) Create(ctx context.Context, c Creation) (Collection, error) {
	var id int64
	if _, err := s.engine.Propose(ctx, kindCreate, nil, c, &id); err != nil {
		return Collection{}, err
	}
	return s.Get(ctx, c.Owner, id)
}

func applyCreate(t *engine.Tx, b Creation) (any, error) {
	op, id := "create "+engine.Quote(b.Slug), t.NewID()
	known, err := t.DB.Row("SELECT 1 FROM account WHERE id = ? AND NOT service", nil, b.Owner)
	if err != nil || !known || b.Kind < Events || b.Kind > Cards {
		return nil, cmp.Or(err, error(engine.Fail(op, engine.KindNotFound, "no such user")))
	}
	n, err := t.DB.Exec(`INSERT OR IGNORE INTO collection (id, account_id, kind, slug, source)
		VALUES (?, ?, ?, ?, ?)`, id, b.Owner, b.Kind, b.Slug, b.Source)
	if err != nil || n == 0 {
		return nil, cmp.Or(err, error(engine.Fail(op, engine.KindExists, "")))
	}
	if err := checkCount(t, b.Owner); err != nil {
		return nil, err
	}
	return id, setProperties(t, id, b.Owner, b.Properties)
}

func checkCount(t *engine.Tx, account int64) error {
	return atMost(t, MaxCollections, "calendars and address books", "SELECT count(*) FROM collection WHERE account_id = ?", account)
}

// atMost rejects the command if a query's count exceeds limit.
func atMost(t *engine.Tx, limit int64, what, sql string, args ...any) error {
	var n int64
	_, err := t.DB.Row(sql, func(st *sqlite.Stmt) { n = st.ColumnInt64(0) }, args...)
	if err == nil && n > limit {
		return engine.Fail("save", engine.KindOverQuota, fmt.Sprintf("the limit is %d %s", limit, what))
	}
	return err
}

func setProperties(t *engine.Tx, id, account int64, properties map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(properties)) {
		_, err := t.DB.Exec(`INSERT OR REPLACE INTO collection_property
			SELECT ?, id, ?, ? FROM account WHERE id = ?`, id, name, properties[name], account)
		if err != nil {
			return err
		}
	}
	const own = " FROM collection_property WHERE collection_id = ? AND account_id = ?"
	if _, err := t.DB.Exec("DELETE"+own+" AND value = ''", id, account); err != nil {
		return err
	}
	if err := touch(t, id); err != nil {
		return err
	}
	return atMost(t, MaxPropertyBytes, "bytes of properties",
		"SELECT sum(octet_length(name) + octet_length(value))"+own, id, account)
}

// touch wakes those who watch a collection or its owner.
func touch(t *engine.Tx, id int64) error {
	_, err := t.DB.Row("SELECT account_id FROM collection WHERE id = ?",
		func(st *sqlite.Stmt) { t.Touch(id, st.ColumnInt64(0)) }, id)
	return err
}

// Update describes a change to a collection's metadata. Nil fields stay unchanged.
type Update struct {
	ID      int64 `cbor:"1,keyasint"`
	Account int64 `cbor:"2,keyasint"` // the account whose properties are set
	// An empty value removes a property.
	Properties map[string]string `cbor:"3,keyasint,omitempty"`
	Link       *string           `cbor:"4,keyasint"`
	Problem    *string           `cbor:"5,keyasint"` // the result of a fetch; also updates Fetched
}

// Update changes a collection's metadata.
func (s *Store) Update(ctx context.Context, u Update) error {
	return s.engine.Decide(ctx, kindUpdate, u)
}

func applyUpdate(t *engine.Tx, b Update) (any, error) {
	orNull := func(text *string) any {
		if text == nil {
			return nil
		}
		return *text
	}
	n, err := t.DB.Exec(`UPDATE collection SET link = ifnull(?2, link),
		problem = ifnull(?3, problem), fetched = iif(?3 IS NULL, fetched, ?4) WHERE id = ?1`,
		b.ID, orNull(b.Link), orNull(b.Problem), t.At/1000)
	if err != nil || n == 0 {
		return nil, cmp.Or(err, errGone())
	}
	if _, moved := b.Properties[PropertyZone]; moved {
		if err := reviewAlarms(t, b.ID, b.Account); err != nil {
			return nil, err
		}
	}
	return nil, setProperties(t, b.ID, b.Account, b.Properties)
}

type removal struct {
	ID int64 `cbor:"1,keyasint"`
}

// Remove deletes a collection and its contents.
func (s *Store) Remove(ctx context.Context, id int64) error {
	return s.engine.Decide(ctx, kindRemove, removal{id})
}

func errRetained() *engine.Error {
	return engine.Fail("delete a calendar or address book", engine.KindDenied,
		"its contents must be retained; ask an administrator")
}

// CheckRemove returns the error with which [Store.Remove] would refuse now, if any.
func (s *Store) CheckRemove(ctx context.Context, id int64) error {
	found, err := readAll(ctx, s, func(*sqlite.Stmt) bool { return true }, held+" WHERE c.id = ?", id)
	if len(found) > 0 {
		return errRetained()
	}
	return err
}

func applyRemove(t *engine.Tx, b removal) (any, error) {
	if err := t.RefuseIf(errRetained(), held+" WHERE c.id = ?", b.ID); err != nil {
		return nil, err
	}
	if err := cmp.Or(touch(t, b.ID), logAllCards(t, b.ID, false)); err != nil {
		return nil, err
	}
	return nil, remove(t, "id", b.ID)
}

// remove deletes the collections whose column has the given value.
func remove(t *engine.Tx, column string, value int64) error {
	ids, err := t.DB.Integers("SELECT id FROM collection WHERE "+column+" = ? ORDER BY id", value)
	for _, id := range ids {
		if err == nil {
			err = t.DeleteRows("collection_id", id, "collection_property", "collection_share",
				"collection_object", "collection_tombstone", "collection_version")
		}
	}
	if err != nil {
		return err
	}
	return t.DeleteRows(column, value, "collection")
}

func removeAccount(t *engine.Tx, a directory.AccountRemoved) error {
	if _, err := t.DB.Exec("DELETE FROM collection_share WHERE grantee = ?", a.ID); err != nil {
		return err
	}
	return remove(t, "account_id", a.ID)
}
