package directory

import (
	"fmt"
	"regexp"
	"strings"

	"trivet/storage/engine"
)

// The rules in address.go apply to local addresses. The looser rules in this file apply to senders
// and recipients, whose addresses other systems chose.

// MaxRecipient is the maximum length of a sender or recipient address in bytes. It allows the
// longest sender that SMTP accepts to be rewritten for forwarding.
const MaxRecipient = 900

// foreignDomain matches names in use that IDNA refuses, such as mail_out.example.org, and address
// literals (RFC 5321 section 4.1.3).
var foreignDomain = regexp.MustCompile(
	`^(` + foreignLabel + `\.)*` + foreignLabel + `$|^\[[0-9A-Za-z:.]+\]$`)

const foreignLabel = `\w([\w-]{0,61}\w)?`

// RecipientDomain is like [CanonicalDomain] but also accepts address literals and remote names that
// IDNA refuses.
func RecipientDomain(name string) (string, error) {
	domain, err := CanonicalDomain(name)
	if err != nil && len(name) <= MaxDomain && foreignDomain.MatchString(name) {
		return strings.ToLower(name), nil
	}
	return domain, err
}

// CanonicalRecipient is like [Canonical] but accepts any sender or recipient address.
func CanonicalRecipient(address string) (string, error) {
	local, domain, err := splitRecipient(address)
	return local + "@" + domain, err
}

func splitRecipient(address string) (local, domain string, err error) {
	local, domain, err = splitAddress(address, RecipientDomain)
	if err == nil && (local == "" || len(address) > MaxRecipient || engine.HasControl(local)) {
		return "", "", engine.Fail("address "+engine.Quote(address), engine.KindInvalid,
			fmt.Sprintf("use the form user@domain, in at most %d printable characters", MaxRecipient))
	}
	return local, domain, err
}

// WrittenRecipient is like [WrittenAddress] but accepts any sender or recipient address.
func WrittenRecipient(written string) (string, error) {
	return cleanAddress(written, splitRecipient)
}

// NewRecipient returns the canonical form of a typed group member or target of an alias, forward or
// rule.
func NewRecipient(written string) (string, error) {
	address, err := WrittenRecipient(written)
	if err != nil {
		return "", err
	}
	return CanonicalRecipient(address)
}

// newRecipients returns the results of [NewRecipient], sorted and without duplicates.
func newRecipients(written []string) ([]string, error) {
	out := make([]string, len(written))
	for i, a := range written {
		var err error
		if out[i], err = NewRecipient(a); err != nil {
			return nil, err
		}
	}
	return uniqueTexts(out), nil
}
