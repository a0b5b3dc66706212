package zone

import (
	"cmp"
	"context"
	"fmt"

	"trivet/internal/feature/gate"
	"trivet/node/control"
)

// waiting lists the domains whose records a restored or copied server leaves alone.
func (z *Zones) waiting(ctx context.Context) (all []gate.Waiting, _ error) {
	states, err := z.publishStates(ctx)
	for _, s := range states {
		status, err := z.statusOf(ctx, s)
		if err != nil {
			return all, err
		}

		if status.State == publishPaused {
			all = append(all, gate.Waiting{What: "updates to the DNS records of " + s.Domain, Reason: gate.Manual,
				Why: "they may lead to the original", Fix: "trivet domain publish " + s.Domain})
		}
	}
	return all, err
}

func (z *Zones) nodeRemoved(_ context.Context, node, host string, report *control.Mentions) error {
	report.Remaining = append(report.Remaining, fmt.Sprintf("take %s and its addresses out of the MX, SPF and TLSA records, "+
		"unless another node has them; 'trivet domain check DOMAIN' compares the records", cmp.Or(host, node)))
	return nil
}
