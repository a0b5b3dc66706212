// Package writer finds the person for whom a form or a service has sent a message.
package writer

import (
	"strings"

	"trivet/spam"
	"trivet/spam/sign"
	"trivet/spam/threat"
	"trivet/storage/message"
)

// Of returns the address, in lower case, of the person for whom From has sent m: the only address in
// Reply-To, if it is in another organisation. It returns "" if From writes for itself, as free mailboxes,
// lists and newsletters always do.
//
// Nothing proves the address. It is only as credible as From.
func Of(m *spam.Message, lists *sign.Lists) string {
	var replies []message.Address
	for _, field := range message.AllHeaders(m.Header, "Reply-To") {
		replies = append(replies, message.ParseAddressList(field)...)
	}
	if len(replies) != 1 || len(m.Author) != 1 || m.Field("List-Id") != "" || m.Field("List-Unsubscribe") != "" {
		return ""
	}

	from, reply := domainOf(m.Author[0]), domainOf(replies[0])
	if from == "" || reply == "" || lists.Freemail(from) || threat.Organization(from) == threat.Organization(reply) {
		return ""
	}
	return strings.ToLower(replies[0].Addr())
}

func domainOf(a message.Address) string { return threat.Author{Address: a.Addr()}.Domain() }
