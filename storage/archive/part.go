package archive

import (
	"context"

	"trivet/internal/storage/removal"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// Store reads and changes the archive.
type Store struct {
	engine    *engine.Engine
	mailboxes *mailbox.Store
}

// New registers this package's schema and commands with e and returns the Store.
func New(e *engine.Engine, mailboxes *mailbox.Store) *Store {
	s := &Store{e, mailboxes}
	e.Register(engine.Part{
		Schema:   schema,
		Tables:   tables,
		Commands: commands,
		Triggers: []engine.Trigger{
			engine.On(keepAdded), engine.On(keepSent),
			engine.On(removeAccount), engine.On(removeDomain), engine.On(refuseTakenName),
			engine.On(archiveRestored),
		},
		Housekeep: s.housekeep,
	})
	return s
}

func (s *Store) housekeep(ctx context.Context, clockTrusted bool) error {
	b := expire{}
	if clockTrusted {
		b.Through = s.engine.Now().UnixMilli()
	}
	if err := s.repeat(ctx, kindExpire, b, selectExpired, b.Through, 1); err != nil {
		return err
	}
	return s.backfill(ctx)
}

// repeat proposes a command for as long as a query finds work.
func (s *Store) repeat(
	ctx context.Context, k *engine.Command, body any, query string, args ...any,
) error {
	for {
		found := false
		err := s.engine.Read(ctx, func(c *engine.Conn) (err error) {
			found, err = c.Row(query, nil, args...)
			return err
		})
		if err != nil || !found {
			return engine.ReadError("read the archive", err)
		}
		if err := s.engine.Decide(ctx, k, body); err != nil {
			return err
		}
	}
}

const ofDomain = " WHERE domain_id = (SELECT id FROM domain WHERE name = ?1)"

// refuseTakenName refuses to rename a domain to a name with its own archive, which would end up
// under the old name.
func refuseTakenName(t *engine.Tx, r directory.Renamed) error {
	return t.RefuseIf(engine.Fail("rename "+r.From, engine.KindExists,
		r.To+" has an archive of its own, which a rename cannot merge"),
		"SELECT 1 FROM archive_policy"+ofDomain+" UNION ALL SELECT 1 FROM archived"+ofDomain+
			" LIMIT 1", r.From)
}

func removeAccount(t *engine.Tx, a directory.AccountRemoved) error {
	err := t.RefuseIf(engine.Fail("remove account "+a.Address, engine.KindDenied,
		"it is under a legal hold; see 'trivet archive list'"),
		"SELECT 1 FROM legal_hold WHERE account_id = ?", a.ID)
	if err == nil && t.Level >= removal.Level { // deleted here, the rows return with the account
		_, err = t.DB.Exec("DELETE FROM archive_backlog WHERE mailbox_id NOT IN (SELECT id FROM mailbox)")
	}
	return err
}

// archiveRestored archives the mail of a restored account that its domain's archive does not know.
func archiveRestored(t *engine.Tx, r removal.Restored) error {
	_, err := t.DB.Exec(`INSERT OR REPLACE INTO archive_backlog SELECT m.id, 0 FROM account a
		JOIN archive_policy USING (domain_id) JOIN mailbox m ON m.account_id = a.id
		WHERE a.id = ? AND m.messages
		AND NOT EXISTS (SELECT 1 FROM archived WHERE account_id = a.id AND +domain_id = a.domain_id)`, r.ID)
	return err
}

func removeDomain(t *engine.Tx, d directory.DomainRemoved) error {
	err := t.RefuseIf(engine.Fail("remove domain "+d.Name, engine.KindDenied,
		"its archive still has mail; see 'trivet archive list'"),
		"SELECT 1 FROM archived"+ofDomain+" LIMIT 1", d.Name)
	if err != nil {
		return err
	}
	return t.ExecAll([]string{"DELETE FROM archive_policy" + ofDomain,
		"DELETE FROM archive_auditor" + ofDomain, "DELETE FROM archive_access" + ofDomain}, d.Name)
}

// commands holds this package's log commands and their numbers.
var commands engine.Commands

var (
	kindSetRetention = engine.Declare(&commands, 410, applySetRetention).Since(6)
	kindSetHold      = engine.Declare(&commands, 411, applySetHold).Since(6)
	kindSetAuditor   = engine.Declare(&commands, 412, applySetAuditor).Since(6)
	kindBackfill     = engine.Declare(&commands, 413, applyBackfill).Since(6)
	kindExpire       = engine.Declare(&commands, 414, applyExpire).Since(6).Freeing()
	kindAccess       = engine.Declare(&commands, 415, applyAccess).Since(6)
)
