package sql

import (
	"context"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/summary"
	"trivet/storage/database"
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

var viewEmail = viewTable{name: "email", columns: emailViewColumns(), rows: (*viewer).emails,
	text: "Like my_email, for every account whose mail you may read."}

// viewMyEmail is a view and not a column of viewEmail, because SQLite would not pass on "WHERE mine". An
// administrator's query would then read all accounts.
var viewMyEmail = viewTable{name: "my_email", columns: emailViewColumns(),
	text: "Your own messages, with one row for each, however many mailboxes hold it. Use it to count messages, and the view message to count by mailbox.",
	rows: func(v *viewer, ctx context.Context, q viewQuery) (pages, error) {
		if v.id != 0 { // the first equality selects the mailboxes
			mine := database.Constraint{Column: q.column("account"), Op: database.OpEqual, Value: v.address}
			q.Constraints = append([]database.Constraint{mine}, q.Constraints...)
		}
		return v.emails(ctx, q)
	}}

// emailViewColumns returns the columns of email and my_email.
func emailViewColumns() []viewColumn {
	all := afterItemColumns(emailColumns)
	all[slices.IndexFunc(all, func(c viewColumn) bool { return c.name == "mailbox" })].text =
		"one of the mailboxes that hold it; = and IN find any copy, and to group by mailbox, use the view message"
	return all
}

var viewMe = viewTable{name: "me",
	text:    "Your own account, as in: WHERE account IN (SELECT account FROM me). For commands on the server, all accounts.",
	columns: []viewColumn{{"account", kindText, 0, "its address"}},
	rows: func(v *viewer, _ context.Context, _ viewQuery) (pages, error) {
		if v.id != 0 {
			return singlePage([]record{{v.id, viewRow{v.address}}}), nil
		}
		return v.byID("SELECT id, address FROM account WHERE id > ?1 ORDER BY id LIMIT ?2", nil,
			func(st *sqlite.Stmt) viewRow { return viewRow{st.ColumnText(1)} }), nil
	}}

// emails returns a row for each message: for its leading copy, or for the first in the mailboxes that the query names.
func (v *viewer) emails(ctx context.Context, q viewQuery) (pages, error) {
	s, err := v.newItemScan(ctx, q, q.textFilter(), q.neededFields(emailColumns))
	if err != nil {
		return nil, err
	}

	named := q.namedMailboxes()
	s.boxes = slices.DeleteFunc(s.boxes, func(m viewedMailbox) bool { return named.fit(m.name) == noFit })

	var of *accountMail
	flags := q.needs("seen", "answered", "flagged")
	s.enter = func() (err error) {
		if q.needsOnly(summarisedEmailColumns) {
			byAuthor := q.needs("direction") && (s.box.direction() == "" || named != nil)
			s.needs = &summary.Needs{Flags: flags || byAuthor, Author: byAuthor || q.needs("from_name", "from_address")}
		}
		of, err = v.mailOf(ctx, s.box.account, flags)
		return err
	}

	one := make([]row, 1)
	return s.pages(func(it *viewedItem) ([]row, error) {
		if !of.adopt(it, named) {
			return nil, nil
		}
		one[0] = emailRow{it}
		return one, nil
	}), nil
}

// summarisedEmailColumns are the columns that summaries suffice for.
var summarisedEmailColumns = []string{"account", "mailbox_id", "mailbox", "uid", "id", "received", "size",
	"from_name", "from_address", "seen", "flagged", "direction", "junk", "mailboxes"}

// emailRow is a row of the view email. It computes only the values that are asked for.
type emailRow struct{ *viewedItem }

func (r emailRow) value(column int) (SQLValue, error) {
	if column < len(viewItemColumns) {
		return r.head(column), nil
	}
	return emailColumns[column-len(viewItemColumns)].value(r.viewedItem)
}

// emailColumns follow the viewItemColumns.
var emailColumns = []messageColumn{
	{viewColumn{"direction", kindText, 0, "in: it came; out: the account sent it; or draft"}, mailbox.FieldEnvelope,
		(*viewedItem).direction},
	ofMessage("subject"),
	ofMessage("from_name"),
	ofMessage("from_address"),
	ofMessage("recipients"),
	{viewColumn{"answered", kindBoolean, 0, "is marked as answered, or the account has a reply from the other side"},
		mailbox.FieldEnvelope, (*viewedItem).answered},
	anyCopyColumn("seen", "a copy has been read", mailbox.FlagSeen),
	anyCopyColumn("flagged", "a copy is marked as important", mailbox.FlagFlagged),
	{viewColumn{"junk", kindBoolean, 0, "is in Junk"}, 0,
		func(it *viewedItem) (SQLValue, error) { return it.leader().use == mailbox.UseJunk, nil }},
	{viewColumn{"mailboxes", kindText, 0, "all mailboxes that hold it, separated by commas"}, 0, (*viewedItem).mailboxNames},
	ofMessage("sent"),
	ofMessage("size"),
	ofMessage("attachments"),
	ofMessage("message_id"),
	ofMessage("thread"),
	ofMessage("preview"),
	{viewColumn{"list", kindText, 0, "its List-Id, or the sender of a newsletter without one; NULL for other mail"},
		mailbox.FieldStructure | mailbox.FieldEnvelope, (*viewedItem).list},
	{viewColumn{"automatic", kindBoolean, 0, "comes from a list or a program, as its header says; a team's own group is no list"}, mailbox.FieldStructure,
		func(it *viewedItem) (SQLValue, error) { return it.isAutomatic() }},
}

// ofMessage returns a column of the view message.
func ofMessage(name string) messageColumn {
	return messageColumns[slices.IndexFunc(messageColumns, func(c messageColumn) bool { return c.name == name })]
}

func anyCopyColumn(name, text string, flag mailbox.Flags) messageColumn {
	return messageColumn{viewColumn{name, kindBoolean, 0, text}, 0,
		func(it *viewedItem) (SQLValue, error) { return it.anyCopyHas(flag), nil }}
}

func (it *viewedItem) anyCopyHas(flag mailbox.Flags) bool {
	return it.Flags&flag != 0 || slices.ContainsFunc(it.copies, func(c messageCopy) bool { return c.flags&flag != 0 })
}

func (it *viewedItem) mailboxNames() (SQLValue, error) {
	names := []string{it.leader().name}
	for _, c := range it.copies {
		names = append(names, it.of.boxes[c.box].name)
	}
	return strings.Join(slices.Compact(names), ", "), nil
}

// The values of the column direction.
const (
	directionIn    = "in"
	directionOut   = "out"
	directionDraft = "draft"
)

// direction returns the direction of all messages in a mailbox, or "" if each one's flags and author decide.
func (m *viewedMailbox) direction() SQLValue {
	switch {
	case m.use == mailbox.UseSent:
		return directionOut
	case m.use == mailbox.UseDrafts:
		return directionDraft
	case m.name == "INBOX", m.use == mailbox.UseJunk: // even if it claims to be from the account
		return directionIn
	}
	return ""
}

func (it *viewedItem) direction() (SQLValue, error) {
	if direction := it.leader().direction(); direction != "" {
		return direction, nil
	}
	if it.Flags&mailbox.FlagDraft != 0 { // it was discarded or filed
		return directionDraft, nil
	}

	author, err := it.author()
	if err == nil && it.of.isOwn(author.Address) {
		return directionOut, nil
	}
	return directionIn, err
}

func (it *viewedItem) list() (SQLValue, error) {
	header, err := it.header()
	if id, _ := message.FindHeader(header, "List-Id"); id != "" {
		return orNull(message.DecodeHeader(message.DecodeRaw(it.root.BodyCharset(), id))), err
	}
	if link, _ := message.FindHeader(header, "List-Unsubscribe"); link == "" {
		return nil, err
	}

	author, err := it.author()
	if err != nil {
		return nil, err
	}
	return lowerOrNull(author.Address), nil
}
