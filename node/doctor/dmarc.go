package doctor

import (
	"context"
	"maps"
	"slices"
	"time"

	"trivet/node/health"
	"trivet/web"
)

// Some forwarded and forged mail always fails DMARC, so failures are reported only from a fifth of
// all messages and at least ten.
const (
	dmarcShare   = 0.2
	dmarcLeast   = 10
	dmarcWindow  = 3 * 24 * time.Hour
	dmarcReports = 20_000 // number of latest reports to read
)

// dmarc finds the hosted domains whose DMARC reports show a high failure rate.
func (d *checkup) dmarc(ctx context.Context) (findings []health.Finding) {
	reports, err := d.node.Store.DMARCReports(ctx, "", dmarcReports)
	if err != nil {
		return failing(web.Verbatim("DMARC"), err)(ctx)
	}
	all, failed := map[string]int64{}, map[string]int64{}
	for _, r := range reports {
		if d.node.Now().Sub(time.Unix(r.End, 0)).Abs() < dmarcWindow {
			all[r.Domain] += r.Messages
			failed[r.Domain] += r.Failed
		}
	}
	for _, domain := range slices.Sorted(maps.Keys(all)) {
		if float64(failed[domain]) >= max(dmarcLeast, dmarcShare*float64(all[domain])) {
			findings = append(findings, health.Finding{
				Check:  health.Say("dmarc-results", domain),
				Status: health.Warn,
				Found:  health.Say("dmarc-failures", failed[domain], all[domain]),
				Advice: health.Say("see-reports", domain),
			})
		}
	}
	return findings
}
