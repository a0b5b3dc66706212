package queue

import (
	"cmp"
	"context"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/keeper"
	"trivet/storage/engine"
)

// Custody describes mail that would be lost if its delivery failed without a report: a message from
// another server that is passed on, or the bounce that returns a message. It is zero for other mail.
type Custody struct {
	Trace    string // of the message, not of its bounce
	For      string // the address that forwards it, or its local sender; may be empty
	Target   string // the first address to which the message was passed on
	Bounce   bool   // the queued mail is the bounce
	Enclosed bool   // that bounce encloses another server's message
	Returns  string // if a later server has returned the message, its first trace, or [keeper.Unknown]

	// Notice is set, and no other field, for a keeper's notice of a failure.
	Notice keeper.Forwarding
}

// selectForwarding reads the [keeper.Forwarding] of the notice with the trace ?1. Its addressee is recorded as
// written only if that address leads to others.
const selectForwarding = `SELECT iif(t.sent_to = '', a.address, t.sent_to),
	EXISTS (SELECT 1 FROM trail n JOIN event e ON e.trail = n.id WHERE n.name = ?1 AND e.kind = ?2 AND e.remote <> ''),
	(SELECT count(*) FROM queue_message m CROSS JOIN queue_recipient r ON r.queue_id = m.id
		WHERE m.trail IN (SELECT id FROM trail WHERE name = ?1) AND (r.state < ?3 OR r.notice <> 0) AND r.notify & ?4 = 0)
	FROM trail t JOIN trail_account x ON x.trail = t.id JOIN account a ON a.id = x.account_id
	WHERE t.name = ?1 ORDER BY t.id LIMIT 1`

// custodyOf returns the custody of a queued message that no user has written.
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
	case trail.Via == keeper.ViaFailureNotice:
		_, err := c.Row(selectForwarding, func(st *sqlite.Stmt) {
			custody.Notice = keeper.Forwarding{For: st.ColumnText(0), Taken: st.ColumnBool(1), Open: st.ColumnInt(2)}
		}, trail.ID, int64(EventSent), int64(StateSent), int64(flagMailbox))
		return custody, err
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

	return trail.custody(isBounce), nil
}

// lastIDBeside returns the last ID of the command that allocated id.
func lastIDBeside(id int64) int64 { return id - id%engine.IDsPerCommand + engine.IDsPerCommand - 1 }

// custody returns the [Custody] of the message that r traces, or of its bounce.
func (r *TrailRow) custody(isBounce bool) Custody {
	custody := Custody{Trace: r.ID, For: r.onFor, Bounce: isBounce, Enclosed: isBounce}
	custody.Target, _, _ = strings.Cut(r.Queued, "\n")

	if rest, returned := strings.CutPrefix(r.Verdict, keeper.Returns); returned {
		custody.Returns, _, _ = strings.Cut(rest, ";")
	}

	// A user needs the bounce itself, also that of a colleague's forward. Via ends with the login.
	login := r.Via[strings.LastIndexByte(r.Via, ' ')+1:]
	if strings.Contains(login, "@") && (r.onFor == "" || isBounce && strings.EqualFold(r.Sender, login)) {
		custody = Custody{Trace: r.ID, For: login, Bounce: isBounce}
	}
	return custody
}

// StoredCopy returns the content that an account has got of the message with a trace, or 0.
func (s *Store) StoredCopy(ctx context.Context, trace string, account int64) (int64, error) {
	ids, err := engine.List(ctx, s.engine, `SELECT a.message_id FROM trail t JOIN trail_account a ON a.trail = t.id
		WHERE t.name = ? AND a.account_id = ? ORDER BY t.id`, engine.FirstInteger, trace, account)
	return cmp.Or(ids...), err
}
