package directory

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/paging"
	"trivet/storage/engine"
)

// Lists searches, pages and counts the long lists of a directory.
type Lists struct{ engine *engine.Engine }

// NewLists returns the Lists of a directory.
func NewLists(s *Store) Lists { return Lists{s.engine} }

// Selection filters and pages a list. The zero value selects all rows.
type Selection struct {
	paging.Request
	Domains []string // canonical domain names; empty: all domains
}

// list holds the SQL fragments of a list query.
type list struct {
	name          string
	columns, from string
	text          string // expression to search
	domain        string // the id of a row's domain
	order         string // clauses after WHERE
}

func (l Lists) each(ctx context.Context, q list, s Selection, scan func(*sqlite.Stmt)) error {
	where, args, err := s.Where(q.text)
	if err != nil {
		return engine.Fail("list "+q.name, engine.KindInvalid, err.Error())
	}
	if len(s.Domains) > 0 {
		names, _ := json.Marshal(s.Domains) // marshalling strings cannot fail
		where += " AND " + q.domain +
			" IN (SELECT id FROM domain WHERE name IN (SELECT value FROM json_each(?)))"
		args = append(args, string(names))
	}
	query := "SELECT " + q.columns + " FROM " + q.from + " WHERE " + where + " " + q.order +
		" LIMIT ? OFFSET ?"
	return engine.ReadError("list "+q.name, l.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(query, func(st *sqlite.Stmt) bool {
			scan(st)
			return true
		}, append(args, s.Bounds()...)...)
	}))
}

var domainList = list{
	name: "domains",
	columns: `d.id, d.name, d.created, ifnull(p.alias_of, ''),
		ifnull(p.delimiter, '` + DefaultDelimiter + `'), ifnull(p.catch_all, ''),
		d.id IN (SELECT domain_id FROM unlisted_domain)`,
	from:   "domain d LEFT JOIN domain_policy p ON p.domain_id = d.id",
	text:   "concat_ws(' ', d.name, p.alias_of, p.catch_all)",
	domain: "d.id",
	order:  "ORDER BY d.name",
}

// Domains returns the selected domains, ordered by name.
func (l Lists) Domains(ctx context.Context, s Selection) (page []Domain, err error) {
	err = l.each(ctx, domainList, s, func(st *sqlite.Stmt) {
		page = append(page, Domain{ID: st.ColumnInt64(0), Name: st.ColumnText(1),
			Created: engine.Millis(st.ColumnInt64(2)), AliasOf: st.ColumnText(3),
			Delimiter: st.ColumnText(4), CatchAll: st.ColumnText(5),
			NoDirectory: st.ColumnBool(6) || !l.hasDirectories()})
	})
	return page, err
}

var accountList = list{
	name:    "accounts",
	columns: accountColumns,
	from:    "account",
	text:    "address || ' ' || name",
	domain:  "domain_id",
	order:   "ORDER BY address",
}

// Accounts returns the selected accounts, ordered by address.
func (l Lists) Accounts(ctx context.Context, s Selection) (page []Account, err error) {
	err = l.each(ctx, accountList, s, func(st *sqlite.Stmt) {
		page = append(page, scanAccount(st))
	})
	return page, err
}

// aliasTargets is an SQL expression for an alias's targets, one per line.
const aliasTargets = `(SELECT group_concat(target, char(10)) FROM alias_target
	WHERE alias_id = alias.id)`

var aliasList = list{
	name:    "aliases",
	columns: "address, created, " + aliasTargets,
	from: `(SELECT * FROM alias WHERE id NOT IN (SELECT alias_id FROM mask)
		AND EXISTS (SELECT 1 FROM alias_target WHERE alias_id = alias.id)) alias`,
	text:   "address || ' ' || " + aliasTargets,
	domain: "domain_id",
	order:  "ORDER BY address",
}

// Aliases returns the selected aliases, ordered by address. Masked addresses are left to [Masks].
func (l Lists) Aliases(ctx context.Context, s Selection) (page []Alias, err error) {
	err = l.each(ctx, aliasList, s, func(st *sqlite.Stmt) {
		page = append(page, Alias{Address: st.ColumnText(0),
			Created: engine.Millis(st.ColumnInt64(1)),
			Targets: slices.Sorted(strings.SplitSeq(st.ColumnText(2), "\n"))})
	})
	return page, err
}

// Totals holds counts over all pages of a selection.
type Totals struct {
	Domains  int   `json:"domains"`
	Accounts int   `json:"accounts"`
	Bytes    int64 `json:"bytes"` // total size of the accounts' mail
	// ByDomain counts the accounts in each domain that the selection names.
	ByDomain map[string]int `json:"by_domain"`
}

// Totals counts domains and accounts.
func (l Lists) Totals(ctx context.Context, s Selection) (Totals, error) {
	s.Offset, s.Limit = 0, 0
	domains, accounts := domainList, accountList
	domains.columns, domains.order = "count(*)", ""
	accounts.columns, accounts.order = "count(*), sum(used_bytes)", ""
	if len(s.Domains) > 0 {
		accounts.columns += ", (SELECT name FROM domain WHERE id = domain_id)"
		accounts.order = "GROUP BY domain_id"
	}
	t := Totals{ByDomain: map[string]int{}}
	err := cmp.Or(
		l.each(ctx, domains, s, func(st *sqlite.Stmt) { t.Domains = st.ColumnInt(0) }),
		l.each(ctx, accounts, s, func(st *sqlite.Stmt) {
			t.Accounts += st.ColumnInt(0)
			t.Bytes += st.ColumnInt64(1)
			if len(s.Domains) > 0 {
				t.ByDomain[st.ColumnText(2)] = st.ColumnInt(0)
			}
		}))
	return t, err
}
