package scripts

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"trivet/storage/engine"
)

// postponedLifetime exceeds the time for which a message stays in the queue.
const postponedLifetime = 30 * 24 * time.Hour

// The kinds of postponed results, which begin the keys of their marks.
const (
	ofScript = "plan"
	ofRules  = "filing"
)

func postponedKey(kind string, c *engine.Content) string { return fmt.Sprintf("%s %x", kind, c.Hash()) }

// Postpone returns a mark that keeps the decision while the message waits for space in a full mailbox.
// A second run of the filters would not know the recipient, and could decide differently.
func (d *Decision) Postpone(c *engine.Content) Mark {
	kind, result := ofRules, any(d.Filing)
	if d.Plan != nil {
		kind, result = ofScript, d.Plan
	}
	encoded, _ := json.Marshal(result) // numbers and strings always encode
	return Mark{Account: d.Account, Key: postponedKey(kind, c), Lifetime: postponedLifetime,
		Value: string(encoded)}
}

// Postponed returns the decision that [Decision.Postpone] has kept, if there is one. Several copies
// that exceed the quota become one, as they do for a message that has not waited.
func (s *Store) Postponed(ctx context.Context, id int64, c *engine.Content) (d Decision, found bool, err error) {
	d.Account = id
	if found, err = s.decodeMark(ctx, id, postponedKey(ofRules, c), &d.Filing); found || err != nil {
		return d, found, err
	}
	if found, err = s.decodeMark(ctx, id, postponedKey(ofScript, c), &d.Plan); !found || err != nil {
		return d, found, err
	}
	a := &account{store: s, ctx: ctx, id: id}
	failure, err := scriptFailure(a.checkQuota(d.Plan, len(d.Plan.Copies), c.Size()))
	if failure != nil {
		d.Plan.Copies = nil
		d.Fail(failure)
	}
	return d, true, err
}

func (s *Store) decodeMark(ctx context.Context, account int64, key string, into any) (bool, error) {
	encoded, found, err := s.Marked(ctx, account, key)
	if !found {
		return false, err
	}
	return true, json.Unmarshal([]byte(encoded), into)
}
