package queue

import (
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// The values of [Trail.Via] for a delivery status notification.
const (
	ViaReport           = "report"
	ViaPostmasterReport = "report to the postmaster"
	ViaKeeperReport     = "report to the keeper"
)

// checkReported changes an [EventReported] to [EventNotice] unless the report has reached the
// sender. Apply records the event when the report is created, but the report may still be queued.
// The same command creates the report's trace, so that trace is the last before the event.
func checkReported(c *engine.Conn, id int64, e Event) (Event, error) {
	if strings.Contains(e.Text, ";") { // its remark says what was done instead
		e.Kind = EventNotice
		return e, nil
	}

	var report TrailRow
	_, err := c.Row("SELECT "+TrailColumns+" FROM trail t WHERE t.id < ? AND t.id >= ? "+
		"ORDER BY t.id DESC LIMIT 1", func(st *sqlite.Stmt) { report = ScanTrail(st) },
		id, id-id%engine.IDsPerCommand)
	if err != nil {
		return e, err
	}

	state := ""
	switch {
	case report.Via == ViaPostmasterReport:
		state = "goes to the postmaster, not to the sender"
	case report.Via == ViaKeeperReport:
		state = "goes to the mailbox that keeps the message, not to the sender"
	case report.Delivered == "" && report.Queued != "":
		state, err = report.undelivered(c)
	}

	if state != "" {
		e.Kind = EventNotice
		e.Text = e.Text + "; the report " + state + "; trace " + report.ID
	}
	return e, err
}

// undelivered describes why the message has reached none of its queued recipients. It returns "" if
// it has reached one.
func (r *TrailRow) undelivered(c *engine.Conn) (string, error) {
	sent, ended := 0, 0
	_, err := c.Row("SELECT total(kind = ?), total(kind IN (?, ?)) FROM event WHERE trail = ?",
		func(st *sqlite.Stmt) { sent, ended = st.ColumnInt(0), st.ColumnInt(1) },
		int64(EventSent), int64(EventFailed), int64(EventDropped), r.Trail)
	switch {
	case sent > 0:
		return "", err
	case ended > strings.Count(r.Queued, "\n"):
		return "could not be delivered", err
	}
	return "waits in the queue", err
}
