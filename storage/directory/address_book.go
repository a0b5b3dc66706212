package directory

import (
	"cmp"
	"context"

	"zombiezen.com/go/sqlite"

	"trivet/internal/storage/membership"
	"trivet/storage/engine"
)

// directoryLevel is the first feature level at which a domain can have a directory.
const directoryLevel = 9

// unlistingLevel is the feature level at which [unlistOlderDomains] runs.
const unlistingLevel = 11

// hasDirectories is false in an old backup, whose state is read without being raised.
func (l Lists) hasDirectories() bool { return l.engine.Level() >= directoryLevel }

// unlistOlderDomains keeps the directory off for domains from a release that had none. A state that
// has run at level 9 or 10 keeps the directories that its users have seen.
func unlistOlderDomains(t *engine.Tx, e engine.LevelRaised) error {
	if e.Level != unlistingLevel || e.From >= directoryLevel {
		return nil
	}
	return t.ExecAll([]string{
		"INSERT OR IGNORE INTO unlisted_domain SELECT id FROM domain",
		"INSERT OR IGNORE INTO searchable_domain SELECT id FROM domain",
	})
}

// Entry is an account, alias or group in the address book that the users of a domain share.
type Entry struct {
	ID      int64 // stays the same when the address is renamed
	Address string
	Name    string // empty for an alias
}

// selectEntries lists the domain ?1 for the account with the address ?2. The table "own" has that
// address, and the aliases and groups that lead to it.
const selectEntries = `WITH RECURSIVE own(address) AS (SELECT ?2
		UNION SELECT wildcard FROM (` + membership.Wildcard + `) WHERE address = ?2
		UNION SELECT a.address FROM own JOIN alias_target t ON t.target = own.address
			JOIN alias a ON a.id = t.alias_id
		UNION SELECT g.address FROM own JOIN mail_group g ON g.domain_id = ?1
			JOIN mail_group_member m ON m.group_id = g.id AND m.address = own.address)
	SELECT id, address, name FROM account WHERE domain_id = ?1 AND NOT disabled AND NOT service
	UNION ALL SELECT id, address, '' FROM alias WHERE domain_id = ?1 AND NOT with_domain
		AND id NOT IN (SELECT alias_id FROM former_address UNION ALL SELECT alias_id FROM mask)
		AND EXISTS (SELECT 1 FROM alias_target WHERE alias_id = alias.id)
	UNION ALL SELECT id, address, name FROM mail_group g WHERE domain_id = ?1
		AND (senders < ?3 OR senders = ?3 AND address IN own
		OR EXISTS (SELECT 1 FROM mail_group_sender s WHERE s.group_id = g.id AND s.address = ?2))
	ORDER BY 2`

// Entries returns the directory of an account's domain, ordered by address, or nothing if that is
// turned off. It omits disabled and service accounts, former and masked addresses, the aliases that were
// created with the domain, and groups that the account may not write to.
func (l Lists) Entries(ctx context.Context, account int64) (all []Entry, _ error) {
	if !l.hasDirectories() {
		return nil, nil
	}
	err := l.engine.Snapshot(ctx, func(c *engine.Conn) error {
		var domain int64
		var address string
		on, err := c.Row(`SELECT domain_id, address FROM account WHERE id = ?
			AND domain_id NOT IN (SELECT domain_id FROM unlisted_domain)`,
			func(st *sqlite.Stmt) { domain, address = st.ColumnInt64(0), st.ColumnText(1) }, account)
		if err != nil || !on {
			return err
		}
		return c.Rows(selectEntries, func(st *sqlite.Stmt) bool {
			all = append(all, Entry{st.ColumnInt64(0), st.ColumnText(1), st.ColumnText(2)})
			return true
		}, domain, address, int64(SendersMembers))
	})
	return all, engine.ReadError("read the domain's directory", err)
}

// Searchable reports whether an account may search its domain's accounts to invite them. That search
// is older than the directory, and ends only when an administrator turns the directory off.
func (l Lists) Searchable(ctx context.Context, account int64) (bool, error) {
	found, err := engine.List(ctx, l.engine, `SELECT domain_id NOT IN unlisted_domain
		OR domain_id IN searchable_domain FROM account WHERE id = ?`,
		func(st *sqlite.Stmt) bool { return st.ColumnBool(0) }, account)
	return cmp.Or(found...), err
}

type setDirectory struct {
	Domain string `cbor:"1,keyasint"`
	On     bool   `cbor:"2,keyasint"`
}

// SetDirectory turns a domain's directory on or off; see [Lists.Entries].
func (l Lists) SetDirectory(ctx context.Context, domain string, on bool) error {
	domain, err := CanonicalDomain(domain)
	if err != nil {
		return err
	}
	return l.engine.Decide(ctx, kindSetDirectory, setDirectory{domain, on})
}

func applySetDirectory(t *engine.Tx, b setDirectory) (any, error) {
	id, err := DomainID(t, "set the directory of "+b.Domain, b.Domain)
	if err != nil {
		return nil, err
	}
	change := "INSERT OR IGNORE INTO unlisted_domain VALUES (?)"
	if b.On {
		change = "DELETE FROM unlisted_domain WHERE domain_id = ?"
	}
	return nil, t.ExecAll([]string{change, "DELETE FROM searchable_domain WHERE domain_id = ?"}, id)
}
