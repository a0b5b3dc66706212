package part

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/auth"
	"trivet/internal/feature"
	"trivet/storage"
	"trivet/storage/engine"
)

// ViewRequest is the input of the operation account.show.
type ViewRequest struct {
	Name    string `json:"name"`
	Details bool   `json:"details"` // return a View
}

// View is an account with all that concerns it.
type View struct {
	storage.Account
	NoPassword   bool    `json:"no_password"`
	SecondFactor bool    `json:"second_factor"`
	Entries      []Entry `json:"entries"`
	Logins       []Login `json:"logins"`

	Shared []feature.Dependent `json:"shared"` // what others depend on
	Fed    []feature.Dependent `json:"fed"`    // what a forward without a copy cuts off
}

// In returns the entries of some sections.
func (v View) In(sections ...feature.Section) []Entry {
	return slices.DeleteFunc(slices.Clone(v.Entries), func(e Entry) bool { return !slices.Contains(sections, e.Section) })
}

// Entry is a line of a [View]. [feature.Item] describes its fields.
type Entry struct {
	ID        string          `json:"id,omitempty"` // empty if it cannot be removed
	Section   feature.Section `json:"section"`
	Kind      string          `json:"kind"`
	Name      string          `json:"name"`
	Detail    string          `json:"detail,omitempty"`
	Partial   bool            `json:"partial,omitempty"`
	Forwards  bool            `json:"forwards,omitempty"`
	Suspended bool            `json:"suspended,omitempty"`
	LocalOnly bool            `json:"local_only,omitempty"` // it passes nothing outside, because the account is disabled
	Scope     string          `json:"scope,omitempty"`
	Departs   bool            `json:"departs,omitempty"` // a departure can end it or hand it over

	view feature.View
	item feature.Item
}

func (e Entry) String() string { return strings.TrimSpace(e.Kind + " " + e.Name + " " + e.Detail) }

// Login is the last attempt from one client to one service with one outcome.
type Login struct {
	At      time.Time `json:"at"`
	Service string    `json:"service"`
	Remote  string    `json:"remote"`
	Outcome string    `json:"outcome"`
}

// maxLogins limits the logins of a view for each outcome, so that failures do not crowd out successes.
const maxLogins = 10

// ViewOf returns the view of an account.
func ViewOf(ctx context.Context, s *storage.Store, a storage.Account) (View, error) {
	entries, entriesErr := entriesOf(ctx, s, a, feature.Sections...)
	shared, sharedErr := feature.Shared(ctx, s, a)
	fed, fedErr := feature.Fed(ctx, s, a)
	credentials, credentialsErr := s.Credentials(ctx, a.Address)
	second, secondErr := s.SecondFactor(ctx, a.ID)
	logins, err := feature.Query(ctx, s, `SELECT * FROM (SELECT max(at), service, remote, outcome,
		row_number() OVER (PARTITION BY outcome ORDER BY max(at) DESC) AS n
		FROM journal WHERE account_id = ? AND kind = ? GROUP BY 2, 3, 4) WHERE n <= ? ORDER BY 1 DESC`,
		func(st *sqlite.Stmt) Login {
			return Login{engine.Millis(st.ColumnInt64(0)), st.ColumnText(1), st.ColumnText(2), st.ColumnText(3)}
		}, a.ID, int64(storage.JournalLogin), maxLogins)

	return View{a, auth.IsNoPassword(credentials.Verifier) && credentials.ImportedHash == "", len(second.Factors) > 0, entries, logins, shared, fed},
		cmp.Or(entriesErr, sharedErr, fedErr, credentialsErr, secondErr, err)
}

func entriesOf(ctx context.Context, s *storage.Store, a storage.Account, sections ...feature.Section) (all []Entry, _ error) {
	for _, section := range sections {
		for _, view := range feature.Views(section) {
			items, err := view.List(ctx, s, a)
			if err != nil {
				return nil, err
			}
			for _, item := range items {
				all = append(all, newEntry(a, view, item))
			}
		}
	}
	return all, nil
}

// newEntry derives the ID from the content, so that an outdated ID removes nothing else.
func newEntry(a storage.Account, v feature.View, item feature.Item) Entry {
	e := Entry{Section: v.Section, Kind: v.Kind, Name: item.Name, Detail: item.Detail, Partial: item.Partial,
		Forwards: item.Forwards, Suspended: item.Suspended, Scope: item.Scope, Departs: v.Leave != nil,
		LocalOnly: a.Disabled && item.Forwards && !item.Suspended && !item.Exempt, view: v, item: item}

	if v.Remove != nil {
		row, _ := item.Value.(int64) // tells namesakes apart
		sum := sha256.Sum256(fmt.Append(item.Sum(), v.Kind, row))
		e.ID = fmt.Sprintf("%x", sum[:6])
	}
	return e
}

// Columns chooses what the operation account.list adds to each account.
type Columns struct {
	Logins bool `json:"logins,omitempty"`
}

// Summary is an account in a list.
type Summary struct {
	storage.Account
	LastLogin    time.Time `json:"last_login,omitzero"` // as far as the journal goes back
	SecondFactor bool      `json:"second_factor"`
}

// Summarize adds columns to a list of accounts.
func Summarize(ctx context.Context, s *storage.Store, accounts []storage.Account) (all []Summary, _ error) {
	const logins = `SELECT (SELECT at FROM journal WHERE account_id = ?1 AND kind = ?2 AND outcome = 'success'
		ORDER BY id DESC LIMIT 1), EXISTS (SELECT 1 FROM second_factor WHERE account_id = ?1)`

	for _, a := range accounts {
		rows, err := feature.Query(ctx, s, logins, func(st *sqlite.Stmt) Summary {
			return Summary{Account: a, LastLogin: engine.TimeOrZero(st.ColumnInt64(0)), SecondFactor: st.ColumnBool(1)}
		}, a.ID, int64(storage.JournalLogin))
		if err != nil {
			return nil, err
		}
		all = append(all, rows[0])
	}
	return all, nil
}
