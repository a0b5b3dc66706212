package part

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"time"

	"trivet/internal/feature/sendmail"
	"trivet/node/clock"
	"trivet/node/health"
	"trivet/web"
)

// maildrop keeps a node's maildrop in place and empty.
type maildrop struct {
	pickup  sendmail.Pickup
	finding atomic.Pointer[health.Finding]
}

func (m *maildrop) run(ctx context.Context) {
	for {
		missing := m.pickup.Maildrop.Create()
		if errors.Is(missing, errors.ErrUnsupported) {
			return
		}

		if missing != nil {
			m.finding.Store(missingFinding(m.pickup.Maildrop, missing))
		} else {
			m.finding.Store(waitingFinding(m.pickup.Run(ctx)))
		}

		if !clock.Sleep(ctx, time.Second) {
			return
		}
	}
}

// missingFinding returns nil on a machine without a maildrop whose programs do not use this sendmail, such as a container.
func missingFinding(path sendmail.Maildrop, why error) *health.Finding {
	_, absent := os.Lstat(string(path))
	if _, err := os.Stat(link); absent != nil && (err != nil || otherProgram(link) != "") {
		return nil
	}
	return &health.Finding{ID: "sendmail-maildrop", Check: health.Say("sendmail"), Status: health.Warn,
		Found: health.Say("sendmail-maildrop", why.Error()), Advice: health.Say("sendmail-maildrop-advice", string(path))}
}

func waitingFinding(why error) *health.Finding {
	if why == nil {
		return nil
	}
	return &health.Finding{ID: "sendmail-waits", Check: health.Say("sendmail"), Status: health.Warn,
		Found: web.Verbatim(why.Error()), Advice: health.Say("sendmail-waits-advice")}
}

func (m *maildrop) check(context.Context) []health.Finding {
	if f := m.finding.Load(); f != nil {
		return []health.Finding{*f}
	}
	return nil
}
