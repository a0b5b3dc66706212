package rules

import (
	"fmt"
	"regexp"
	"strings"
)

// Audience is a list of accounts: "ann@example.org", "group:board@example.org",
// "domain:example.org", or "accounts" for all.
type Audience []string

var validAudience = regexp.MustCompile(`^(accounts|domain:[^\s@:]+|(group:)?[^\s@:*]+@[^\s@:]+)$`)

// Check returns an error if an entry is malformed.
func (a Audience) Check() error {
	for _, entry := range a {
		if !validAudience.MatchString(entry) {
			return fmt.Errorf("invalid %q; write ADDRESS, group:ADDRESS, domain:NAME or accounts",
				entry)
		}
	}
	return nil
}

// Includes reports whether the audience includes the account with the given canonical address.
func (a Audience) Includes(address string, inGroup func(string) (bool, error)) (bool, error) {
	for _, entry := range a {
		entry = strings.ToLower(entry)
		kind, name, _ := strings.Cut(entry, ":")
		if entry == "accounts" || entry == address ||
			kind == "domain" && strings.HasSuffix(address, "@"+name) {
			return true, nil
		}
		if kind == "group" {
			if member, err := inGroup(name); member || err != nil {
				return member, err
			}
		}
	}
	return false, nil
}
