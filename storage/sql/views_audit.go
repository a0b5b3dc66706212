package sql

import (
	"fmt"
	"slices"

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

// audit records that an administrator's statement reads the data of another account.
func (v *viewer) audit(operation string, owner int64, address string) {
	if !v.seesAll || owner == v.id {
		return
	}

	owners := v.statement.audited[operation]
	if slices.Contains(owners, owner) || len(owners) > maxAuditedOwners {
		return
	}

	v.statement.audited[operation] = append(owners, owner)
	if len(owners) == maxAuditedOwners {
		owner = 0
		address = fmt.Sprintf("more than %d accounts", maxAuditedOwners)
	}

	who := v.address
	if v.id == 0 {
		who = "operator"
	}

	v.store.journal.Note(journal.JournalEntry{Kind: journal.JournalChange, Node: v.store.node,
		Account: owner, Address: who, Service: operation, Outcome: "done", Text: address})
}
