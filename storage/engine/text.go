package engine

import "strings"

// HasControl reports whether s contains an ASCII control character.
func HasControl(s string) bool {
	return strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r == 0x7f })
}

// Quote makes untrusted text safe for an error message: it truncates it, and replaces control
// characters and invalid UTF-8.
func Quote(s string) string {
	if len(s) > 100 {
		s = s[:100] + "..."
	}

	return strings.ToValidUTF8(strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f {
			return '?'
		}
		return r
	}, s), "?")
}

// Clip truncates s to limit bytes, and replaces invalid UTF-8.
func Clip(s string, limit int) string {
	return strings.ToValidUTF8(s[:min(len(s), limit)], "?")
}
