package submissions

import (
	"cmp"
	"context"
	"encoding/json"

	"trivet/storage/engine"
)

// LastChange returns the position in its account's log at which a record was last changed, or 0.
func (s *Store) LastChange(ctx context.Context, account int64, trace string) (int64, error) {
	found, err := engine.List(ctx, s.engine, "SELECT changed FROM sent_record WHERE account_id = ? AND trace = ?",
		engine.FirstInteger, account, trace)
	return cmp.Or(found...), err
}

// Replacement returns the id of a record that was made after another was canceled, and sends the same
// email to one of its recipients; "" if there is none.
func (s *Store) Replacement(ctx context.Context, account int64, canceled string) (string, error) {
	found, err := engine.List(ctx, s.engine, `SELECT r.trace FROM sent_record c
		CROSS JOIN sent_record r USING (account_id, email) CROSS JOIN sent_recipient p ON p.trace = r.trace
		WHERE c.account_id = ? AND c.trace = ? AND r.created > c.changed AND delivered <> 'no'
		AND path IN (SELECT path FROM sent_recipient WHERE trace = c.trace) LIMIT 1`,
		engine.FirstText, account, canceled)
	return cmp.Or(found...), err
}

// refuseSecondReplacement fails with KindExists if r replaces a canceled record, and a record since
// then sends the same email or Message-ID to one of r's recipients.
func refuseSecondReplacement(t *engine.Tx, r Record) error {
	if r.Origin == nil || r.Origin.Replaces == 0 {
		return nil
	}
	paths := make([]string, len(r.Recipients))
	for i, to := range r.Recipients {
		paths[i] = to.Path
	}
	list, _ := json.Marshal(paths) // strings
	return t.RefuseIf(engine.Fail("reschedule a message", engine.KindExists, "another request has rescheduled it"),
		`SELECT 1 FROM (SELECT trace FROM sent_record WHERE account_id = ?1 AND email = ?2
		UNION SELECT trace FROM sent_origin WHERE account_id = ?1 AND header_id = ?3 AND ?3 <> '')
		CROSS JOIN sent_record USING (trace) CROSS JOIN sent_recipient USING (trace)
		WHERE created > ?4 AND delivered <> 'no' AND path IN (SELECT value FROM json_each(?5))`,
		r.Submitter, r.Email, r.Origin.MessageID, r.Origin.Replaces, string(list))
}
