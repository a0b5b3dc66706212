package submissions

import (
	"cmp"
	"context"
	"time"

	"trivet/storage/engine"
)

// retryWindow is how long after a message was sent a submission can count as its repetition.
const retryWindow = time.Hour

// Origin holds the keys by which a record is found again.
type Origin struct {
	// Creation identifies the request that has made the record, and the place in that request.
	Creation string `cbor:"1,keyasint"`
	// EmailCreation does the same for the email, if that request has made it too.
	EmailCreation string `cbor:"2,keyasint,omitempty"`
	MessageID     string `cbor:"3,keyasint,omitempty"` // as read receipts name it
}

// KeepsOrigins reports whether the cluster's feature level stores a record's [Origin].
func (s *Store) KeepsOrigins() bool { return s.engine.Allows(kindCreate, 2) }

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
// within an hour. Either it comes from the same creation, or it has the same content and envelope,
// and no failed recipient.
func (s *Store) Earlier(ctx context.Context, r Record, g Guard) (trace string, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) (err error) {
		trace, err = findEarlier(c, r, g, s.engine.Now().UnixMilli())
		return err
	})
	return trace, engine.ReadError("read submissions", err)
}

func findEarlier(c *engine.Conn, r Record, g Guard, now int64) (_ string, err error) {
	since := now - retryWindow.Milliseconds()
	var traces []string
	if r.Origin != nil {
		traces, err = c.Texts("SELECT trace"+fromOrigins+" AND creation = ?3 ORDER BY created LIMIT 1",
			r.Submitter, since, r.Origin.Creation)
	}
	if len(traces) == 0 && err == nil && !g.NoRetry {
		traces, err = c.Texts(`SELECT trace FROM sent_record r WHERE account_id = ? AND email = ?
			AND envelope = ? AND (status = 'pending' OR send_at > ?) AND NOT EXISTS
			(SELECT 1 FROM sent_recipient WHERE trace = r.trace AND delivered = 'no') ORDER BY created LIMIT 1`,
			r.Submitter, r.Email, r.Envelope, since)
	}
	return cmp.Or(traces...), err
}

// EarlierEmail returns the content that a request has created and submitted before, given its
// [Origin.EmailCreation], or 0.
func (s *Store) EarlierEmail(ctx context.Context, account int64, creation string) (int64, error) {
	found, err := engine.List(ctx, s.engine, "SELECT email"+fromOrigins+" AND email_creation = ?3 LIMIT 1",
		engine.FirstInteger, account, s.engine.Now().Add(-retryWindow).UnixMilli(), creation)
	return cmp.Or(found...), err
}
