package backup

import (
	"context"
	"time"
)

// pace limits the upload rate.
type pace struct {
	rate int64     // bytes per second; 0 means unlimited
	free time.Time // when the next bytes may be sent
}

// wait blocks until n bytes may be sent.
func (p *pace) wait(ctx context.Context, n int64) error {
	if p.rate == 0 {
		return ctx.Err()
	}
	now := time.Now()
	if p.free.Before(now) {
		p.free = now
	}
	timer := time.NewTimer(p.free.Sub(now))
	defer timer.Stop()
	p.free = p.free.Add(time.Duration(float64(n) / float64(p.rate) * float64(time.Second)))
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
}
