package sender

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/publicsuffix"

	"trivet/internal/base/textutil"
	"trivet/internal/spam/related"
	"trivet/spam"
	"trivet/storage"
)

// origin scores the client's reverse name, its HELO name and the sender authentication results.
// ours holds this server's names and hosted domains. local means that the client's network has no
// public names.
//
// The reasons for the reverse name and the HELO name together count only as much as the stronger. An ARC
// seal lifts dmarc.fail only if its domain is trusted.
func origin(m *spam.Message, ours []string, local bool) []spam.Reason {
	var out []spam.Reason
	if !local {
		out = append(out, reverse(m)...)
	}
	out = append(out, greeting(m, ours, local)...)
	related.CountOnce(out) // both describe how the client is named
	return append(out, proven(m)...)
}

// reverse scores the client's reverse DNS name (iprev, RFC 8601 section 2.7.3).
func reverse(m *spam.Message) []spam.Reason {
	switch m.ReverseResult {
	case "permerror":
		return []spam.Reason{{Name: "rdns.none", Points: 1, Text: fmt.Sprintf("the client %s has no reverse DNS name", m.IP)}}
	case "fail":
		return []spam.Reason{{Name: "rdns.fail", Points: 1, Text: fmt.Sprintf("no reverse DNS name of the client %s resolves back to it", m.IP)}}
	case "pass":
		if Generic(m.Reverse, m.IP) {
			return []spam.Reason{{Name: "rdns.generic", Points: 1, Text: fmt.Sprintf("the client's name %s is one that providers give to customers", m.Reverse)}}
		}
	}
	return nil
}

// genericWords occur in the names that providers give to customer lines rather than servers.
var genericWords = []string{"dyn", "dynamic", "dsl", "adsl", "vdsl", "xdsl", "pool", "dhcp", "cable", "ppp", "pppoe", "dialup", "dial", "broadband",
	"customer", "cust", "client", "clients", "home", "res", "residential", "user", "unassigned", "unused", "mobile", "wireless", "fiber", "ftth", "catv", "hsd1", "nat"}

// serverWords occur in the names of mail servers. Large senders number their servers by address, as
// providers do with customer lines.
var serverWords = regexp.MustCompile(`mail|smtp|mta|send|relay|outbound|(^|[^a-z])(mx|out)[^a-z]`)

// Generic reports whether a host name suggests a customer line, or is derived from its IP address
// and does not name a mail server.
func Generic(name string, a netip.Addr) bool {
	name = strings.ToLower(name)
	below := belowRegistered(name)
	host, _, _ := strings.Cut(below, ".")
	words := strings.FieldsFunc(below, func(r rune) bool { return strings.ContainsRune(".-_", r) })
	customer := slices.ContainsFunc(words, func(w string) bool {
		return slices.Contains(genericWords, strings.TrimRight(w, "0123456789"))
	})
	if a.Is4() && madeOf(a.As4(), host, words) {
		return customer || !serverWords.MatchString(name)
	}
	return customer && strings.ContainsAny(host, "0123456789")
}

// madeOf reports whether a host name contains its IPv4 address in hexadecimal, or three of its four
// numbers.
func madeOf(address [4]byte, host string, words []string) bool {
	if strings.Contains(host, fmt.Sprintf("%x", address)) {
		return true
	}
	found := 0
	for _, octet := range address {
		if octet != 0 && slices.ContainsFunc(words, func(w string) bool {
			return strings.TrimLeft(w, "0abcdefghijklmnopqrstuvwxyz") == fmt.Sprint(octet)
		}) {
			found++
		}
	}
	return found >= 3
}

// belowRegistered returns the labels of name below its registered domain. It ignores private
// entries of the public suffix list, so that a provider's own domain counts as the registered one.
func belowRegistered(name string) string {
	suffix, atRegistry := publicsuffix.PublicSuffix(name)
	for !atRegistry && strings.Contains(suffix, ".") {
		_, suffix, _ = strings.Cut(suffix, ".")
		suffix, atRegistry = publicsuffix.PublicSuffix(suffix)
	}
	below := strings.TrimSuffix(strings.TrimSuffix(name, suffix), ".")
	return below[:max(0, strings.LastIndexByte(below, '.'))]
}

// greeting scores the client's HELO name.
func greeting(m *spam.Message, ours []string, local bool) []spam.Reason {
	name := strings.ToLower(strings.TrimSuffix(m.Helo, "."))
	reason := func(word string, points float64, text string) []spam.Reason {
		return []spam.Reason{{Name: "helo." + word, Points: points, Text: fmt.Sprintf("the client greets as %q, %s", m.Helo, text)}}
	}
	if literal, is := strings.CutPrefix(name, "["); is { // RFC 5321 section 4.1.3
		a, err := netip.ParseAddr(strings.TrimPrefix(strings.TrimSuffix(literal, "]"), "ipv6:"))
		if err != nil || a.Unmap() != m.IP.Unmap() {
			return reason("address", 1.5, "which is not its address")
		}
		if local {
			return nil // a local program
		}
		return reason("literal", 1, "by its address instead of its name")
	}
	if _, err := netip.ParseAddr(name); err == nil {
		return reason("address", 1.5, "a bare address")
	}
	if local {
		return nil
	}
	if isOurs(name, ours) && m.SPF != "pass" && m.HeloSPF != "pass" {
		return reason("ours", 2.5, "a name of this system")
	}
	if !strings.Contains(name, ".") {
		return reason("name", 1, "which is not a fully qualified host name")
	}
	return nil
}

func isOurs(name string, ours []string) bool {
	return slices.ContainsFunc(ours, func(o string) bool { return name == o || strings.HasSuffix(name, "."+o) })
}

// explained is the share of their points that failures of SPF and DKIM keep if DMARC has a result.
const explained = 1.0 / 3

// proven scores the SPF, DKIM and DMARC results. They establish only who the sender is, not whether
// the mail is wanted.
func proven(m *spam.Message) []spam.Reason {
	var out []spam.Reason
	add := func(name string, points float64, text string) {
		out = append(out, spam.Reason{Name: name, Points: points, Text: text})
	}
	switch m.SPF {
	case "fail":
		add("spf.fail", 2, "the client may not send for "+textutil.DomainOf(m.MailFrom))
	case "softfail":
		add("spf.softfail", 1, "the client should not send for "+textutil.DomainOf(m.MailFrom))
	case "none", "neutral":
		add("spf.none", 0.3, textutil.DomainOf(m.MailFrom)+" does not say who sends for it")
	}
	if len(m.DKIM) > 0 && !slices.ContainsFunc(m.DKIM, func(s spam.Signature) bool { return s.Result == "pass" }) {
		add("dkim.fail", 0.3, "no DKIM signature is valid")
	}
	if m.Domain != "" || m.DMARC == "fail" {
		// Either the author is proven, as in forwarded mail, or these failures are why DMARC fails.
		for i := range out {
			out[i].Points *= explained
		}
	}
	switch {
	case m.DMARC == "pass":
		add(storage.ReasonProven, -0.5, "the author's domain stands behind it: "+m.Organization) // storage reads the last word
	case m.Domain != "":
		add(storage.ReasonSigned, -0.3, "the author's domain signed it: "+m.Organization)
	case m.DMARC == "fail" && m.Sealer == "":
		add("dmarc.fail", 1.5, "DMARC fails for the author's domain")
	}
	return out
}
