// Package dnspurpose picks out the DNS records that a new domain needs first. The command setup,
// the wizard and the administration's overview share it.
package dnspurpose

import "strings"

// Host is the purpose of a server's address.
const Host = "host"

// Of returns mx, spf, dkim, dmarc or [Host] for a record that Trivet proposes for a domain, and ""
// for any other purpose. The record's name has its final dot.
func Of(recordType, name, domain string) string {
	switch {
	case recordType == "MX":
		return "mx"
	case recordType == "A", recordType == "AAAA":
		return Host
	case recordType == "TXT" && name == domain+".":
		return "spf"
	case strings.Contains(name, "._domainkey."):
		return "dkim"
	case strings.HasPrefix(name, "_dmarc."):
		return "dmarc"
	}
	return ""
}

// IsMail reports whether records of a purpose route or authenticate the domain's mail.
func IsMail(purpose string) bool { return purpose != "" && purpose != Host }
