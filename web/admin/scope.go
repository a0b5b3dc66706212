package admin

import (
	"cmp"
	"slices"
	"strings"

	"trivet/paging"
	"trivet/storage"
)

// scope is the set of domains that a visitor administers.
type scope struct {
	all     bool
	domains []string // as [storage.CanonicalDomain] gives them
}

// has reports whether an address or a domain is in the scope. It compares canonical names, as the
// directory does, so that no alternative spelling bypasses the check.
func (s scope) has(subject string) bool {
	if s.all {
		return true
	}
	var domain string
	var err error
	if strings.Contains(subject, "@") {
		_, domain, err = storage.CanonicalAddress(subject)
	} else {
		domain, err = storage.CanonicalDomain(subject)
	}
	return err == nil && slices.Contains(s.domains, domain)
}

// within returns the scope as operations take it. An empty string means all domains.
func (s scope) within() string { return strings.Join(s.domains, " ") }

// denied returns the error for a subject outside a domain administrator's scope.
func denied() error {
	return &storage.Error{Op: "administer", Kind: storage.KindDenied, Hint: "this is not yours to administer"}
}

// permits refuses an action outside the visitor's scope, and one that would let a domain
// administrator gain rights, such as setting the password of a more privileged account.
func (c *call) permits(act action, f form) error {
	if c.scope.all || act.narrowed {
		return nil
	}
	if !act.scoped || act.subject == nil || !c.scope.has(act.subject(f)) {
		return denied()
	}
	for _, name := range act.within {
		other := f.text(name)
		if other != "" && !c.scope.has(other) {
			return denied()
		}
		if err := c.mayTouch(other); err != nil {
			return err
		}
	}
	return c.mayTouch(act.subject(f))
}

// mayTouch refuses the addresses that lead to accounts with more rights than the visitor's.
func (c *call) mayTouch(subject string) error {
	if !strings.Contains(subject, "@") {
		return nil
	}
	return c.guard(subject)
}

// mayChangePolicy refuses a change of a domain's policy that could divert the mail of a more
// privileged account.
func (c *call) mayChangePolicy(wanted storage.Domain) error {
	name, err := storage.CanonicalDomain(wanted.Name)
	if err != nil || c.scope.all {
		return err
	}
	domains, err := c.domains(paging.Request{})
	i := slices.IndexFunc(domains, func(d storage.Domain) bool { return d.Name == name })
	if err != nil || i < 0 {
		return cmp.Or(err, denied())
	}
	var touched []string
	if now := domains[i]; now.AliasOf != wanted.AliasOf || now.Delimiter != wanted.Delimiter {
		touched = append(touched, name)
	}
	if now := domains[i].CatchAll; now != wanted.CatchAll {
		touched = append(touched, now)
	}
	return c.guard(touched...)
}

func (c *call) guard(names ...string) error {
	if c.scope.all {
		return nil
	}
	return c.store.GuardPrivileged(c.req.Context(), c.Account.ID, names...)
}
