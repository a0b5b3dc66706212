package sqlfunc

import (
	"trivet/pgsql"
	"trivet/pgsql/builtin"
)

// NotificationTable holds the recent notifications of a database, in the columns channel, payload,
// process and began. The last two identify the sender's transaction. Rowids follow the order of the
// commits.
const NotificationTable = "trivet_notification"

// NotificationSchema creates the [NotificationTable]. Its empty index keeps VACUUM from renumbering
// the rows.
var NotificationSchema = []string{
	"CREATE TABLE IF NOT EXISTS " + NotificationTable +
		" (channel TEXT, payload TEXT, process INTEGER, began INTEGER)",
	"CREATE INDEX IF NOT EXISTS " + NotificationTable + "_order ON " + NotificationTable +
		" (process) WHERE 0",
}

// PostgreSQL's limits of a notification, in bytes.
const (
	MaxChannel = 63
	maxPayload = 7999
)

func notify(c Connection, a builtin.Args) any {
	channel, payload := a.Text(0), a.Text(1)
	switch {
	case channel == "":
		pgsql.Abort(pgsql.Errorf("22023", "channel name cannot be empty"))
	case len(channel) > MaxChannel:
		pgsql.Abort(pgsql.Errorf("22023", "channel name too long"))
	case len(payload) > maxPayload:
		pgsql.Abort(pgsql.Errorf("22023", "payload string too long"))
	}
	pgsql.Must(c.Query("INSERT INTO "+NotificationTable+" VALUES (?, ?, ?, ?)",
		[]any{channel, payload, c.Context().Process, c.Context().Began}, nil))
	c.Report().Notified = true
	return ""
}
