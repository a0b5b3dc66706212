package forward

import (
	"context"
	"fmt"
	"net/netip"

	"trivet/hosting"
	"trivet/storage"
)

// denial is a refusal by the policy.
type denial string

func (d denial) Error() string { return string(d) }

const errOff = denial("the proxy is switched off")

// decide returns the rule under which an account may reach a host now, or an error if it may not.
func (s *Server) decide(ctx context.Context, who storage.Account, host string) (*Rule, error) {
	p := s.cfg.Policy(ctx)
	if p == nil {
		return nil, errOff
	}
	for i, r := range p.Rules {
		switch matches, err := s.matches(ctx, p, r, who, host); {
		case err != nil:
			return nil, err
		case matches && r.Deny:
			return nil, denial(fmt.Sprintf("rule %d of this proxy blocks %s", i+1, host))
		case matches:
			return r, nil
		}
	}
	return &Rule{}, nil
}

func (s *Server) matches(
	ctx context.Context, p *Policy, r *Rule, who storage.Account, host string,
) (bool, error) {
	if !r.holdsAt(s.cfg.Now().In(p.location)) {
		return false, nil
	}
	if r.Who != nil {
		if meant, err := hosting.Includes(ctx, s.cfg.Store, r.Who, who.Address); !meant {
			return false, err
		}
	}
	for _, name := range r.Lists {
		loaded, known := s.lists.Load(p.Lists[name])
		if !known { // treating it as empty would let everything through
			return false, fmt.Errorf("the list %s is not loaded yet", name)
		}
		if loaded.(list).hosts.contains(host) {
			return true, nil
		}
	}
	_, isName := netip.ParseAddr(host)
	return r.hosts.contains(host) || r.Addresses && isName == nil ||
		r.Hosts == nil && r.Lists == nil && !r.Addresses, nil
}
