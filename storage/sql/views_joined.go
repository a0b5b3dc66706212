package sql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/storage/database"
)

// This file provides the views to statements in users' databases, as mail.message and so on. Those
// run on shared connections, so a viewer lives for one statement.

// viewer returns the identity with which the user's statements read mail, or nil.
func (u SQLUser) viewer() *mailview.Viewer {
	if !u.Mail {
		return nil
	}
	if u.Confined {
		return &mailview.Viewer{Account: u.AccountID, Confined: true}
	}
	return &mailview.Viewer{Account: u.AccountID, Admin: u.Admin, Operator: u.Operator}
}

// joinedViews implements [database.MailViews].
func joinedViews(s *Store, sql string, who func() (*mailview.Viewer, error)) (tables []database.Table) {
	j := &joinedViewer{viewer: newViewer(s, SQLUser{}), who: who, cancel: func() {}}
	for _, view := range append(viewsOfMail(), &viewHelp, threadTable()) {
		t := view.table(j.viewer)
		t.Hashes = true
		for i, c := range view.columns {
			if name := mailview.LowerColumn(c.name); name != "" && strings.Contains(sql, `."`+name+`"`) {
				t.Columns = append(t.Columns, database.TableColumn{Name: name, Type: c.kind, LowerOf: &i})
			}
		}

		rows := t.Rows
		t.Rows = func(ctx context.Context, q database.TableQuery) (database.TableRows, error) {
			if err := j.admit(ctx); err != nil {
				return nil, SQLErrorOf(err)
			}
			return rows(j.ctx, q)
		}

		t.Done = func() {
			j.cancel()
			j.endStatement()
		}
		tables = append(tables, t)
	}
	return tables
}

// joinedViewer is the viewer of one statement.
type joinedViewer struct {
	*viewer
	who    func() (*mailview.Viewer, error)
	ctx    context.Context // nil until the account has been checked
	cancel context.CancelFunc
}

// admit authorises a scan. The first successful call also gives the viewer its identity, and sets j.ctx
// for the scans.
func (j *joinedViewer) admit(ctx context.Context) error {
	who, err := j.who()
	switch {
	case err != nil, j.ctx != nil:
		return err
	case who == nil:
		return database.Translated(mailview.ErrNoViewer)
	}

	j.id = who.Account
	j.seesAll = who.Admin || who.Operator
	j.confined = who.Confined
	if !who.Operator {
		if err := j.recheck(ctx); err != nil {
			return err
		}
	}

	j.ctx = ctx
	if deadline, ok := ctx.Deadline(); ok { // a statement's context has no timer
		j.ctx, j.cancel = context.WithDeadline(ctx, deadline)
	}
	return nil
}

// threadKeys are the columns that identify a row of the view thread.
var threadKeys = []string{"account", "thread"}

// threadTable returns the view thread as a table, because a user's database cannot hold its SQL.
func threadTable() *viewTable {
	t := &viewTable{name: threadView.Name, rows: (*viewer).threads}
	for _, c := range threadView.Columns {
		t.columns = append(t.columns, viewColumn{name: c.Name, kind: strings.ToUpper(c.Type)})
	}
	return t
}

// threads queries the view thread in the database mail.
func (v *viewer) threads(ctx context.Context, q viewQuery) (pages, error) {
	session, err := v.store.openViews(ctx, SQLUser{AccountID: v.id, Admin: v.seesAll, Operator: v.id == 0, Confined: v.confined,
		MailDialect: dialect.SQLite}, database.Freshness{})
	if err != nil {
		return nil, err
	}
	defer session.Close()

	in := SQLStatement{SQL: "SELECT * FROM thread WHERE true"}
	for _, name := range threadKeys {
		if value, ok := q.text(name); ok {
			in.SQL = in.SQL + " AND " + name + " = ?"
			in.Args = append(in.Args, value)
		}
	}

	rows := threadRows{v: v}
	_, _, err = session.Run(ctx, in, &rows)
	v.work.overhead += sessionCost + session.(viewSession).viewer.work.total()
	return singlePage(rows.all), err
}

// threadRows is a sink that keeps threads within the memory of a statement.
type threadRows struct {
	v   *viewer
	all []record
}

func (*threadRows) Columns([]SQLColumn) error { return nil }

func (r *threadRows) Row(values []SQLValue) error {
	if !r.v.reserve((&copiedRow{values: values}).size()) {
		return &SQLError{State: database.StateMemory, Message: "mail.thread has too many rows for one statement",
			Hint: "select one account, or group mail.message by thread"}
	}

	id := xxhash.Sum64(fmt.Appendln(nil, values[:len(threadKeys)]...))
	r.all = append(r.all, record{int64(id), viewRow(slices.Clone(values))})
	return nil
}
