package web

import (
	"strings"

	"trivet/format/recipient"
)

// Addresses returns the entries of a typed or pasted list. "Bob Tanaka <bob@example.org>" gives only the address.
// Other text, such as "@example.org", is split into words, which the caller checks.
func Addresses(text string) (list []string) {
	for line := range strings.Lines(text) {
		named, err := recipient.Parse(line)
		if err != nil || !strings.Contains(line, "<") && !strings.Contains(line, "mailto:") {
			list = append(list, strings.Fields(strings.NewReplacer(",", " ", ";", " ").Replace(line))...)
			continue
		}

		for _, a := range named {
			list = append(list, a.Address)
		}
	}
	return list
}

// Address is like [Addresses] for a field with one address. Any other text is only trimmed.
func Address(text string) string {
	if list := Addresses(text); len(list) == 1 {
		return list[0]
	}
	return strings.TrimSpace(text)
}
