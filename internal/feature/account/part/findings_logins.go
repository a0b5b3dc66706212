package part

import (
	"context"
	"fmt"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/auth"
	"trivet/egress"
	"trivet/internal/feature"
	"trivet/node/health"
	"trivet/storage"
	"trivet/web"
)

// cramHolders names the accounts with CRAM-MD5, and their networks. An administrator has chosen that, so it is no warning.
func (p Accounts) cramHolders(ctx context.Context) (all []health.Finding) {
	holders, err := p.Store.CRAMHolders(ctx)
	if err != nil {
		return []health.Finding{{Check: health.Say("cram"), Status: health.Warn, Unknown: true, Found: web.Verbatim(err.Error())}}
	}

	for _, h := range holders[:min(len(holders), maxNamed)] {
		networks := egress.Networks(h.Networks)
		if len(networks) == 0 {
			networks = p.Effective().CRAMNetworks
		}

		found := health.Say("cram-private", h.Address)
		if len(networks) > 0 {
			found = health.Say("cram-limited", h.Address, networks.String())
		}
		all = append(all, health.Finding{Check: health.Say("cram"), Status: health.OK, Found: found})
	}
	return all
}

// refusedLogins finds the accounts that were refused for want of TLS, and have not logged in since from there. It
// also says whether they ever did. A client that is offered no mechanism gives no name, so its refusals count for
// the accounts that had used that service from its address, and have ceased to.
const refusedLogins = `WITH refused AS MATERIALIZED (
		SELECT account_id, remote, service, iif(account_id, max(at), min(at)) AS at FROM journal
		WHERE kind = ?1 AND outcome = ?2 AND at > ?3 GROUP BY 1, 2, 3),
	worked AS MATERIALIZED (
		SELECT account_id, remote, service, max(at) AS at FROM journal
		WHERE kind = ?1 AND outcome = 'success' AND remote IN (SELECT remote FROM refused) GROUP BY 1, 2, 3)
	SELECT DISTINCT a.address, r.service, r.remote, w.at IS NOT NULL FROM refused r
	LEFT JOIN worked w ON w.remote = r.remote AND w.service = r.service AND r.account_id IN (0, w.account_id)
	JOIN account a ON a.id = coalesce(w.account_id, r.account_id)
	WHERE coalesce(w.at, 0) <= r.at AND NOT a.disabled ORDER BY 4 DESC, 1, 2, 3 LIMIT ?4`

// refusalAge is how long a refusal for want of TLS is reported.
const refusalAge = 7 * 24 * time.Hour

// loginsWithoutTLS names the accounts whose clients need TLS switched on. Any stranger can cause such a refusal, so
// it raises no alert, and is a warning only if the account has logged in from that address.
func (p Accounts) loginsWithoutTLS(ctx context.Context) []health.Finding {
	f := health.Finding{Check: health.Say("login-tls"), Status: health.OK, Echo: true}
	read := func(st *sqlite.Stmt) string {
		if st.ColumnBool(3) {
			f.Status, f.Advice = health.Warn, health.Say("login-tls-advice")
		}
		return fmt.Sprintf("%s (%s, %s)", st.ColumnText(0), st.ColumnText(1), st.ColumnText(2))
	}

	clients, err := feature.Query(ctx, p.Store, refusedLogins, read,
		int64(storage.JournalLogin), string(auth.OutcomeInsecure), p.Now().Add(-refusalAge).UnixMilli(), maxNamed)
	switch {
	case err != nil:
		f.Status, f.Unknown, f.Found = health.Warn, true, web.Verbatim(err.Error())
	case len(clients) == 0:
		return nil
	default:
		f.Found = health.Say("login-tls-found", strings.Join(clients, ", "))
	}
	return []health.Finding{f}
}
