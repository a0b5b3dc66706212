// Package textutil has the operations on strings that several packages need.
package textutil

import (
	"strings"
	"unicode/utf8"
)

// IsASCII reports whether s has no byte above 127.
func IsASCII(s string) bool {
	for i := range len(s) {
		if s[i] >= utf8.RuneSelf {
			return false
		}
	}
	return true
}

// Truncate shortens s to at most n bytes without splitting a character.
func Truncate(s string, n int) string {
	if len(s) <= n {
		return s
	}
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n]
}

// Abbreviate is like [Truncate], but appends an ellipsis if it shortens s.
func Abbreviate(s string, n int) string {
	if len(s) <= n {
		return s
	}
	return Truncate(s, n) + "…"
}

// CutPrefixFold is like [strings.CutPrefix], but ignores case.
func CutPrefixFold(s, prefix string) (string, bool) {
	if len(s) < len(prefix) || !strings.EqualFold(s[:len(prefix)], prefix) {
		return s, false
	}
	return s[len(prefix):], true
}

// DomainOf returns the part of a mail address after the last @, or all of it if there is no @.
func DomainOf(address string) string { return address[strings.LastIndexByte(address, '@')+1:] }
