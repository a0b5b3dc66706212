package archive

import (
	"context"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/queue"
)

const (
	day   = 24 * 60 * 60 * 1000 // milliseconds
	batch = 2000                // messages that one command archives or expires
)

// custodian identifies the owner of archived mail and its retention or hold.
type custodian struct {
	domain, account int64
	address         string
	days            int64
	held            bool
}

func custodianOf(t *engine.Tx, account int64) (c custodian, err error) {
	_, err = t.DB.Row(`SELECT a.domain_id, a.address, p.days, h.account_id IS NOT NULL
		FROM account a LEFT JOIN archive_policy p ON p.domain_id = a.domain_id
		LEFT JOIN legal_hold h ON h.account_id = a.id WHERE a.id = ? AND (p.days OR h.account_id)`,
		func(st *sqlite.Stmt) {
			c = custodian{st.ColumnInt64(0), account, st.ColumnText(1), st.ColumnInt64(2),
				st.ColumnBool(3)}
		}, account)
	return c, err
}

// keep archives a message if a retention period or hold applies. The retention date is set only
// once.
func (c custodian) keep(t *engine.Tx, message int64, recipients []string) error {
	var until int64
	if c.days > 0 {
		until = t.At + c.days*day
	} else if !c.held {
		return nil
	}
	return t.ExecAll([]string{
		`UPDATE message SET refs = refs + 1 WHERE id = ?2 AND NOT EXISTS (SELECT 1 FROM archived
		WHERE domain_id = ?1 AND message_id = ?2 AND account_id = ?3)`,
		`INSERT INTO archived VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7) ON CONFLICT DO UPDATE
		SET until = iif(until, until, ?7), recipients = trim(recipients || ' ' || ?5)`,
	}, c.domain, message, c.account, c.address, strings.Join(recipients, " "), t.At, until)
}

func keepAdded(t *engine.Tx, m mailbox.Added) error {
	c, err := custodianOf(t, m.Account)
	if err != nil {
		return err
	}
	if m.Draft { // skip drafts: clients save one every minute
		c.days = 0
	}
	return c.keep(t, m.Message, nil)
}

func keepSent(t *engine.Tx, m queue.Sent) error {
	if m.Submitter != 0 {
		c, err := custodianOf(t, m.Submitter)
		if err != nil {
			return err
		}
		if err := c.keep(t, m.Message, m.Recipients); err != nil {
			return err
		}
	}
	if err := keepForwarded(t, m); err != nil {
		return err
	}
	for _, address := range m.To {
		if err := keepPassing(t, m.Message, address, nil); err != nil {
			return err
		}
	}
	return nil
}

func keepForwarded(t *engine.Tx, m queue.Sent) error {
	if m.For == "" {
		return nil
	}
	account, err := directory.Owner(t.DB, queue.ASCIILower(m.For))
	if err != nil {
		return err
	}
	c, err := custodianOf(t, account)
	if err == nil {
		err = c.keep(t, m.Message, m.Recipients)
	}
	if err != nil {
		return err
	}
	return keepPassing(t, m.Message, m.For, m.Recipients)
}

// keepPassing archives a message for an address's domain, unless it is already archived for an
// account there.
func keepPassing(t *engine.Tx, message int64, address string, recipients []string) error {
	c := custodian{address: queue.ASCIILower(address)}
	_, err := t.DB.Row(`SELECT p.domain_id, p.days FROM domain d
		LEFT JOIN domain_policy l ON l.domain_id = d.id LEFT JOIN domain n ON n.name = l.alias_of
		JOIN archive_policy p ON p.domain_id IN (d.id, n.id) WHERE d.name = ? AND NOT EXISTS
		(SELECT 1 FROM archived WHERE domain_id = p.domain_id AND message_id = ? AND account_id)
		ORDER BY 1`,
		func(st *sqlite.Stmt) {
			c.domain, c.days = st.ColumnInt64(0), st.ColumnInt64(1)
		}, directory.DomainOf(c.address), message)
	if err != nil {
		return err
	}
	return c.keep(t, message, recipients)
}

type backfill struct{}

// backfill archives the mail that existed before a retention period or hold began.
func (s *Store) backfill(ctx context.Context) error {
	return s.repeat(ctx, kindBackfill, backfill{}, "SELECT 1 FROM archive_backlog LIMIT 1")
}

func applyBackfill(t *engine.Tx, _ backfill) (any, error) {
	var found []mailbox.Added
	var box, uid int64
	err := t.DB.Rows(`SELECT m.account_id, i.message_id, i.flags, b.mailbox_id, i.uid
		FROM archive_backlog b CROSS JOIN mailbox m ON m.id = b.mailbox_id
		CROSS JOIN mailbox_message i ON i.mailbox_id = b.mailbox_id AND i.uid > b.uid
		ORDER BY b.mailbox_id, i.uid LIMIT ?`, func(st *sqlite.Stmt) bool {
		found = append(found, mailbox.Added{Account: st.ColumnInt64(0), Message: st.ColumnInt64(1),
			Draft: mailbox.Flags(st.ColumnInt64(2))&mailbox.FlagDraft != 0})
		box, uid = st.ColumnInt64(3), st.ColumnInt64(4)
		return true
	}, batch)
	for _, m := range found {
		if err == nil {
			err = keepAdded(t, m)
		}
	}
	if err != nil {
		return nil, err
	}
	if len(found) < batch {
		return nil, t.Clear("archive_backlog")
	}
	return nil, t.ExecAll([]string{"DELETE FROM archive_backlog WHERE mailbox_id < ?1",
		"UPDATE archive_backlog SET uid = ?2 WHERE mailbox_id = ?1"}, box, uid)
}

type expire struct {
	Through int64 `cbor:"1,keyasint"` // Unix milliseconds
}

const selectExpired = `SELECT domain_id, message_id, account_id FROM archived WHERE until <= ?
	AND account_id NOT IN (SELECT account_id FROM legal_hold) ORDER BY until, 1, 2, 3 LIMIT ?`

func applyExpire(t *engine.Tx, b expire) (any, error) {
	var gone [][]any
	err := t.DB.Rows(selectExpired, func(st *sqlite.Stmt) bool {
		gone = append(gone, []any{st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2), t.At})
		return true
	}, b.Through, batch)
	for _, row := range gone {
		if err == nil {
			err = t.ExecAll([]string{
				"DELETE FROM archived WHERE domain_id = ?1 AND message_id = ?2 AND account_id = ?3",
				"UPDATE message SET refs = refs - 1, unreferenced = ?4 WHERE id = ?2"}, row...)
		}
	}
	return nil, err
}
