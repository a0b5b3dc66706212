// Package envelope parses and formats the addresses of a mail envelope (RFC 5321 section 4.1.2), and
// rewrites senders for forwarding (SRS).
package envelope

import (
	"net/netip"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/idna"

	"trivet/internal/base/textutil"
)

const (
	// MaxLocalPart limits an unquoted local part, in bytes. RFC 5321 section 4.5.3.1.1 says 64,
	// but senders that use VERP, BATV or SRS exceed that.
	MaxLocalPart = 255
	maxDomain    = 255 // bytes, as A-labels (RFC 5321 section 4.5.3.1.2)
	maxLabel     = 63  // bytes (RFC 1035 section 2.3.4)
	// maxRewritten limits a rewritten local part, which holds the whole original address.
	maxRewritten = len("SRS0==dd==") + srsHash + maxDomain + MaxLocalPart
)

// Path is a reverse-path or forward-path without its source route. The zero Path is the null sender.
type Path struct {
	Local         string // unquoted
	Domain        string // lower-case A-labels, or an address literal; empty for <postmaster>
	International bool   // the address contains non-ASCII characters
}

// IsNull reports whether p is the null sender, <>.
func (p Path) IsNull() bool { return p == Path{} }

// HasLiteral reports whether the domain of p is an address literal such as [192.0.2.1].
func (p Path) HasLiteral() bool { return strings.HasPrefix(p.Domain, "[") }

// Unquoted returns local@domain without any quoting, or "" for the null sender.
func (p Path) Unquoted() string {
	if p.IsNull() {
		return ""
	}
	return p.Local + "@" + p.Domain
}

// ParseAddress parses an address without angle brackets. It refuses the null sender.
func ParseAddress(address string) (Path, bool) {
	p, rest, ok := ParsePath("<" + address + ">")
	return p, ok && rest == "" && !p.IsNull()
}

// ParsePath parses a path in angle brackets at the start of s, and returns the text after it. <>
// gives the zero Path, and <postmaster> a Path without a domain.
func ParsePath(s string) (p Path, rest string, ok bool) {
	if rest, ok := strings.CutPrefix(s, "<>"); ok {
		return Path{}, rest, true
	}
	s, ok = strings.CutPrefix(s, "<")
	if !ok || !utf8.ValidString(s) {
		return Path{}, "", false
	}
	if s, ok = cutRoute(s); !ok {
		return Path{}, "", false
	}
	if p.Local, s, ok = cutLocalPart(s); !ok {
		return Path{}, "", false
	}
	if rest, ok := strings.CutPrefix(s, ">"); ok && strings.EqualFold(p.Local, "postmaster") {
		return p, rest, true // RFC 5321 section 4.5.1
	}
	domain, rest, closed := strings.Cut(s, ">")
	if !closed || !strings.HasPrefix(domain, "@") {
		return Path{}, "", false
	}
	p.International = !textutil.IsASCII(p.Local) || !textutil.IsASCII(domain)
	p.Domain, ok = canonicalDomain(domain[1:])
	return p, rest, ok
}

// cutRoute drops a source route, which is accepted and ignored (RFC 5321 appendix C).
func cutRoute(s string) (string, bool) {
	if !strings.HasPrefix(s, "@") {
		return s, true
	}
	_, s, ok := strings.Cut(s, ":")
	return s, ok
}

// cutLocalPart parses a Dot-string or a Quoted-string. It accepts empty atoms, because some senders
// use them; [Path.String] quotes them.
func cutLocalPart(s string) (local, rest string, ok bool) {
	if strings.HasPrefix(s, `"`) {
		local, rest, ok = cutQuoted(s[1:])
	} else {
		n := strings.IndexFunc(s, func(c rune) bool { return !isAtext(c) && c != '.' })
		if n < 0 {
			return "", "", false
		}
		local, rest, ok = s[:n], s[n:], true
	}
	fits := len(local) <= MaxLocalPart || IsRewritten(local) && len(local) <= maxRewritten
	return local, rest, ok && local != "" && fits
}

// cutQuoted parses a Quoted-string after its opening quote.
func cutQuoted(s string) (value, rest string, ok bool) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case c == '"':
			return b.String(), s[i+1:], true
		case c == '\\' && i+1 < len(s):
			i++
		case c < ' ' || c == 0x7f || c == '\\':
			return "", "", false
		}
		if s[i] < ' ' || s[i] == 0x7f {
			return "", "", false
		}
		b.WriteByte(s[i])
	}
	return "", "", false
}

// isAtext reports whether c is atext (RFC 5322 section 3.2.3), extended to UTF-8 (RFC 6531 section
// 3.3).
func isAtext(c rune) bool {
	return IsAlphanumeric(c) || c >= utf8.RuneSelf || strings.ContainsRune("!#$%&'*+-/=?^_`{|}~", c)
}

// canonicalDomain checks a Domain or address-literal and returns it in lower
// case, internationalized labels as A-labels.
func canonicalDomain(s string) (string, bool) {
	if strings.HasPrefix(s, "[") {
		return canonicalLiteral(s)
	}
	if !textutil.IsASCII(s) {
		ascii, err := idna.Lookup.ToASCII(s)
		if err != nil {
			return "", false
		}
		s = ascii
	}
	if len(s) > maxDomain {
		return "", false
	}
	for label := range strings.SplitSeq(s, ".") {
		if !isLabel(label) {
			return "", false
		}
	}
	return strings.ToLower(s), true
}

// isLabel reports whether s is a sub-domain (RFC 5321 section 4.1.2). It allows underscores,
// because some senders' domains have them.
func isLabel(s string) bool {
	if s == "" || len(s) > maxLabel || s[0] == '-' || s[len(s)-1] == '-' {
		return false
	}
	return !strings.ContainsFunc(s, func(c rune) bool { return !IsAlphanumeric(c) && c != '-' && c != '_' })
}

// canonicalLiteral checks an address-literal of RFC 5321 section 4.1.3.
func canonicalLiteral(s string) (string, bool) {
	inner, ok := strings.CutSuffix(s[1:], "]")
	if !ok {
		return "", false
	}
	const tag = "IPv6:"
	if len(inner) > len(tag) && strings.EqualFold(inner[:len(tag)], tag) {
		a, err := netip.ParseAddr(inner[len(tag):])
		return "[" + tag + a.String() + "]", err == nil && a.Is6() && a.Zone() == ""
	}
	a, err := netip.ParseAddr(inner)
	return "[" + a.String() + "]", err == nil && a.Is4()
}

// String returns the path without angle brackets, quoted so that it parses to the same Path.
func (p Path) String() string {
	if p.Domain == "" {
		return p.Local
	}
	return quoteLocal(p.Local) + "@" + p.Domain
}

func quoteLocal(s string) string {
	if isDotString(s) {
		return s
	}
	var b strings.Builder
	b.WriteByte('"')
	for i := range len(s) {
		if s[i] == '"' || s[i] == '\\' {
			b.WriteByte('\\')
		}
		b.WriteByte(s[i])
	}
	b.WriteByte('"')
	return b.String()
}

func isDotString(s string) bool {
	for atom := range strings.SplitSeq(s, ".") {
		if atom == "" || strings.ContainsFunc(atom, func(c rune) bool { return !isAtext(c) }) {
			return false
		}
	}
	return true
}

// Quote returns an address with its local part quoted if necessary.
func Quote(address string) string {
	i := strings.LastIndexByte(address, '@')
	if i < 0 {
		return address
	}
	return quoteLocal(address[:i]) + address[i:]
}

// IsAlphanumeric reports whether c is an ASCII letter or digit.
func IsAlphanumeric(c rune) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9'
}
