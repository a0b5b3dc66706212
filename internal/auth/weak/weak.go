// Package weak recognises new passwords that are among the first guesses. Every entrance refuses
// them, except as imported hashes.
package weak

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// MinLength is the least number of characters in a password (NIST SP 800-63B).
const MinLength = 8

// Password reports whether a password is short, or is the account's address or a side of it.
func Password(password, address string) bool {
	local, domain, _ := strings.Cut(address, "@")
	isPassword := func(name string) bool { return strings.EqualFold(name, password) }

	return utf8.RuneCountInString(password) < MinLength || slices.ContainsFunc([]string{address, local, domain}, isPassword)
}

// Check returns an error that states the rule if [Password] is true.
func Check(password, address string) error {
	if Password(password, address) {
		return fmt.Errorf("the password needs %d characters, and must not be the account's name", MinLength)
	}
	return nil
}
