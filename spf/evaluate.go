package spf

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"trivet/internal/base/dnserr"
)

// evaluation is the state of one check, across all included records.
type evaluation struct {
	ctx          context.Context
	resolver     Resolver
	query        Query
	ip           netip.Addr
	helo         string
	localPart    string // local part of the sender
	senderDomain string // domain of the sender

	lookups, voids int
	names          []string // validated reverse names of ip; see hostNames
	namesKnown     bool
}

// outcome is the result of evaluating one record.
type outcome struct {
	result    Result
	reason    string
	mechanism string
	record    *record // the record that matched
	domain    string  // the domain of record
}

func permError(format string, args ...any) *outcome {
	return &outcome{result: PermError, reason: fmt.Sprintf(format, args...)}
}

func tempError(name string) *outcome {
	return &outcome{result: TempError, reason: fmt.Sprintf("the DNS did not answer for %.100q", name)}
}

// checkHost evaluates the policy of a domain (section 4).
func (e *evaluation) checkHost(domain string) *outcome {
	policy, out := e.findRecord(domain)
	if out != nil {
		return out
	}

	for _, d := range policy.directives {
		matches, failed := e.matches(d, domain)
		switch {
		case failed != nil:
			return failed
		case matches:
			reason := e.ip.String() + " matches " + strconv.Quote(d.text) + " of " + domain
			return &outcome{result: d.result, reason: reason, mechanism: d.text, record: policy, domain: domain}
		}
	}

	if policy.redirect == nil {
		return &outcome{result: Neutral, reason: "no mechanism of " + domain + " matches"} // section 4.7
	}
	return e.redirect(policy.redirect, domain)
}

// redirect continues with the record of another domain (section 6.1).
func (e *evaluation) redirect(target macroString, domain string) *outcome {
	if failed := e.countLookup(); failed != nil {
		return failed
	}

	name, ok := e.expandName(target, domain)
	if ok {
		name, ok = checkableDomain(name)
	}
	if !ok {
		return permError("redirect= of %s leads to no domain", domain)
	}

	out := e.checkHost(name)
	if out.result == None {
		return permError("redirect= of %s leads to %.100q, which has no policy", domain, name)
	}
	return out
}

// findRecord fetches and parses a domain's SPF record (sections 4.4 and 4.5). If there is no usable
// record, it returns the outcome instead.
func (e *evaluation) findRecord(domain string) (*record, *outcome) {
	texts, err := e.resolver.LookupTXT(e.ctx, domain)
	if err != nil && !dnserr.IsNotFound(err) {
		return nil, tempError(domain)
	}

	policy := ""
	found := 0
	for _, text := range texts {
		if isRecord(text) {
			policy = text
			found++
		}
	}

	switch found {
	case 0:
		return nil, &outcome{result: None, reason: domain + " has no policy"}
	case 1:
	default:
		return nil, permError("%s has %d policies instead of one", domain, found)
	}

	parsed, err := parseRecord(policy)
	if err != nil {
		return nil, permError("policy of %s: %v", domain, err)
	}
	return parsed, nil
}

// countLookup counts a term that causes a DNS lookup, and fails if the limit is exceeded.
func (e *evaluation) countLookup() *outcome {
	if e.lookups++; e.lookups > MaxLookups {
		return permError("more than %d terms need DNS lookups", MaxLookups)
	}
	return nil
}

// countVoidLookup counts a lookup that found no records, and fails if the limit is exceeded.
func (e *evaluation) countVoidLookup() *outcome {
	if e.voids++; e.voids > MaxVoidLookups {
		return permError("more than %d DNS lookups found no records", MaxVoidLookups)
	}
	return nil
}

// matches evaluates a mechanism (section 5).
func (e *evaluation) matches(d directive, domain string) (bool, *outcome) {
	switch d.mechanism {
	case "all":
		return true, nil
	case "ip4", "ip6":
		return d.prefix.Contains(e.ip), nil
	}

	if failed := e.countLookup(); failed != nil {
		return false, failed
	}

	name, ok := e.expandName(d.domain, domain)
	if !ok {
		return false, nil
	}

	switch d.mechanism {
	case "include":
		return e.include(name, domain)
	case "a":
		addresses, failed := e.addresses(name)
		return e.anyIn(addresses, d), failed
	case "mx":
		return e.mx(d, name)
	case "ptr":
		return e.ptr(name)
	default: // exists always queries A records (section 5.7)
		return e.exists(name)
	}
}

func (e *evaluation) exists(name string) (bool, *outcome) {
	addresses, err := e.resolver.LookupNetIP(e.ctx, "ip4", name)
	switch {
	case err == nil:
		return len(addresses) > 0, nil
	case dnserr.IsNotFound(err):
		return false, e.countVoidLookup()
	}
	return false, tempError(name)
}

// include evaluates the include mechanism (section 5.2).
func (e *evaluation) include(name, domain string) (bool, *outcome) {
	target, ok := checkableDomain(name)
	if !ok {
		return false, permError("include: of %s names no domain: %.100q", domain, name)
	}

	out := e.checkHost(target)
	switch out.result {
	case Pass:
		return true, nil
	case TempError, PermError:
		return false, out
	case None:
		return false, permError("include: of %s names %.100q, which has no policy", domain, target)
	}
	return false, nil
}

// family returns "ip4" or "ip6", according to the client's address.
func (e *evaluation) family() string {
	if e.ip.Is4() {
		return "ip4"
	}
	return "ip6"
}

// addresses looks up name in the client's address family. An empty answer counts as a void lookup.
func (e *evaluation) addresses(name string) ([]netip.Addr, *outcome) {
	addresses, err := e.resolver.LookupNetIP(e.ctx, e.family(), name)
	switch {
	case err == nil:
		return addresses, nil
	case dnserr.IsNotFound(err):
		return nil, e.countVoidLookup()
	}
	return nil, tempError(name)
}

// anyIn reports whether the client is in the network of one of addresses.
func (e *evaluation) anyIn(addresses []netip.Addr, d directive) bool {
	bits := d.bits4
	if !e.ip.Is4() {
		bits = d.bits6
	}

	for _, a := range addresses {
		if prefix, err := a.Unmap().Prefix(bits); err == nil && prefix.Contains(e.ip) {
			return true
		}
	}
	return false
}

// mx evaluates the mx mechanism (section 5.4).
func (e *evaluation) mx(d directive, name string) (bool, *outcome) {
	exchangers, err := e.resolver.LookupMX(e.ctx, name)
	switch {
	case dnserr.IsNotFound(err):
		return false, e.countVoidLookup()
	case err != nil:
		return false, tempError(name)
	case len(exchangers) > maxHosts: // section 4.6.4
		return false, permError("%.100q has more than %d mail exchangers", name, maxHosts)
	}

	for _, mx := range exchangers {
		addresses, err := e.resolver.LookupNetIP(e.ctx, e.family(), mx.Host)
		if err != nil && !dnserr.IsNotFound(err) {
			return false, tempError(mx.Host)
		}
		if e.anyIn(addresses, d) {
			return true, nil
		}
	}
	return false, nil
}

// ptr evaluates the ptr mechanism (section 5.5).
func (e *evaluation) ptr(target string) (bool, *outcome) {
	names, void := e.hostNames()
	if void {
		return false, e.countVoidLookup()
	}

	for _, name := range names {
		if isWithin(name, target) {
			return true, nil
		}
	}
	return false, nil
}

// isWithin reports whether name is domain or below it.
func isWithin(name, domain string) bool {
	name, domain = strings.ToLower(name), strings.ToLower(domain)
	return name == domain || strings.HasSuffix(name, "."+domain)
}

// hostNames returns the forward-confirmed names among the client's first ten PTR records, and
// whether it has no PTR record. It ignores DNS errors.
func (e *evaluation) hostNames() (names []string, void bool) {
	if e.namesKnown {
		return e.names, false
	}

	e.namesKnown = true
	found, err := e.resolver.LookupAddr(e.ctx, e.ip.String())
	if dnserr.IsNotFound(err) {
		return nil, true
	}

	for _, name := range found[:min(len(found), maxHosts)] {
		addresses, _ := e.resolver.LookupNetIP(e.ctx, e.family(), name)
		for _, a := range addresses {
			if a.Unmap() == e.ip {
				e.names = append(e.names, strings.TrimSuffix(name, "."))
				break
			}
		}
	}
	return e.names, false
}

// hostName returns the value of %{p}: the client's validated name that best matches domain, or
// "unknown" (section 7.3).
func (e *evaluation) hostName(domain string) string {
	names, _ := e.hostNames()
	best := "unknown"
	for i, name := range names {
		if strings.EqualFold(name, domain) {
			return name
		}
		within := isWithin(name, domain)
		if i == 0 || within && !isWithin(best, domain) {
			best = name
		}
	}
	return best
}
