package queue

import (
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// Custody describes mail that would be lost if its delivery failed without a report: a message from
// another server that is passed on, or the bounce that returns a message. It is zero for other mail,
// and if the addressee has a copy here. It is for Trivet's own packages, and may change.
type Custody struct {
	Trace         string // of the message, not of its bounce
	For           string // the address that forwards it, or its local sender; may be empty
	Enclosed      bool   // the queued mail is a bounce, which encloses another server's message
	Full          bool   // For is an account without room for the message
	Administrator string // keeps the message if nobody else can
}

// custodyOf returns the custody of a queued message that no user has submitted.
func custodyOf(c *engine.Conn, queued int64) (custody Custody, _ error) {
	var trail TrailRow
	scan := func(st *sqlite.Stmt) { trail = ScanTrail(st) }
	_, err := c.Row("SELECT "+TrailColumns+" FROM queue_message m JOIN trail t ON t.id = m.trail WHERE m.id = ?",
		scan, queued)
	if err != nil {
		return custody, err
	}

	about, failed := strings.CutPrefix(trail.Verdict, noticeText(NoticeFailed)+" ")
	isBounce := failed && (trail.Via == ViaReport || trail.Via == ViaPostmasterReport)
	switch {
	case isBounce && trail.Delivered == "":
		// The command that queued the bounce also added an event to the trace of its message.
		found, err := c.Row("SELECT "+TrailColumns+` FROM trail t JOIN event e ON e.trail = t.id
			WHERE t.name = ? AND e.id BETWEEN ? AND ?`, scan, about, trail.Trail, lastIDBeside(trail.Trail))
		if err != nil || !found {
			return custody, err
		}
	case trail.Remote == "" && trail.onFor == "": // generated here
		return custody, nil
	}

	return trail.custody(c, isBounce)
}

// lastIDBeside returns the last ID of the command that allocated id.
func lastIDBeside(id int64) int64 { return id - id%engine.IDsPerCommand + engine.IDsPerCommand - 1 }

// custody returns the [Custody] of the message that r traces, or of its bounce. It is zero if the
// forwarding account has stored a copy itself.
func (r *TrailRow) custody(c *engine.Conn, isBounce bool) (Custody, error) {
	custody := Custody{Trace: r.ID, For: r.onFor, Enclosed: isBounce}

	hasCopy, err := c.Row(`SELECT 1 FROM trail t JOIN trail_account a ON a.trail = t.id
		WHERE t.name = ? AND a.address = lower(?) AND a.message_id <> 0`, nil, r.ID, r.onFor)
	if err != nil || hasCopy {
		return Custody{}, err
	}

	// A user needs the bounce itself. Via ends with the login.
	if login := r.Via[strings.LastIndexByte(r.Via, ' ')+1:]; r.onFor == "" && strings.Contains(login, "@") {
		custody.For = login
		custody.Enclosed = false
	}

	const noticeSize = 4 << 10
	custody.Full, err = c.Row(`SELECT 1 FROM account WHERE address = lower(?) AND
		(quota_bytes BETWEEN 1 AND used_bytes + ? OR quota_messages BETWEEN 1 AND used_messages + 1)`,
		nil, custody.For, r.Size+noticeSize)
	if err != nil {
		return custody, err
	}

	_, err = c.Row("SELECT address FROM account WHERE admin AND NOT service ORDER BY disabled, id LIMIT 1",
		func(st *sqlite.Stmt) { custody.Administrator = st.ColumnText(0) })
	return custody, err
}
