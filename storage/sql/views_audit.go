package sql

import (
	"context"
	"fmt"

	"trivet/storage/journal"
)

// The operations under which the audit log has an administrator's reads.
const (
	readMail     = "mail.read"
	readCalendar = "calendar.read"
	readContacts = "contact.read"
)

// maxAuditedOwners is how many accounts the audit log names for one statement and operation, so that
// a few queries over all accounts cannot push older entries out.
const maxAuditedOwners = 20

// auditedReads are the accounts whose data the current statement has read, by operation.
type auditedReads struct {
	statement context.Context
	owners    map[string]map[int64]bool
}

// audit records that an administrator's statement reads the data of another account. The context
// identifies the statement.
func (v *viewer) audit(ctx context.Context, operation string, owner int64, address string) {
	if !v.all || owner == v.id {
		return
	}
	if v.audited.statement != ctx {
		v.audited = auditedReads{ctx, map[string]map[int64]bool{
			readMail: {}, readCalendar: {}, readContacts: {}}}
	}
	owners := v.audited.owners[operation]
	if owners[owner] || len(owners) > maxAuditedOwners {
		return
	}
	if owners[owner] = true; len(owners) > maxAuditedOwners {
		owner, address = 0, fmt.Sprintf("more than %d accounts", maxAuditedOwners)
	}
	who := v.address
	if v.id == 0 {
		who = "operator"
	}
	v.store.journal.Note(journal.JournalEntry{Kind: journal.JournalChange, Node: v.store.node,
		Account: owner, Address: who, Service: operation, Outcome: "done", Text: address})
}
