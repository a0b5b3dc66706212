package submissions

import (
	"cmp"
	"context"
	"time"

	"trivet/storage/engine"
	"trivet/storage/queue"
)

// retryWindow is how long after a message was sent a submission can count as its repetition.
const retryWindow = time.Hour

// unnamedWindow replaces retryWindow for an [Origin.Unnamed] email. It outlasts the usual timeouts of
// clients, and ends before a job that runs every five minutes sends its next message.
const unnamedWindow = 270 * time.Second

// Origin holds the keys by which a record is found again.
type Origin struct {
	// Creation identifies the request that has made the record, and the place in that request.
	Creation string `cbor:"1,keyasint"`
	// EmailCreation does the same for the email, if that request has made it too.
	EmailCreation string `cbor:"2,keyasint,omitempty"`
	MessageID     string `cbor:"3,keyasint,omitempty"` // as read receipts name it

	// The other fields are not stored.

	// Unnamed is set if the request has made the email without a Message-ID or a date. The same request
	// may then be meant as another message.
	Unnamed bool `cbor:"4,keyasint,omitempty"`
	// Replaces is the [Store.LastChange] of a canceled record whose place the new one takes, or 0.
	Replaces int64 `cbor:"5,keyasint,omitempty"`
}

// since returns the time after which a message must have been sent for o to repeat it.
func (o *Origin) since(now int64) int64 {
	if o.Unnamed {
		return now - unnamedWindow.Milliseconds()
	}
	return now - retryWindow.Milliseconds()
}

func addOrigin(t *engine.Tx, r Record) (err error) {
	if o := r.Origin; o != nil {
		_, err = t.DB.Exec("INSERT INTO sent_origin VALUES (?, ?, ?, ?, ?)",
			r.Trace, r.Submitter, o.Creation, o.EmailCreation, o.MessageID)
	}
	return err
}

// fromOrigins selects the records of the account ?1 that wait or were sent after ?2, unless they have
// been canceled or have failed for all recipients.
const fromOrigins = ` FROM sent_origin o CROSS JOIN sent_record USING (trace)
	WHERE o.account_id = ?1 AND (status = 'pending' OR send_at > ?2)
	AND EXISTS (SELECT 1 FROM sent_recipient WHERE trace = o.trace AND delivered <> 'no')`

// Earlier returns the id of the record that r repeats, or "". That record is pending or was sent
// recently. Either it comes from the same creation, or it has the same content and envelope,
// and no failed recipient.
func (s *Store) Earlier(ctx context.Context, r Record, g Guard) (trace string, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		trace, err = findEarlier(c, r, g, s.engine.Now().UnixMilli())
		return err
	})
	return trace, engine.ReadError("read submissions", err)
}

func findEarlier(c *engine.Conn, r Record, g Guard, now int64) (_ string, err error) {
	var traces []string
	if r.Origin != nil {
		traces, err = c.Texts("SELECT trace"+fromOrigins+" AND creation = ?3 ORDER BY created LIMIT 1",
			r.Submitter, r.Origin.since(now), r.Origin.Creation)
	}
	if len(traces) == 0 && err == nil && !g.NoRetry {
		traces, err = c.Texts(`SELECT trace FROM sent_record r WHERE account_id = ? AND email = ?
			AND envelope = ? AND (status = 'pending' OR send_at > ?) AND NOT EXISTS
			(SELECT 1 FROM sent_recipient WHERE trace = r.trace AND delivered = 'no') ORDER BY created LIMIT 1`,
			r.Submitter, r.Email, r.Envelope, now-retryWindow.Milliseconds())
	}
	return cmp.Or(traces...), err
}

// EarlierEmail returns the content that a request has created and submitted before, given its
// [Origin.EmailCreation], or 0.
func (s *Store) EarlierEmail(ctx context.Context, account int64, o Origin) (int64, error) {
	found, err := engine.List(ctx, s.engine, "SELECT email"+fromOrigins+" AND email_creation = ?3 LIMIT 1",
		engine.FirstInteger, account, o.since(s.engine.Now().UnixMilli()), o.EmailCreation)
	return cmp.Or(found...), err
}

// NoteRepeat adds to the trace of a record that a submission was taken for its repetition.
func (s *Store) NoteRepeat(ctx context.Context, trace string) error {
	return s.queue.NoteRepeat(ctx, queue.Trail{ID: trace})
}
