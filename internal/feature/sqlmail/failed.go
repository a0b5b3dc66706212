package sqlmail

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"trivet/internal/feature/sqlmail/state"
	"trivet/internal/mail/notice"
	"trivet/storage"
)

// isFailed selects the rows that were not sent. Those of forms fail because they are spam.
const isFailed = "state = 'failed' AND coalesce(form, '') = ''"

// addRows adds the held and the failed rows of mail_outbox to a status.
func (s *Service) addRows(ctx context.Context, l state.Link, status *Status) error {
	db, err := s.open(ctx, l, 0)
	if err != nil {
		return err
	}
	defer db.Close()
	held, heldErr := db.query(ctx, "SELECT count(*) FROM mail_outbox WHERE state = 'held'")
	failed, err := db.query(ctx, `SELECT id, created_at, substr(subject, 1, 200), substr(reply, 1, 1000),
		(SELECT count(*) FROM mail_outbox WHERE `+isFailed+") FROM mail_outbox WHERE "+isFailed+" ORDER BY id LIMIT ?",
		int64(state.Page))
	if err := cmp.Or(heldErr, err); refused(err) { // there is no outbox
		return nil
	} else if err != nil {
		return err
	}
	status.Held, _ = held[0][0].(int64)
	for _, r := range failed {
		f := state.Failure{Table: "mail_outbox", About: text(r[2]), Error: "not sent: " + text(r[3])}
		f.ID, _ = r[0].(int64)
		f.At, _ = parseTime(r[1])
		status.FailedRows, _ = r[4].(int64)
		status.Failures = append(status.Failures, f)
	}
	status.Failed += int(status.FailedRows)
	return nil
}

// RetryRows makes the failed rows pending. Those that are still invalid stay as they are.
func (s *Service) RetryRows(ctx context.Context, actor storage.Account, name string) error {
	l, err := s.owned(ctx, actor, name)
	switch {
	case err != nil:
		return err
	case len(l.Senders) == 0:
		return invalid("%s has no sender; see 'trivet database outbox %[1]s'", name)
	}
	db, err := s.open(ctx, l, 5*time.Second)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.updateRows(ctx, "state = 'pending', reply = NULL", isFailed)
}

// updateRows changes the rows of mail_outbox that satisfy a condition, except those for which the
// database refuses that.
func (s session) updateRows(ctx context.Context, assignments, condition string) error {
	for after := storage.SQLValue(int64(math.MinInt64)); ; {
		ids, err := s.query(ctx, "SELECT id FROM mail_outbox WHERE "+condition+" AND id > ? ORDER BY id LIMIT ?",
			after, int64(10*state.Page))
		if err != nil || len(ids) == 0 {
			return err
		}
		if err := s.updateRange(ctx, "UPDATE mail_outbox SET "+assignments+" WHERE "+condition, ids); err != nil {
			return err
		}
		after = ids[len(ids)-1][0]
	}
}

func (s session) updateRange(ctx context.Context, update string, ids [][]storage.SQLValue) error {
	_, err := s.Transaction(ctx,
		[]storage.SQLStatement{statement(update+" AND id BETWEEN ? AND ?", ids[0][0], ids[len(ids)-1][0])})
	switch {
	case !refused(err):
		return err
	case len(ids) == 1:
		return nil
	}
	return cmp.Or(s.updateRange(ctx, update, ids[:len(ids)/2]), s.updateRange(ctx, update, ids[len(ids)/2:]))
}

// reportFailed tells the database's owner, or else its first sender, of the first failed row among entries.
func (p *pass) reportFailed(ctx context.Context, db session, entries []state.Sent) error {
	account := p.link.Owner
	for _, g := range p.link.Senders {
		account = cmp.Or(account, g.Account)
	}
	for _, m := range entries {
		if m.Outcome().State != state.Failed {
			continue
		}
		found, err := db.matching(ctx, []string{m.Token}, "+"+isFailed)
		if err != nil {
			return err
		}
		if found[m.Token] {
			p.notifyUnsent(ctx, account, p.database, "outbox.row", p.link.Name, m.Outcome().Reply)
			break
		}
	}
	return nil
}

// notifyUnsent sends an account at most one notice an hour for a database, or with 0 for the API. The
// message's state shows the failure in any case, so an error here is only logged.
func (s *Service) notifyUnsent(ctx context.Context, account, database int64, key string, args ...any) {
	to, err := s.cfg.Store.Account(ctx, account)
	if err == nil {
		t := notice.Texts(ctx, s.cfg.Store, account)
		occasion := fmt.Sprintln("unsent", account, database, s.cfg.Now().Truncate(time.Hour).Unix())
		err = s.cfg.Notify(ctx, occasion, to.Address, t("outbox.subject"), t(key, args...))
	}
	if err != nil {
		s.cfg.Logger.Warn("cannot report unsent mail", "account", account, "error", err)
	}
}
