package archive

import (
	"cmp"
	"context"
	"math"
	"strconv"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/directory"
	"trivet/storage/engine"
)

// Operator is the auditor ID for the owner of the data directory.
const Operator = -1

// Page is how many messages or log entries are returned at a time.
const Page = 100

type access struct {
	Domain  string `cbor:"1,keyasint"`
	Auditor int64  `cbor:"2,keyasint"`
	Action  string `cbor:"3,keyasint"`
	Detail  string `cbor:"4,keyasint"`
}

// admit authorizes an access and commits it to the access log, then returns the domain's ID.
func (s *Store) admit(ctx context.Context, a access) (domain int64, err error) {
	if a.Domain, err = directory.CanonicalDomain(a.Domain); err != nil {
		return 0, err
	}
	if len(a.Detail) > maxDetail {
		return 0, engine.Fail("search the archive", engine.KindTooLarge, "use fewer words")
	}
	_, err = s.engine.Propose(ctx, kindAccess, nil, a, &domain)
	return domain, err
}

func applyAccess(t *engine.Tx, b access) (any, error) {
	op, who := "open the archive of "+b.Domain, "operator"
	allowed, err := t.DB.Row(`SELECT a.address FROM archive_auditor u
		JOIN account a ON a.id = u.account_id JOIN domain d ON d.id = u.domain_id
		WHERE a.id = ? AND d.name = ? AND NOT a.disabled`,
		func(st *sqlite.Stmt) { who = st.ColumnText(0) }, b.Auditor, b.Domain)
	if err != nil {
		return nil, err
	}
	if !allowed && b.Auditor != Operator {
		return nil, engine.Fail(op, engine.KindDenied, "only the domain's auditors have access")
	}
	domain, err := directory.DomainID(t, op, b.Domain)
	if err != nil {
		return nil, err
	}
	return domain, logAccess(t, domain, who, b.Action, b.Detail)
}

func logAccess(t *engine.Tx, domain int64, who, action, detail string) error {
	_, err := t.DB.Exec("INSERT INTO archive_access VALUES (?, ?, ?, ?, ?, ?)",
		domain, t.NewID(), t.At, who, action, detail)
	return err
}

// Open logs that an auditor reads an archived message, and opens it.
func (s *Store) Open(
	ctx context.Context, auditor int64, domain string, message int64,
) (*engine.Body, error) {
	name := strconv.FormatInt(message, 10)
	id, err := s.admit(ctx, access{domain, auditor, "read", name})
	if err != nil {
		return nil, err
	}
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		found, err := c.Row("SELECT 1 FROM archived WHERE domain_id = ? AND message_id = ?",
			nil, id, message)
		if err == nil && !found {
			err = engine.Fail("read archived message "+name, engine.KindNotFound, "")
		}
		return err
	})
	if err != nil {
		return nil, engine.ReadError("read the archive", err)
	}
	return s.engine.OpenBody(ctx, message)
}

// Access is an entry of an archive's log.
type Access struct {
	ID     int64     `json:"id"`
	At     time.Time `json:"at"`
	Who    string    `json:"who"`
	Action string    `json:"action"` // search, read, appointed or dismissed
	Detail string    `json:"detail"`
}

// Log returns up to a [Page] of a domain's access log, newest first, continuing from the entry
// after. If after is 0, it starts with the newest.
func (s *Store) Log(ctx context.Context, domain string, after int64) ([]Access, error) {
	domain, err := directory.CanonicalDomain(domain)
	if err != nil {
		return nil, err
	}
	return engine.List(ctx, s.engine, `SELECT id, at, who, action, detail FROM archive_access
		WHERE domain_id = (SELECT id FROM domain WHERE name = ?) AND id < ?
		ORDER BY id DESC LIMIT ?`, func(st *sqlite.Stmt) Access {
		return Access{st.ColumnInt64(0), engine.Millis(st.ColumnInt64(1)), st.ColumnText(2),
			st.ColumnText(3), st.ColumnText(4)}
	}, domain, cmp.Or(after, math.MaxInt64), Page)
}
