package sqlmail

import (
	"cmp"
	"context"

	"trivet/storage"
)

// sendBulk sends the rows that have a list. They have a task of their own, so that no other row waits
// while they are signed.
func (p *pass) sendBulk(ctx context.Context) error {
	return cmp.Or(p.sendWhere(ctx, "send_at IS NULL", true), p.sendWhere(ctx, "send_at IS NOT NULL", true))
}

// yield sends the rows without a list that have waited for the limit. Their own tasks report errors.
func (s *sending) yield(ctx context.Context) {
	others := pass{worker: s.worker, link: s.link}
	_ = others.sendImmediate(ctx)
	_ = others.sendScheduled(ctx)
}

// bulkShare returns how much of an hourly limit may be used before bulk mail waits. 0 is no limit.
func bulkShare(limit int64) int64 { return max(min(limit, 1), limit-(limit+4)/5) }

// admitBulk fails unless an account may send a message with a list after some that are not counted yet.
func (s *Service) admitBulk(ctx context.Context, account, uncounted int64) error {
	submitter := s.cfg.Submitter()
	if submitter == nil {
		return errStarting
	}
	hour, err := submitter.Submitted(ctx, account)
	if err != nil {
		return err
	}
	hour.Messages, hour.Recipients = bulkShare(hour.Messages), bulkShare(hour.Recipients)
	if messages, recipients := hour.Left(); min(messages, recipients) > uncounted {
		return nil
	}
	return refuse(storage.KindLimited, "lists %w: they leave a fifth of the account's limit for an hour to other "+
		"mail; wait until %s, or raise it with 'trivet account limit'", errSender, hour.Until.Format("15:04 MST"))
}

// limitBulk gives an error to the rows of a batch that exceed their account's share.
func (s *sending) limitBulk(ctx context.Context, rows []row) {
	admitted := map[int64]int64{}
	for i, r := range rows {
		if grant, err := s.grantOf(r); err == nil && r.err == nil && r.List != "" {
			rows[i].err = s.admitBulk(ctx, grant.Account, admitted[grant.Account])
			admitted[grant.Account]++
		}
	}
}
