package sql

import (
	"context"
	"strings"

	"trivet/internal/pgsql/mailquery"
)

var viewHelp = viewTable{name: "help", text: "What the views and their columns mean.",
	columns: []viewColumn{
		{"view", kindText, 0, ""},
		{"name", kindText, 0, "column name; NULL for the view itself"},
		{"type", kindText, 0, ""},
		{"meaning", kindText, 0, ""},
	},
	rows: func(*viewer, context.Context, viewQuery) (pages, error) {
		var rows []viewRow
		for _, d := range MailViews() {
			rows = append(rows, viewRow{d.Name, nil, nil, d.Text})
			for _, c := range d.Columns {
				rows = append(rows, viewRow{d.Name, c.Name, c.Type, orNull(c.Text)})
			}
		}
		return singlePage(appendRecords(nil, rows, 0, 0)), nil
	}}

// MailView describes a view of the database "mail".
type MailView struct {
	Name    string           `json:"name"`
	Text    string           `json:"text"`
	Columns []MailViewColumn `json:"columns"`
}

// MailViewColumn is a column of a view.
type MailViewColumn struct {
	Name string `json:"name"`
	Type string `json:"type"`
	Text string `json:"text"`
}

// MailViews lists the views of the database mail.
func MailViews() []MailView {
	var all []MailView
	for _, t := range viewsOfMail() {
		d := MailView{Name: t.name, Text: t.text}
		for _, c := range t.columns {
			if c.key != argument {
				d.Columns = append(d.Columns,
					MailViewColumn{c.name, strings.ToLower(c.kind), c.text})
			}
		}
		all = append(all, d)
	}
	return append(all, threadView)
}

// mailColumns implements [mailquery.Views.Columns].
func mailColumns(view string) (columns []mailquery.Column) {
	for _, t := range append(viewsOfMail(), &viewHelp, threadTable()) {
		if t.name != view {
			continue
		}
		for _, c := range t.columns {
			if c.key != argument {
				columns = append(columns, mailquery.Column{Name: c.name, IsTime: c.kind == kindTime})
			}
		}
	}
	return columns
}

// viewsOfMail returns the views implemented in Go.
func viewsOfMail() []*viewTable {
	return []*viewTable{&viewMyEmail, &viewEmail, &viewMe, &viewAccount, &viewMailbox, &viewMessage, &viewRecipient, &viewHeader,
		&viewAttachment, &viewBody, &viewSearch, &viewSpamReason,
		&viewDelivery, &viewEvent, &viewQueue, &viewLogin, &viewRefusal, &viewAudit, &viewSuppression,
		&viewCorrection,
		&viewCalendar, &viewCalendarEvent, &viewOccurrence, &viewAttendee, &viewTask, &viewContact}
}

// threadView describes the view "thread", which mailViewStatements defines in SQL.
var threadView = MailView{Name: "thread", Text: "Conversations.", Columns: []MailViewColumn{
	{"account", "text", ""},
	{"thread", "text", "message id of the first message"},
	{"subject", "text", "subject of the oldest remaining message"},
	{"messages", "integer", ""},
	{"unseen", "integer", "number of unread messages"},
	{"people", "integer", "number of distinct senders"},
	{"first", "timestamp", "arrival of the first message"},
	{"last", "timestamp", "arrival of the last message"},
	{"bytes", "integer", "bytes of the messages"},
}}

// mailViewStatements make the views that are SQL on the others. A copy of a message in another
// mailbox counts once. There is only one level of grouping, because SQLite passes conditions on the
// account and the thread down through no more, and only for keys in binary order.
var mailViewStatements = []string{
	// With a single min() or max(), SQLite takes subject from that row, and it keeps its type.
	`CREATE VIEW thread AS SELECT account, thread, subject, messages, unseen, people, first,
		(SELECT max(value ->> 2) FROM json_each(members)) AS last,
		CAST((SELECT sum(value ->> 1) FROM json_each(members)) AS INTEGER) AS bytes
	FROM (SELECT account, thread, subject,
		count(DISTINCT id) AS messages,
		count(DISTINCT id) - count(DISTINCT iif(seen, id, NULL)) AS unseen,
		count(DISTINCT from_address) AS people,
		substr(min(received || format('%020d', id)), 1, 19) AS first,
		json_group_array(DISTINCT json_array(id, size, received)) AS members
		FROM message WHERE thread IS NOT NULL GROUP BY account COLLATE BINARY, thread)`}
