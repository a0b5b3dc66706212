package queue

import (
	"context"
	"fmt"
	"time"

	"zombiezen.com/go/sqlite"

	gatestate "trivet/internal/feature/gate/state"
	"trivet/storage/engine"
)

// QueueChange is an administrator's action on queued recipients.
type QueueChange uint8

// The actions on queued recipients. None affects a delivery attempt in progress.
const (
	QueueRetry QueueChange = iota + 1 // attempt delivery now; also releases a hold
	QueueHold                         // suspend delivery until QueueRetry
	QueueDrop                         // remove and send a bounce
	QueueErase                        // remove without a bounce
	// QueueMute discards a pending delivery status notification that cannot be delivered.
	QueueMute

	queueHoldInherited // see [Store.HoldInherited]
)

// DroppedReply is the SMTP reply recorded for a recipient that an administrator dropped.
const DroppedReply = "554 5.7.0 The administrator of the sending system took the message out of " +
	"its queue"

// maxQueueChange bounds the recipients that one command changes.
const maxQueueChange = 1000

type changeQueue struct {
	Change     QueueChange `cbor:"1,keyasint"`
	Recipients []int64     `cbor:"2,keyasint"`
}

// ChangeQueue applies change to queued recipients and returns how many were changed. It skips
// recipients that no longer exist or are being delivered.
func (s *Store) ChangeQueue(
	ctx context.Context, change QueueChange, recipients []int64,
) (int, error) {
	total := 0
	for len(recipients) > 0 {
		n := 0
		some := recipients[:min(len(recipients), maxQueueChange)]
		if _, err := s.engine.Propose(ctx, kindChangeQueue, nil, changeQueue{change, some},
			&n); err != nil {
			return total, err
		}
		total += n
		recipients = recipients[len(some):]
	}
	return total, nil
}

// queuedRecipient holds the stored fields of a recipient that a QueueChange needs.
type queuedRecipient struct {
	queue           int64
	address, domain string
	state           QueueState
	notify          Notify
	sender          string
	doubtful        bool
}

func applyChangeQueue(t *engine.Tx, b changeQueue) (any, error) {
	if len(b.Recipients) > maxQueueChange {
		return nil, engine.Fail("change the queue", engine.KindTooLarge,
			fmt.Sprintf("at most %d recipients at a time", maxQueueChange))
	}

	r := &recording{Tx: t, done: map[int64]int{}}
	count := 0
	for _, id := range b.Recipients {
		var q queuedRecipient
		found, err := t.DB.Row(`SELECT r.queue_id, r.address, r.domain, r.state, r.notify, m.sender,
			r.doubtful FROM queue_recipient r
			JOIN queue_message m ON m.id = r.queue_id WHERE r.id = ?
			AND CASE WHEN ? THEN r.notice <> 0 ELSE r.state <> 1 AND r.notice & 13 = 0 END`,
			func(st *sqlite.Stmt) {
				q = queuedRecipient{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2),
					QueueState(st.ColumnInt64(3)), Notify(st.ColumnInt64(4)), st.ColumnText(5),
					st.ColumnBool(6)}
			}, id, b.Change == QueueMute)
		if err != nil {
			return nil, err
		}
		if !found {
			continue
		}

		if q.state == StateHeld && b.Change != QueueMute && b.Change != queueHoldInherited {
			if err := forgetInherited(t, id); err != nil {
				return nil, err
			}
		}

		changed, err := r.change(b.Change, id, q)
		if err != nil {
			return nil, err
		}
		if changed {
			count++
		}
	}
	return count, r.finish()
}

// change applies a QueueChange to one recipient and reports whether it had an effect.
func (r *recording) change(change QueueChange, id int64, q queuedRecipient) (bool, error) {
	done := q.state >= StateSent
	var kind EventKind
	var err error
	switch {
	case change == QueueRetry && !done:
		kind = EventRetried
		_, err = r.DB.Exec("UPDATE queue_recipient SET state = 0, next = ? WHERE id = ?", r.At, id)
	case change == QueueHold && q.state == StateDue:
		kind = EventHeld
		_, err = r.DB.Exec("UPDATE queue_recipient SET state = 2 WHERE id = ?", id)
	case change == queueHoldInherited && q.state == StateDue && r.Level >= gatestate.InheritLevel:
		if _, err := r.DB.Exec("INSERT OR IGNORE INTO queue_inherited VALUES (?)", id); err != nil {
			return false, err
		}
		return r.change(QueueHold, id, q)
	case change == QueueDrop && !done && q.sender != "" && q.notify.Wants(NotifyFailure):
		kind = EventDropped
		_, err = r.DB.Exec(`UPDATE queue_recipient SET state = 4, notice = 1, attempted = ?,
			remote = '', reply = ? WHERE id = ?`,
			r.At, DroppedReply, id)
	case change == QueueMute:
		_, err = r.DB.Exec(
			"UPDATE queue_recipient SET told = told | notice, notice = 0 WHERE id = ?", id)
		if err != nil || !done {
			return true, err
		}
		return true, r.closeRecipient(id, q.queue, q.doubtful)
	case change == QueueDrop || change == QueueErase:
		kind = EventDropped
		_, err = r.DB.Exec("DELETE FROM queue_recipient WHERE id = ?", id)
		if err == nil && !done {
			err = r.closeRecipient(id, q.queue, false)
		}
		r.touched = append(r.touched, q.queue)
	default:
		return false, nil
	}
	if err != nil {
		return false, err
	}

	if kind == EventDropped && !done {
		bounced := Result{Recipient: q.address, Kind: ResultBounced, Reply: DroppedReply}
		if err := emitResult(r.Tx, q.queue, bounced); err != nil {
			return false, err
		}
	}

	r.domains = append(r.domains, q.domain)
	return true,
		addEventOf(r.Tx, q.queue, Event{At: time.UnixMilli(r.At), Kind: kind, Address: q.address})
}
