package spf

import (
	"encoding/hex"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/textutil"
)

// macroString is a parsed macro-string (RFC 7208 section 7.1). It is nil if absent, and non-nil if
// present but empty.
type macroString []macro

// macro is a macro if letter is set, and otherwise literal text.
type macro struct {
	literal string
	escaped bool // the literal was written as %%, %_ or %-

	letter     byte // in lower case
	urlEscape  bool // the letter was upper case
	keep       int  // labels to keep, from the right; 0 means all
	reverse    bool
	delimiters string
}

// place is the context of a macro-string, which decides the syntax allowed.
type place uint8

const (
	inRecord place = iota
	inExplanation
)

const (
	recordLetters      = "slodiphv"
	explanationLetters = recordLetters + "crt" // section 7.2
	delimiterLetters   = ".-+,/_="
)

// parseMacros parses a macro-string or an explain-string, which may also contain spaces.
func parseMacros(text string, where place) (macroString, error) {
	out := macroString{}
	literal := 0 // start of the literal text not yet in out
	for at := 0; at < len(text); {
		switch c := text[at]; {
		case c == '%':
			if literal < at {
				out = append(out, macro{literal: text[literal:at]})
			}

			m, n, err := parseMacro(text[at:], where)
			if err != nil {
				return nil, err
			}

			out = append(out, m)
			at += n
			literal = at
		case c > ' ' && c <= '~' || c == ' ' && where == inExplanation:
			at++
		default:
			return nil, fmt.Errorf("byte %#x is not allowed", c)
		}
	}

	if literal < len(text) {
		out = append(out, macro{literal: text[literal:]})
	}
	return out, nil
}

// parseMacro parses the macro or escape at the start of text, and returns its length.
func parseMacro(text string, where place) (m macro, n int, err error) {
	if len(text) < 2 {
		return m, 0, fmt.Errorf("a percent sign stands alone")
	}

	switch text[1] {
	case '%':
		return macro{literal: "%", escaped: true}, 2, nil
	case '_':
		return macro{literal: " ", escaped: true}, 2, nil
	case '-':
		return macro{literal: "%20", escaped: true}, 2, nil
	case '{':
	default:
		return m, 0, fmt.Errorf("%.2q is not a valid macro", text)
	}

	end := strings.IndexByte(text, '}')
	if end < 3 {
		return m, 0, fmt.Errorf("%.20q is not a valid macro", text)
	}

	m, err = parseTransformers(text[2:end], where)
	return m, end + 1, err
}

// parseTransformers parses the text between a macro's braces.
func parseTransformers(inner string, where place) (macro, error) {
	m := macro{letter: inner[0] | 0x20, urlEscape: 'A' <= inner[0] && inner[0] <= 'Z'}
	letters := recordLetters
	if where == inExplanation {
		letters = explanationLetters
	}
	if inner[0] < 'A' || strings.IndexByte(letters, m.letter) < 0 {
		return m, fmt.Errorf("macro letter %q is not allowed here", inner[0])
	}

	rest := strings.TrimLeft(inner[1:], "0123456789")
	if digits := inner[1 : len(inner)-len(rest)]; digits != "" {
		n, err := strconv.ParseUint(digits, 10, 31)
		if err != nil {
			n = maxName // more than any name has labels
		}
		m.keep = int(n)
		if n == 0 {
			return m, fmt.Errorf("a macro's label count must not be 0")
		}
	}

	if rest != "" && rest[0]|0x20 == 'r' {
		m.reverse = true
		rest = rest[1:]
	}

	if strings.Trim(rest, delimiterLetters) != "" {
		return m, fmt.Errorf("%.20q is not a valid delimiter", rest)
	}

	m.delimiters = rest
	return m, nil
}

// hasLocalPart reports whether s depends on the sender's local part.
func (s macroString) hasLocalPart() bool {
	return slices.ContainsFunc(s, func(m macro) bool { return m.letter == 's' || m.letter == 'l' })
}

// expand returns the text with the values of its macros.
func (e *evaluation) expand(s macroString, domain string) string {
	var out strings.Builder
	for _, m := range s {
		if m.letter == 0 {
			out.WriteString(m.literal)
			continue
		}
		out.WriteString(m.transform(e.value(m.letter, domain)))
	}
	return out.String()
}

// expandName expands s to a name for lookup, dropping labels from the left until it fits (section
// 7.3). It fails if the name depends on a non-ASCII local part (RFC 8616 section 4).
func (e *evaluation) expandName(s macroString, domain string) (string, bool) {
	if s == nil {
		return domain, true
	}
	if s.hasLocalPart() && !textutil.IsASCII(e.localPart) {
		return "", false
	}

	name := strings.TrimSuffix(e.expand(s, domain), ".")
	for len(name) > maxName {
		_, rest, ok := strings.Cut(name, ".")
		if !ok {
			return "", false
		}
		name = rest
	}
	return name, true
}

// value returns the value of a macro letter (section 7.2).
func (e *evaluation) value(letter byte, domain string) string {
	switch letter {
	case 's':
		return e.localPart + "@" + e.senderDomain
	case 'l':
		return e.localPart
	case 'o':
		return e.senderDomain
	case 'd':
		return domain
	case 'i':
		return dotted(e.ip)
	case 'p':
		return e.hostName(domain)
	case 'v':
		if e.ip.Is4() {
			return "in-addr"
		}
		return "ip6"
	case 'h':
		return e.helo
	case 'c':
		return e.ip.String()
	case 'r':
		if e.query.Receiver != "" {
			return e.query.Receiver
		}
		return "unknown"
	default: // 't'
		return strconv.FormatInt(e.query.Now.Unix(), 10)
	}
}

// dotted formats ip for %{i}. An IPv6 address becomes dot-separated nibbles, in upper case as in
// section 7.4.
func dotted(ip netip.Addr) string {
	if ip.Is4() {
		return ip.String()
	}
	bytes := ip.As16()
	digits := strings.ToUpper(hex.EncodeToString(bytes[:]))
	return strings.Join(strings.Split(digits, ""), ".")
}

// transform applies a macro's splitting, reversal, truncation and URL escaping to value (section
// 7.3).
func (m macro) transform(value string) string {
	if m.keep > 0 || m.reverse || m.delimiters != "" {
		delimiters := m.delimiters
		if delimiters == "" {
			delimiters = "."
		}

		labels := splitAny(value, delimiters)
		if m.reverse {
			slices.Reverse(labels)
		}
		if m.keep > 0 && m.keep < len(labels) {
			labels = labels[len(labels)-m.keep:]
		}

		value = strings.Join(labels, ".")
	}

	if m.urlEscape {
		return urlEscape(value)
	}
	return value
}

// splitAny splits s at every byte that occurs in cut.
func splitAny(s, cut string) []string {
	var parts []string
	for {
		at := strings.IndexAny(s, cut)
		if at < 0 {
			return append(parts, s)
		}
		parts = append(parts, s[:at])
		s = s[at+1:]
	}
}

// urlEscape escapes all but the unreserved characters of RFC 3986.
func urlEscape(s string) string {
	var out strings.Builder
	for i := range len(s) {
		c := s[i]
		if 'a' <= c|0x20 && c|0x20 <= 'z' || '0' <= c && c <= '9' || strings.IndexByte("-._~", c) >= 0 {
			out.WriteByte(c)
		} else {
			fmt.Fprintf(&out, "%%%02X", c)
		}
	}
	return out.String()
}
