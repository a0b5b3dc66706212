package feature

import (
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/storage"
	"trivet/storage/engine"
)

// Data describes one kind of thing that accounts have, and what becomes of it. Renaming, export and
// erasure follow from the [engine.Table] of its tables.
type Data struct {
	Kind   string // such as "webhook"; users see it
	Tables string // separated by spaces; each table with rows of accounts belongs to one kind
	List   Lister

	// Views put the items on the account's page and into 'trivet account show'.
	Views []View
	// Lock does this kind's share of a lock-out. It is [Review], [Suspend], [Harmless], or a repeatable
	// function that revokes or stops.
	Lock func(context.Context, *Lockout, Data) error
	// Credential marks what opens the account in place of its password, and ends with it. Lock revokes it.
	Credential bool
	Removal    Removal
	// Departure says what 'trivet account offboard' does to the kind. A lock-out is its first step.
	Departure Fate
	// Shared, if set, lists the items that other people or programs depend on. A departure and a removal name them.
	Shared Lister
	// Fed, if set, lists the items that work on the account's stored mail, which a forward without a copy cuts off.
	Fed Lister
	// Restore is called for each item that a backup has and the account lacks; see [Add] and [Omit].
	Restore Restorer
}

// Removal says what removing an account does to a kind of data. The tables implement it, and a test of
// the node holds them to this answer.
type Removal int

// The answers.
const (
	Undoable Removal = iota + 1 // it returns if the removal is undone
	Final                       // it is deleted at once
	ByTable                     // each table has its own rule; only for [Records]
)

var declared []Data

// Declare registers kinds of data and returns them. Call it in the initializer of a package variable,
// because the restore command reads a backup in a process that has no node.
func Declare(kinds ...Data) []Data {
	declared = append(declared, kinds...)
	return kinds
}

// Declared returns all kinds of data. Those of one feature are in the order of their declaration.
func Declared() []Data { return declared }

// Records describes tables that hold nothing to list: logs, counters, indexes, and the mail and
// calendars that a restore imports. A lock-out leaves them alone.
func Records(tables string) Data {
	return Data{Tables: tables, List: Unlisted, Lock: Harmless, Removal: ByTable, Departure: Stays, Restore: Omit("")}
}

// Item is one thing that an account has. Name and Detail are shown, so they hold no secret.
type Item struct {
	Name, Detail string
	Content      string `json:"-"`          // whatever else tells two versions apart
	Value        any    `json:"-"`          // the input of [Add]; package gob must be able to encode it
	Level        int    `json:",omitempty"` // of a program; a restore fills it in

	Forwards  bool     `json:"-"` // it can pass the account's mail to others
	Targets   []string `json:"-"` // the addresses or hosts to which it does, as far as they are known
	Exempt    bool     `json:"-"` // it does so even while the account is disabled
	Suspended bool     `json:"-"` // it is switched off
	Partial   bool     `json:"-"` // it has exceptions that Detail does not name
	// Scope is the address or domain that the item is part of, or [WholeSystem]. Only its administrators
	// may remove the item. It is empty for what the account's owner decides.
	Scope string `json:"-"`

	// In [Data.Shared] and [Data.Fed], these take the place of the kind's own, unless they are empty.
	Kind string `json:"-"`
	Fate Fate   `json:"-"`
	// Title is a better name that is too personal for the view of an account.
	Title string `json:"-"`
}

// Lister returns an account's items from the live state or a backup.
type Lister func(context.Context, *storage.Store, storage.Account) ([]Item, error)

// Unlisted is the [Lister] of what nobody misses after a restore, such as sessions.
func Unlisted(context.Context, *storage.Store, storage.Account) ([]Item, error) { return nil, nil }

// Query returns the rows of a query of mail.db.
func Query[T any](ctx context.Context, s *storage.Store, query string, scan func(*sqlite.Stmt) T, args ...any) ([]T, error) {
	return engine.List(ctx, s.Core.(*engine.Engine), query, scan, args...)
}

// Select returns a [Lister] for a query of mail.db. The query takes the account's ID, and returns a name
// and optionally a detail.
func Select(query string) Lister {
	return func(ctx context.Context, s *storage.Store, a storage.Account) ([]Item, error) {
		return Query(ctx, s, query, func(st *sqlite.Stmt) Item {
			item := Item{Name: st.ColumnText(0)}
			if st.ColumnCount() > 1 {
				item.Detail = st.ColumnText(1)
			}
			return item
		}, a.ID)
	}
}
