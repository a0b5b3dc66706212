// Package operator describes the aliases that come with a new domain.
package operator

import "trivet/storage"

// Addresses returns the addresses that every domain must have (RFC 2142 section 5 and RFC 5321
// section 4.5.1).
func Addresses(domain string) []string { return []string{"postmaster@" + domain, "abuse@" + domain} }

// Target returns the address of the first enabled administrator, or "".
func Target(accounts []storage.Account) string {
	for _, a := range accounts {
		if a.Admin && !a.Disabled {
			return a.Address
		}
	}
	return ""
}
