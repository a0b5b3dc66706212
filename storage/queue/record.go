package queue

import (
	"context"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/bounce"
	"trivet/storage/engine"
)

// untriedLevel is the feature level from which a released recipient stores why it was not tried.
const untriedLevel = 19

// RecordQueue records up to [MaxResults] delivery results. It returns the recipients whose results
// were refused because their lease was lost or superseded. Repeating a call with the same request ID
// has no effect. It shortens the texts of results in place.
func (s *Store) RecordQueue(
	ctx context.Context, request []byte, node string, results []QueueResult,
) (refused []int64, err error) {
	for i := range results {
		results[i].Reply, results[i].Remote = clip(results[i].Reply), clip(results[i].Remote)
	}

	_, err = s.engine.Propose(ctx, kindRecord, request, record{node, results}, &refused)
	return refused, err
}

// Layout implements [engine.Layered]. Layout 2 adds the refused command and the verdict.
func (b record) Layout() uint8 {
	if slices.ContainsFunc(b.Results, func(r QueueResult) bool { return r.Command != "" || r.Verdict != bounce.Unrelated }) {
		return 2
	}
	return 1
}

// applyRecord records delivery results, and answers with the recipients whose lease was no longer
// held.
func applyRecord(t *engine.Tx, b record) (any, error) {
	if len(b.Results) > MaxResults {
		return nil, engine.Fail("record results", engine.KindTooLarge, "")
	}

	r := &recording{Tx: t, node: b.Node, done: map[int64]int{}}
	refused := []int64{}
	for _, result := range b.Results {
		ok, err := r.result(result)
		if err != nil {
			return nil, err
		}
		if !ok {
			refused = append(refused, result.Recipient)
		}
	}
	return refused, r.finish()
}

// recording collects the bookkeeping of one command that changes queued recipients.
type recording struct {
	*engine.Tx
	node    string
	tokens  []uint64
	domains []string
	touched []int64       // queue IDs of messages that may be finished
	done    map[int64]int // finished recipients by queue ID
}

// result records one delivery result. It returns false if the lease is no longer held.
func (r *recording) result(q QueueResult) (bool, error) {
	var queue, trail int64
	var address, domain string
	doubtful := false
	found, err := r.DB.Row(`SELECT r.queue_id, r.address, r.domain, r.doubtful, m.trail
		FROM queue_recipient r JOIN queue_message m ON m.id = r.queue_id
		WHERE r.id = ? AND r.lease = ? AND r.state = 1`, func(st *sqlite.Stmt) {
		queue = st.ColumnInt64(0)
		address = st.ColumnText(1)
		domain = st.ColumnText(2)
		doubtful = st.ColumnBool(3)
		trail = st.ColumnInt64(4)
	}, q.Recipient, q.Token)
	if err != nil || !found || q.Token == 0 {
		return false, err
	}

	if !slices.Contains(r.tokens, q.Token) {
		r.tokens = append(r.tokens, q.Token)
	}

	state := StateDue
	kind := EventDeferred
	switch q.Outcome {
	case OutcomeReleased:
		r.domains = append(r.domains, domain)
		_, err := r.DB.Exec(
			"UPDATE queue_recipient SET state = 0, lease = 0, next = max(next, ?) WHERE id = ?",
			q.Next, q.Recipient)
		if err == nil && q.Reply != "" && r.Level >= untriedLevel {
			_, err = r.DB.Exec("UPDATE queue_recipient SET reply = ? WHERE id = ?", q.Reply, q.Recipient)
		}
		return true, err
	case OutcomeDeferred:
		r.domains = append(r.domains, domain)
	case OutcomeSent:
		state = StateSent
		kind = EventSent
	default:
		state = StateFailed
		kind = EventFailed
	}

	doubtful = doubtful || q.Doubtful
	_, err = r.DB.Exec(`UPDATE queue_recipient SET state = ?, lease = 0, attempts = attempts + 1,
		next = ?, notice = notice | ?, attempted = ?,
		node = ?, remote = ?, reply = ?, doubtful = ? WHERE id = ?`, int64(state), q.Next,
		int64(q.Notice), q.At, r.node, q.Remote, q.Reply, doubtful, q.Recipient)
	if err != nil {
		return false, err
	}

	err = addEvent(r.Tx, trail, Event{At: time.UnixMilli(q.At), Node: r.node, Kind: kind,
		Address: address, Remote: q.Remote, Text: q.Reply})
	if err != nil {
		return true, err
	}

	err = emitResult(r.Tx, queue,
		Result{Recipient: address, Kind: resultKinds[kind], Remote: q.Remote, Reply: q.Reply,
			Command: q.Command, Verdict: q.Verdict})
	if err != nil {
		return true, err
	}

	if state != StateDue && q.Notice == 0 {
		return true, r.closeRecipient(q.Recipient, queue, doubtful)
	}
	return true, nil
}

// closeRecipient deletes a finished recipient. A possible duplicate is kept so that it can be listed.
func (r *recording) closeRecipient(recipient, queue int64, doubtful bool) error {
	r.touched = append(r.touched, queue)
	r.done[queue]++
	if doubtful {
		return nil
	}

	_, err := r.DB.Exec("DELETE FROM queue_recipient WHERE id = ?", recipient)
	return err
}

// finish deletes empty leases and messages and updates the due times of destinations.
func (r *recording) finish() error {
	for _, token := range r.tokens {
		_, err := r.DB.Exec(`DELETE FROM queue_lease WHERE token = ?1 AND NOT EXISTS (SELECT 1
			FROM queue_recipient WHERE lease = ?1 AND lease <> 0)`, token)
		if err != nil {
			return err
		}
	}

	if err := updateDueTimes(r.Tx, r.domains); err != nil {
		return err
	}

	slices.Sort(r.touched)
	r.touched = slices.Compact(r.touched)
	for _, queue := range r.touched {
		if r.done[queue] == 0 {
			continue
		}
		if err := countDone(r.Tx, queue, r.done[queue]); err != nil {
			return err
		}
	}
	return dropEmptyMessages(r.Tx, r.touched)
}

// countDone subtracts n from a message's pending recipients and releases its content at zero.
func countDone(t *engine.Tx, queue int64, n int) error {
	var pending, message int64
	_, err := t.DB.Row(`UPDATE queue_message SET pending = pending - ? WHERE id = ?
		RETURNING pending, message_id`,
		func(st *sqlite.Stmt) { pending, message = st.ColumnInt64(0), st.ColumnInt64(1) }, n, queue)
	if err != nil || pending > 0 || message == 0 {
		return err
	}
	if _, err := t.DB.Exec("UPDATE queue_message SET message_id = 0 WHERE id = ?",
		queue); err != nil {
		return err
	}

	_, err = t.DB.Exec("UPDATE message SET refs = refs - 1, unreferenced = ? WHERE id = ?",
		t.At, message)
	return err
}

// dropEmptyMessages deletes the messages in ids that have no recipients left.
func dropEmptyMessages(t *engine.Tx, ids []int64) error {
	slices.Sort(ids)
	for _, id := range slices.Compact(ids) {
		_, err := t.DB.Exec(`DELETE FROM queue_message WHERE id = ?1 AND pending = 0 AND NOT EXISTS
			(SELECT 1 FROM queue_recipient WHERE queue_id = ?1)`, id)
		if err != nil {
			return err
		}
	}
	return nil
}

// markReported marks recipients as reported, in the command that delivers the status notification.
// It refuses a notification that was already sent. remark is added to the events.
func markReported(t *engine.Tx, reports []reported, remark string) error {
	r := &recording{Tx: t, done: map[int64]int{}}
	for _, b := range reports {
		var queue, state int64
		var notice Notice
		var address string
		doubtful := false

		found, err := t.DB.Row(`UPDATE queue_recipient SET notice = notice & ~?2, told = told | ?2
			WHERE id = ?1 AND notice & ?2 <> 0
			RETURNING queue_id, state, notice, address, doubtful`, func(st *sqlite.Stmt) {
			queue, state, notice = st.ColumnInt64(0), st.ColumnInt64(1), Notice(st.ColumnInt64(2))
			address, doubtful = st.ColumnText(3), st.ColumnBool(4)
		}, b.Recipient, int64(b.Notice))
		if err != nil {
			return err
		}
		if !found {
			return engine.Fail("report", engine.KindExists, "this bounce or delivery report was already sent")
		}
		if err := addEventOf(t, queue, Event{At: time.UnixMilli(t.At), Kind: EventReported,
			Address: address, Text: noticeText(b.Notice) + remark}); err != nil {
			return err
		}

		if notice == 0 && QueueState(state) >= StateSent {
			if err := r.closeRecipient(b.Recipient, queue, doubtful); err != nil {
				return err
			}
		}
	}
	return r.finish()
}

func noticeText(n Notice) string {
	switch n {
	case NoticeFailed:
		return "failed"
	case NoticeDelayed:
		return "delayed"
	case NoticeRelayed:
		return "relayed"
	case NoticeDelivered:
		return "delivered"
	}
	return ""
}
