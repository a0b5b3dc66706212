// Package mailview says whose mail a statement in a user's database reads when it names a view
// such as mail.message.
package mailview

import (
	"context"
	"strings"

	"trivet/pgsql"
)

// Schema qualifies the names of the views.
const Schema = "mail"

// Setting is the startup parameter with which a client gives up the views, by the value "off".
// Older releases refuse unknown names that begin with trivet.
const Setting = "mail.views"

// DialectSetting is the startup parameter that chooses the dialect of the database mail.
const DialectSetting = "mail.dialect"

// PostgreSQLDatabase names the database mail in the dialect postgresql, for clients that can pass no
// options. No user's database has a dot in its name.
const PostgreSQLDatabase = "mail.postgresql"

// DialectKey names that dialect in the console's URLs and in saved queries.
const DialectKey = "_dialect"

// DefaultKey marks a saved query in the default dialect of mail that is stored in postgresql, for older nodes.
const DefaultKey = "_default"

// DialectHint ends the hint of an error that a statement for SQLite may get in the default dialect of mail.
const DialectHint = `mail speaks PostgreSQL's dialect; the console has SQLite's beside Run; ` +
	`elsewhere, give --dialect sqlite, "dialect": "sqlite" or options=-cmail.dialect=sqlite`

// MayMatch is the function by which a statement in the database mail passes a column and a pattern of LIKE to the
// search index.
const MayMatch = "pg_may_match"

// AddressCollation compares addresses.
const AddressCollation = "pg_citext"

// IsAddress reports whether the views' columns of a name have addresses or domains. Those compare without case, and
// are in lower case unless [IsEnvelope] holds.
func IsAddress(column string) bool {
	switch column {
	case "account", "address", "domain", "from_address", "organizer", "recipient", "recipients", "reply_to", "sender",
		"sender_account", "who":
		return true
	}
	return false
}

// IsEnvelope reports whether a column has addresses as SMTP has carried them. They keep their case, which another
// server may heed.
func IsEnvelope(view, column string) bool {
	switch view {
	case "delivery", "event", "queue", "refusal":
		return column == "sender" || column == "recipient"
	}
	return false
}

// Viewer identifies who has sent a statement.
type Viewer struct {
	Account  int64 `cbor:"1,keyasint,omitempty"`
	Admin    bool  `cbor:"2,keyasint,omitempty"`
	Operator bool  `cbor:"3,keyasint,omitempty"`
	// Confined limits the viewer to the account's own mailboxes, and to the views in [OfMessages].
	Confined bool `cbor:"4,keyasint,omitempty"`
}

// OfMessages lists the views that show only stored messages: no logs, calendars or contacts.
var OfMessages = []string{"my_email", "email", "me", "mailbox", "message", "recipient", "header", "attachment", "body",
	"search", "thread"}

type withoutKey struct{}

// Without returns a context for running SQL that somebody other than the session's user may have
// written. Such SQL reads no mail.
func Without(ctx context.Context) context.Context { return context.WithValue(ctx, withoutKey{}, true) }

// In returns v, or nil if ctx comes from [Without]. v may be nil.
func (v *Viewer) In(ctx context.Context) *Viewer {
	if v == nil || ctx.Value(withoutKey{}) != nil {
		return nil
	}
	return v
}

// The refusals.
var (
	ErrStored = &pgsql.Error{State: "42501",
		Message: "permission denied: views, triggers, functions and DO blocks cannot read the mail views",
		Hint:    "name the mail view in the statement itself, or use a saved query"}
	ErrNoViewer = &pgsql.Error{State: "42501",
		Message: "permission denied: applications, imports and stored SQL cannot read the mail views",
		Hint:    "log in with an account and send the statement yourself"}
)

// Missing returns the name of the view if err is SQLite's error for an unknown table in [Schema].
func Missing(err error) string {
	if err != nil {
		if name, ok := strings.CutPrefix(strings.ToLower(err.Error()), "no such table: "+Schema+"."); ok {
			return name
		}
	}
	return ""
}

// InDefinition reports whether err is SQLite's refusal of a view or trigger that names [Schema].
func InDefinition(err error) bool {
	return err != nil && strings.HasSuffix(err.Error(), "cannot reference objects in database "+Schema)
}

// LowerColumn returns the name of the extra column that has a column of addresses in lower case, or "".
// SQLite tells a view of comparisons with a column, but not of those with a call of lower. A view has
// the extra column only in a statement that names it; a hidden one would be lost in nested joins.
func LowerColumn(column string) string {
	switch column {
	case "from_address", "address", "sender", "recipient", "email", "organizer":
		return "lower(" + column + ")"
	}
	return ""
}
