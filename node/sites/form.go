package sites

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"trivet/hosting"
	"trivet/hosting/form"
	"trivet/hosting/rules"
	"trivet/hosting/sitelog"
	"trivet/internal/feature/sqlmail"
	"trivet/internal/node/entrance"
	"trivet/node/antispam"
	"trivet/node/outbound"
	"trivet/node/replica"
	"trivet/storage"
)

// columnsFile is the file that holds a deployment's [form.Columns].
const columnsFile = BuildFolder + "forms.json"

// forms handles the form submissions of sites.
type forms struct {
	*replica.Replica
	spam     *antispam.Service
	outbound *outbound.Sender
	outbox   *sqlmail.Service // may be nil
}

// formTable is a form's table, with the ID of its database if its mail goes through mail_outbox.
type formTable struct {
	form.Table
	database int64
}

// discover checks the forms of an upload, and adds the columnsFile to its draft.
func (s *forms) discover(
	ctx context.Context, d *hosting.Deployment, source fs.FS, draft *storage.SiteDraft,
) error {
	if len(d.Config.Forms) == 0 {
		return nil
	}
	columns := form.Columns{}
	for _, path := range slices.Sorted(maps.Keys(d.Stored)) {
		if page := d.Public["/"+strings.TrimPrefix(path, "public/")]; page != nil && page.IsPage() {
			file, err := source.Open(path)
			if err != nil {
				return err
			}
			columns.Discover(d.Config, page.Path, file)
			file.Close()
		}
	}
	for _, f := range d.Config.Forms {
		if _, err := s.recipients(ctx, f, d.Trusted); err != nil {
			return err
		}
		columns.Add(f, slices.Concat(f.Fields, f.Required)...)
	}
	text, err := json.Marshal(columns)
	if err != nil {
		return err
	}
	return draft.Add(ctx, columnsFile, bytes.NewReader(text))
}

// makeTables creates the tables for a deployment's forms before an environment switches to it.
func (s *forms) makeTables(ctx context.Context, to Switch) error {
	for _, f := range to.Deployment.Config.Forms {
		table, err := s.open(ctx, to, f)
		if err != nil {
			return err
		}
		table.Session.Close()
	}
	return nil
}

// open returns a form's table after adding any missing columns. The caller must close the session.
func (s *forms) open(ctx context.Context, at Switch, f *rules.Form) (t formTable, err error) {
	var columns form.Columns
	file := at.Deployment.Stored[columnsFile]
	text, err := s.Store.Sites.Read(ctx, file, 0, file.Size)
	if err == nil {
		err = json.Unmarshal(text, &columns)
	}
	if err != nil {
		return t, err
	}
	database, err := s.Store.Sites.Database(ctx, at.Site, at.Environment.Name)
	if err != nil {
		return t, err
	}
	t.Table = form.Table{Name: f.Table, Columns: columns[f.Path]}
	t.Session, err = s.Store.OpenSQL(ctx, storage.SQLUser{Operator: true}, database, "")
	if err != nil {
		return t, err
	}
	// A table from an earlier release may have unsent rows, whose visitors will retry.
	marked, err := t.Session.Inspect(ctx, storage.SQLStatement{
		SQL:  "SELECT 1 FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND name GLOB '_unsent_*'",
		Args: []storage.SQLValue{f.Table}})
	if err == nil && len(marked) == 0 && f.Mail != "" && s.outbox != nil {
		t.database, err = s.outbox.OfferForms(ctx, database, t.Session)
	}
	t.Outbox = t.database != 0 || f.Mail == ""
	if err == nil {
		err = t.Ensure(ctx)
	}
	if err != nil {
		t.Session.Close()
		return t, fmt.Errorf("create the table %s: %w", f.Table, err)
	}
	return t, nil
}

// submit spam-checks, stores and mails a submission, in one transaction. Without an outbox, mailing
// may fail by itself. The visitor is then asked to retry, which repeats only the missing steps.
func (s *forms) submit(
	ctx context.Context, v *hosting.Visit, f *rules.Form, sent *form.Submission,
) error {
	origin := sqlmail.Form{Host: v.Environment.MainHost(), Path: f.Path, Mail: f.Mail,
		Client: v.Client.String(), Trusted: v.Deployment.Trusted}
	m, err := s.judge(ctx, origin, rand.Text(), sent.Message(f, origin.Host, domainOf(origin), s.Now()))
	if err != nil {
		return err
	}
	at := Switch{Site: v.Site, Environment: v.Environment, Deployment: v.Deployment}
	table, err := s.open(ctx, at, f)
	if err != nil {
		return err
	}
	defer table.Session.Close()
	ctx = context.WithoutCancel(ctx) // a disconnect must not leave a row without its mail
	if f.Mail == "" {
		return forVisitor(table.Insert(ctx, sent, s.Now(), m.junk))
	}
	if table.Outbox {
		row, err := s.outboxRow(ctx, table.database, origin, f, sent)
		if err != nil {
			return err
		}
		return forVisitor(table.InsertWith(ctx, sent, s.Now(), m.junk, row))
	}
	mark, err := table.InsertUnsent(ctx, sent, s.Now(), m.junk)
	if err != nil {
		return forVisitor(err)
	}
	if err := entrance.New(s.Replica).SendOwn(ctx, m.once(f.Mail+" "+mark)); err != nil {
		return err
	}
	if err := table.Sent(ctx, mark); err != nil {
		v.Log(sitelog.Warn, fmt.Sprintf("form %s: mailed, but _unsent stays set: %v", f.Path, err))
	}
	return nil
}

// forVisitor converts an invalid value or a constraint violation, which the visitor can correct, to
// [hosting.ErrConstraint].
func forVisitor(err error) error {
	if e, is := errors.AsType[*storage.SQLError](err); is &&
		(strings.HasPrefix(string(e.State), "22") || strings.HasPrefix(string(e.State), "23")) {
		return hosting.ErrConstraint
	}
	return err
}
