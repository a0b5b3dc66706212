package directory

import (
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/net/idna"
	"golang.org/x/text/unicode/norm"

	"trivet/internal/base/printable"
	"trivet/internal/base/unicode15"
	"trivet/storage/engine"
)

// Limits of addresses, RFC 5321 section 4.5.3.1.
const (
	MaxLocalPart = 64  // bytes
	MaxDomain    = 255 // bytes, as A-labels
	MaxAddress   = 254 // bytes (RFC 3696 erratum 1690)

	// maxName is the longest UTF-8 form of a valid domain. Longer names are refused before the
	// conversion to A-labels, which takes quadratic time.
	maxName = 4 * MaxDomain
)

// CanonicalDomain returns name in lower case as A-labels, without a final dot.
func CanonicalDomain(name string) (string, error) {
	name = strings.TrimSuffix(name, ".")
	ascii, err := "", error(nil)
	if isLettersAndDigits(name) {
		ascii = name
	} else if len(name) <= maxName {
		ascii, err = idna.Lookup.ToASCII(name)
	}
	if err != nil || ascii == "" || len(ascii) > MaxDomain ||
		strings.ContainsAny(ascii, "@/\\ \x00") {
		return "", engine.Fail("domain "+engine.Quote(name), engine.KindInvalid,
			"use a name such as example.org")
	}
	for label := range strings.SplitSeq(ascii, ".") {
		if label == "" || len(label) > 63 {
			return "", engine.Fail("domain "+engine.Quote(name), engine.KindInvalid,
				"each label must have 1 to 63 characters")
		}
	}
	return strings.ToLower(ascii), nil
}

// isLettersAndDigits reports whether name has only lower-case ASCII letters, digits and dots, and
// so needs no IDNA conversion.
func isLettersAndDigits(name string) bool {
	return !strings.ContainsFunc(name, func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < '0' || c > '9') && c != '.'
	})
}

// CanonicalAddress splits an address at its last @ and returns the forms that the directory
// compares: the local part in NFC and lower case, unquoted where it was quoted, and the domain as
// [CanonicalDomain] gives it.
func CanonicalAddress(address string) (local, domain string, err error) {
	if local, domain, err = splitAddress(address, CanonicalDomain); err != nil {
		return "", "", err
	}
	if local == "" || len(local) > MaxLocalPart || len(local)+1+len(domain) > MaxAddress ||
		engine.HasControl(local) {
		return "", "", engine.Fail("address "+engine.Quote(address), engine.KindInvalid,
			"the part before the @ must have 1 to 64 printable characters")
	}
	return local, domain, nil
}

// splitAddress returns the canonical local part and domain without validating the local part.
func splitAddress(
	address string, canonicalDomain func(string) (string, error),
) (local, domain string, err error) {
	i := strings.LastIndexByte(address, '@')
	if i < 1 || !utf8.ValidString(address) {
		return "", "", engine.Fail("address "+engine.Quote(address), engine.KindInvalid,
			"use the form user@domain")
	}
	if domain, err = canonicalDomain(address[i+1:]); err != nil {
		return "", "", err
	}
	return unicode15.Lower(unicode15.Normalize(norm.NFC, unquoteLocal(address[:i]))), domain, nil
}

// Canonical returns the result of [CanonicalAddress] as one string.
func Canonical(address string) (string, error) {
	local, domain, err := CanonicalAddress(address)
	return local + "@" + domain, err
}

// canonicalName returns the canonical form of an address or a domain.
func canonicalName(name string) (string, error) {
	if strings.Contains(name, "@") {
		return Canonical(name)
	}
	return CanonicalDomain(name)
}

// WrittenAddress cleans up an address that a person typed or pasted, removing surrounding white
// space and a mailto: prefix. It refuses undeliverable forms such as "ann,bob@example.org". A
// quoted local part may contain special characters and keeps its quotes.
func WrittenAddress(written string) (string, error) {
	return cleanAddress(written, CanonicalAddress)
}

func cleanAddress(written string, split func(string) (string, string, error)) (string, error) {
	address := strings.TrimSpace(written)
	if len(address) > len(mailto) && strings.EqualFold(address[:len(mailto)], mailto) {
		address = strings.TrimSpace(address[len(mailto):])
	}
	local, domain, err := split(address)
	if err == nil && !printable.IsLine(local) {
		return "", engine.Fail("address "+engine.Quote(written), engine.KindInvalid,
			"write it without control characters")
	}
	if err != nil || isDotAtom(local) {
		return local + "@" + domain, err
	}
	if as := address[:strings.LastIndexByte(address, '@')]; unquoteLocal(as) == as {
		return "", engine.Fail("address "+engine.Quote(written), engine.KindInvalid,
			"write one address at a time, as user@domain, without spaces, commas and brackets")
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(local) + `"@` + domain, nil
}

// NewAddress returns the canonical form of a typed address. Every new local address must pass
// through it.
func NewAddress(written string) (string, error) {
	address, err := WrittenAddress(written)
	if err != nil {
		return "", err
	}
	return Canonical(address)
}

const mailto = "mailto:"

// isDotAtom reports whether a local part needs no quotes (RFC 5322 section 3.2.3, RFC 6531 section
// 3.3). It allows dots anywhere, because some systems have such addresses.
func isDotAtom(local string) bool {
	return !strings.ContainsFunc(local, func(r rune) bool {
		return unicode.IsSpace(r) || strings.ContainsRune(`()<>[]:;@\,"`, r)
	})
}

// unquoteLocal undoes the Quoted-string of RFC 5321 section 4.1.2.
func unquoteLocal(local string) string {
	if len(local) < 2 || local[0] != '"' || local[len(local)-1] != '"' {
		return local
	}
	var b strings.Builder
	inner := local[1 : len(local)-1]
	for i := 0; i < len(inner); i++ {
		if inner[i] == '\\' && i+1 < len(inner) {
			i++
		}
		b.WriteByte(inner[i])
	}
	return b.String()
}
