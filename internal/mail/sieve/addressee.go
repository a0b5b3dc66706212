package sieve

import (
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/envelope"
)

// Addressee is the account that gets a message.
type Addressee struct {
	Address   string
	Delimiter string   // of subaddresses in its domain; empty: there are none
	Written   []string // the addresses by which the sender has reached it; empty: Address
}

// Fields returns X-Original-To and Delivered-To for each written address, as Postfix adds them. The
// second has the account's address, with the detail of the first.
func (a Addressee) Fields() (fields []byte) {
	if len(a.Written) == 0 && a.Address != "" {
		a.Written = []string{envelope.Quote(a.Address)}
	}
	for _, written := range a.Written {
		fields = append(fields, "X-Original-To: "+written+"\r\n"...)
		fields = append(fields, "Delivered-To: "+envelope.Quote(a.withDetailOf(written))+"\r\n"...)
	}
	return fields
}

func (a Addressee) withDetailOf(written string) string {
	to, _ := envelope.ParseAddress(written)
	domain := "@" + textutil.DomainOf(a.Address)
	user := strings.TrimSuffix(a.Address, domain)
	_, detail, found := strings.Cut(to.Local, a.Delimiter)
	if !found || a.Delimiter == "" || strings.Contains(user, a.Delimiter) { // such a user has no subaddresses
		return a.Address
	}
	return user + a.Delimiter + detail + domain
}

// cutDetail splits a local part at "+" or, in the recipient's domains, at their delimiter (RFC 5233).
func (r *run) cutDetail(local, domain string) (user, detail string, found bool) {
	delimiter := r.Addressee.Delimiter
	if r.ignoresAddressee || delimiter == "" || !strings.Contains(local, delimiter) || !r.isOwnDomain(domain) {
		delimiter = "+"
	}
	return strings.Cut(local, delimiter)
}

func (r *run) isOwnDomain(domain string) bool {
	return strings.EqualFold(domain, textutil.DomainOf(r.To)) ||
		strings.EqualFold(domain, textutil.DomainOf(r.Addressee.Address))
}
