package archive

import (
	"cmp"
	"context"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/printable"
	"trivet/internal/storage/removal"
	"trivet/storage/directory"
	"trivet/storage/engine"
)

const (
	maxDays   = 36_600
	maxDetail = 1000 // bytes of a reason or a query
)

type (
	setRetention struct {
		Domain string `cbor:"1,keyasint"`
		Days   int64  `cbor:"2,keyasint"`
	}
	setHold struct {
		Address string `cbor:"1,keyasint"`
		Reason  string `cbor:"2,keyasint"`
	}
	setAuditor struct {
		Domain  string `cbor:"1,keyasint"`
		Address string `cbor:"2,keyasint"`
		Remove  bool   `cbor:"3,keyasint"`
	}
)

// SetRetention archives a domain's existing and new mail for the given number of days. 0 stops
// archiving. Messages already archived keep their retention date.
func (s *Store) SetRetention(ctx context.Context, domain string, days int64) error {
	domain, err := directory.CanonicalDomain(domain)
	if err != nil {
		return err
	}
	if days < 0 || days > maxDays {
		return engine.Fail("archive "+domain, engine.KindInvalid, "the retention must be 0 to 36,600 days")
	}
	if err := s.engine.Decide(ctx, kindSetRetention, setRetention{domain, days}); err != nil {
		return err
	}
	return s.backfill(ctx)
}

func applySetRetention(t *engine.Tx, b setRetention) (any, error) {
	domain, err := directory.DomainID(t, "archive "+b.Domain, b.Domain)
	if err != nil {
		return nil, err
	}
	return nil, t.ExecAll([]string{
		`INSERT OR REPLACE INTO archive_backlog SELECT m.id, 0 FROM account a
		JOIN mailbox m ON m.account_id = a.id WHERE a.domain_id = ?1 AND m.messages AND ?2
		AND ?1 NOT IN (SELECT domain_id FROM archive_policy)`,
		"INSERT OR REPLACE INTO archive_policy VALUES (?1, ?2)",
		"DELETE FROM archive_policy WHERE days = 0",
	}, domain, b.Days)
}

// SetHold places an account under a legal hold, or releases it if reason is empty.
func (s *Store) SetHold(ctx context.Context, address, reason string) error {
	if !printable.IsLine(reason) {
		return engine.Fail("set a legal hold", engine.KindInvalid,
			"the reason must be one line without control characters")
	}
	err := directory.DecideFor(ctx, s.engine, kindSetHold, address, func(a string) any {
		return setHold{a, engine.Clip(reason, maxDetail)}
	})
	if err != nil {
		return err
	}
	return s.backfill(ctx)
}

func applySetHold(t *engine.Tx, b setHold) (any, error) {
	op := "legal hold of " + b.Address
	account, err := directory.AccountID(t, op, b.Address)
	if engine.KindOf(err) == engine.KindNotFound {
		if id, err := removal.Latest(t, removal.Account, b.Address); err != nil || id != 0 {
			return nil, cmp.Or[error](err, engine.Fail(op, engine.KindNotFound,
				"the account is removed and will be deleted; first run 'trivet account restore "+b.Address+"'"))
		}
	}
	if err != nil {
		return nil, err
	}
	if b.Reason == "" {
		return nil, t.ExecOr(engine.Fail(op, engine.KindNotFound, "see 'trivet archive list'"),
			"DELETE FROM legal_hold WHERE account_id = ?", account)
	}
	return nil, t.ExecAll([]string{
		"INSERT INTO legal_hold VALUES (?1, ?2, ?3) ON CONFLICT DO UPDATE SET reason = ?2",
		"INSERT OR REPLACE INTO archive_backlog SELECT id, 0 FROM mailbox WHERE account_id = ?1",
	}, account, b.Reason, t.At)
}

// SetAuditor grants or revokes an account's right to search a domain's archive.
func (s *Store) SetAuditor(ctx context.Context, domain, address string, remove bool) error {
	domain, err := directory.CanonicalDomain(domain)
	if err != nil {
		return err
	}
	return directory.DecideFor(ctx, s.engine, kindSetAuditor, address, func(a string) any {
		return setAuditor{domain, a, remove}
	})
}

func applySetAuditor(t *engine.Tx, b setAuditor) (any, error) {
	op := "set an auditor of " + b.Domain
	domain, err := directory.DomainID(t, op, b.Domain)
	if err != nil {
		return nil, err
	}
	account, err := directory.AccountID(t, op, b.Address)
	if err != nil {
		return nil, err
	}
	query, action := "INSERT OR IGNORE INTO archive_auditor VALUES (?, ?)", "appointed"
	if b.Remove {
		query = "DELETE FROM archive_auditor WHERE account_id = ? AND domain_id = ?"
		action = "dismissed"
	}
	if n, err := t.DB.Exec(query, account, domain); err != nil || n == 0 {
		return nil, err
	}
	if err := engine.Emit(t, directory.RoleChanged{ID: account, Removed: b.Remove}); err != nil {
		return nil, err
	}
	return nil, logAccess(t, domain, b.Address, action, "")
}

// Audited lists the domains whose archive an account may search.
func (s *Store) Audited(ctx context.Context, account int64) ([]string, error) {
	return engine.List(ctx, s.engine, `SELECT d.name FROM archive_auditor u
		JOIN domain d ON d.id = u.domain_id WHERE u.account_id = ? ORDER BY 1`,
		engine.FirstText, account)
}

// Domain is the archive of a domain.
type Domain struct {
	Domain   string   `json:"domain"`
	Days     int64    `json:"days"` // 0: new mail is not archived
	Messages int64    `json:"messages"`
	Auditors []string `json:"auditors"`
	Bytes    int64    `json:"bytes"` // of the messages, uncompressed
}

// Domains lists the domains with a retention period, archived mail or auditors.
func (s *Store) Domains(ctx context.Context) ([]Domain, error) {
	return engine.List(ctx, s.engine, `SELECT * FROM (SELECT d.name,
		(SELECT days FROM archive_policy WHERE domain_id = d.id) AS days,
		(SELECT count(DISTINCT message_id) FROM archived WHERE domain_id = d.id) AS messages,
		(SELECT group_concat(a.address, ' ' ORDER BY a.address) FROM archive_auditor u
		JOIN account a ON a.id = u.account_id WHERE u.domain_id = d.id) AS auditors,
		(SELECT sum(size) FROM message
		WHERE id IN (SELECT message_id FROM archived WHERE domain_id = d.id)) FROM domain d)
		WHERE days OR messages OR auditors NOTNULL ORDER BY 1`, func(st *sqlite.Stmt) Domain {
		return Domain{st.ColumnText(0), st.ColumnInt64(1), st.ColumnInt64(2),
			strings.Fields(st.ColumnText(3)), st.ColumnInt64(4)}
	})
}

// Hold is a legal hold.
type Hold struct {
	Address string    `json:"address"`
	Reason  string    `json:"reason"`
	Since   time.Time `json:"since"`
}

// Holds lists the legal holds, ordered by address.
func (s *Store) Holds(ctx context.Context) ([]Hold, error) {
	return engine.List(ctx, s.engine, `SELECT a.address, h.reason, h.created FROM legal_hold h
		JOIN account a ON a.id = h.account_id ORDER BY 1`, func(st *sqlite.Stmt) Hold {
		return Hold{st.ColumnText(0), st.ColumnText(1), engine.Millis(st.ColumnInt64(2))}
	})
}
