package auth

import (
	"context"
	"sync"

	"trivet/internal/base/textutil"
)

// maxFederated bounds the logins of one domain that wait for another system.
const maxFederated = 16

// domainSlots limits concurrent external checks per domain, so that one hung server does not block
// other domains.
type domainSlots struct {
	mu    sync.Mutex
	inUse map[string]*slots
}

type slots struct {
	taken  chan struct{}
	logins int // holding or waiting for a slot
}

// take waits for a slot of a user's domain.
func (d *domainSlots) take(ctx context.Context, user string) (release func(), err error) {
	domain := textutil.DomainOf(user)
	taken := d.count(domain, 1)
	select {
	case taken <- struct{}{}:
		return func() { <-d.count(domain, -1) }, nil
	case <-ctx.Done():
		d.count(domain, -1)
		return nil, ctx.Err()
	}
}

// count adjusts a domain's number of logins and returns its semaphore. An unused domain is deleted,
// because clients choose the names.
func (d *domainSlots) count(domain string, logins int) chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.inUse == nil {
		d.inUse = map[string]*slots{}
	}
	s := d.inUse[domain]
	if s == nil {
		s = &slots{taken: make(chan struct{}, maxFederated)}
		d.inUse[domain] = s
	}
	if s.logins += logins; s.logins == 0 {
		delete(d.inUse, domain)
	}
	return s.taken
}
