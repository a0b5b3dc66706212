package doctor

import (
	"context"
	"time"

	"trivet/internal/storage/removal"
	"trivet/node/health"
)

// expiryWarning is how long after its week a removal may still be kept. Expiry pauses for a day when
// the clock jumps.
const expiryWarning = 2 * 24 * time.Hour

// removals counts what is kept for a restore, and warns if that outlasts its week.
func (d *checkup) removals(ctx context.Context) []health.Finding {
	check, kept := health.Say("removals"), 0
	for _, kind := range []string{removal.Account, removal.Domain, removal.Site} {
		all, err := d.node.Store.Removals.List(ctx, kind)
		if err != nil {
			return failing(check, err)(ctx)
		}
		kept += len(all)
		for _, r := range all {
			if !r.Held && d.node.Now().Sub(r.Until) > expiryWarning {
				return []health.Finding{{Check: check, Status: health.Warn,
					Found:  health.Say("removal-overdue", r.Name, r.Until.Format(time.DateOnly)),
					Advice: health.Say("removal-advice")}}
			}
		}
	}
	if kept == 0 {
		return nil
	}
	return []health.Finding{{Check: check, Status: health.OK, Found: health.Say("removals-kept", kept)}}
}
