package sqlmail

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/feature/sqlmail/state"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// noDefault returns the error for which rows without a sender wait. The next permitted address does not
// stand in, because nobody has chosen it for them.
func noDefault(l state.Link) error {
	return refuse(storage.KindUnavailable, "the first sender %w: its account is removed or no longer owns the "+
		"database; choose one with 'trivet database outbox %s --send-from ADDRESS'", errSender, l.Name)
}

// senderGrant returns the grant for an address.
func senderGrant(l state.Link, from string) (state.Grant, error) {
	permits := func(g state.Grant) bool { return slices.Contains(g.Names(), from) }
	if i := slices.IndexFunc(l.Senders, permits); i >= 0 {
		return l.Senders[i], nil
	}
	if slices.ContainsFunc(l.Removed[Send], permits) {
		return state.Grant{}, refuse(storage.KindUnavailable, "%s %w: the account is removed", from, errSender)
	}
	return state.Grant{}, invalid("%s is not a permitted sender; see 'trivet database outbox %s'", from, l.Name)
}

// removedAccounts returns a problem for each connected address whose account is removed.
func removedAccounts(l state.Link) []string {
	problems := []string{}
	for _, g := range slices.Concat(l.Removed[Send], l.Removed[Receive]) {
		problems = append(problems, fmt.Sprintf(
			"the account of %s is removed; use 'trivet account restore', or connect other addresses", g.Address))
	}
	return problems
}

// checkSenders makes the outbox's constraint accept renamed senders, and indexes its table. It fails if
// the outbox accepts rows for a default sender that is gone.
func (p *pass) checkSenders(ctx context.Context) error {
	db, err := p.open(ctx, p.link, time.Second)
	if err != nil {
		return err
	}
	defer db.Close()
	table, err := db.definition(ctx, "mail_outbox")
	_, requested := p.toIndex.Load(p.database)
	if requested && table != "" && len(p.link.Senders) > 0 {
		if err := db.addPendingIndex(ctx); err != nil {
			return err
		}
	}

	if !strings.Contains(table, senderConstraint) {
		return err
	}
	missing := func(address string) bool { return !strings.Contains(table, syntax.QuoteText(address)) }
	if slices.ContainsFunc(p.link.Senders, func(g state.Grant) bool { return slices.ContainsFunc(g.Names(), missing) }) {
		return db.setUpOutbox(ctx, p.link.Origin, slices.Concat(p.link.Senders, p.link.Removed[Send]), false)
	}
	if p.link.Default == "" && permittedSender.MatchString(table) {
		return noDefault(p.link)
	}
	return nil
}
