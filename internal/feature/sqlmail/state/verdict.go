package state

import (
	"regexp"

	"trivet/internal/mail/bounce"
	"trivet/storage/engine"
	"trivet/storage/queue"
)

// A doubtful refusal suppresses for doubtPause if there was another between doubtGap and doubtMemory
// before. The values are milliseconds, and a change needs a feature level.
const (
	doubtGap    = 24 * 60 * 60 * 1000
	doubtPause  = 30 * doubtGap
	doubtMemory = 90 * doubtGap
)

var doubtSchema = engine.Step{Version: 46, Piece: 790, SQL: []string{
	`ALTER TABLE suppression ADD COLUMN expires INTEGER NOT NULL DEFAULT 0`,
	`CREATE INDEX suppression_expiry ON suppression (account_id, expires) WHERE expires > 0`,
	// The first doubtful refusal of an address. It is late if a server had accepted the message.
	`CREATE TABLE suppression_doubt (account_id INTEGER NOT NULL, address TEXT NOT NULL, at INTEGER NOT NULL,
	late INTEGER NOT NULL, PRIMARY KEY (account_id, address)) STRICT, WITHOUT ROWID`,
	`CREATE INDEX suppression_doubt_age ON suppression_doubt (account_id, at)`,
}}

// formerlyDead matches the replies that suppress below [VerdictLevel], where old entries of the log are replayed.
var formerlyDead = regexp.MustCompile(`^(5\d\d[ -])?5\.(1\.(1|2|3|6|10)|2\.1|4\.4)\b|^55[16] |` +
	`^5.*((user|mailbox|recipient) (not found|unknown|unavailable)|(no such|unknown) (user|mailbox))`)

// learn updates the suppression list with the result for a recipient.
func learn(t *engine.Tx, r queue.Result) (err error) {
	entry := Suppression{Account: r.Account, Address: queue.ASCIILower(r.Recipient), Reason: "bounce", Detail: r.Reply}
	if t.Level < VerdictLevel && r.Kind == queue.ResultBounced && formerlyDead.MatchString(queue.ASCIILower(r.Reply)) {
		r.Verdict = bounce.Dead
	}
	switch {
	case r.Unproven:
	case r.Kind == queue.ResultComplained:
		entry.Reason = "complaint"
		_, err = entry.insert(t, 0)
	case r.Kind == queue.ResultDelivered:
		_, err = t.DB.Exec(deleteDoubt+" AND NOT late", entry.Account, entry.Address)
	case r.Verdict == bounce.Dead:
		_, err = entry.insert(t, 0)
	case r.Verdict == bounce.Doubtful:
		err = entry.doubt(t, r.Late)
	}
	return err
}

const deleteDoubt = "DELETE FROM suppression_doubt WHERE account_id = ? AND address = ?"

// doubt records a doubtful refusal. It first deletes what has expired of the account's earlier ones.
func (b Suppression) doubt(t *engine.Tx, late bool) error {
	if err := t.ExecAll([]string{"DELETE FROM suppression WHERE account_id = ?1 AND expires > 0 AND expires <= ?2",
		"DELETE FROM suppression_doubt WHERE account_id = ?1 AND at < ?2 - ?3",
		"INSERT OR IGNORE INTO suppression_doubt SELECT id, ?4, ?2, ?5 FROM account WHERE id = ?1",
	}, b.Account, t.At, int64(doubtMemory), b.Address, late); err != nil {
		return err
	}
	repeated, err := t.DB.Exec(deleteDoubt+" AND at <= ?", b.Account, b.Address, t.At-doubtGap)
	if repeated > 0 {
		_, err = b.insert(t, t.At+doubtPause)
	}
	return err
}
