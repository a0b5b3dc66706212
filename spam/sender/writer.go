package sender

import (
	"slices"
	"strings"

	"trivet/spam"
	"trivet/spam/sign"
	"trivet/spam/threat"
	"trivet/storage/message"
)

// writerOf returns the address, in lower case, of the person for whom From has sent m: the only address in
// Reply-To, if it is in another organisation. It returns "" if From writes for itself, as free mailboxes,
// lists and newsletters always do.
//
// Nothing proves the address. It is only as credible as From.
func writerOf(m *spam.Message, lists *sign.Lists) string {
	var replies []message.Address
	for _, field := range message.AllHeaders(m.Header, "Reply-To") {
		replies = append(replies, message.ParseAddressList(field)...)
	}
	if len(replies) != 1 || len(m.Author) != 1 || m.Field("List-Id") != "" || m.Field("List-Unsubscribe") != "" {
		return ""
	}

	from, reply := domainOfAddress(m.Author[0]), domainOfAddress(replies[0])
	if from == "" || reply == "" || lists.Freemail(from) || threat.Organization(from) == threat.Organization(reply) {
		return ""
	}
	return strings.ToLower(replies[0].Addr())
}

func domainOfAddress(a message.Address) string { return threat.Author{Address: a.Addr()}.Domain() }

const reasonKnownName = "phishing.known-name"

// The points for a contact's name at what may be a service.
const (
	nameAtService = 1.5 // Junk takes one more sign
	nameOfWriter  = 0.5 // keeps the webmail's warning, since a false invoice needs no reply
)

// allowForService lowers the reason for a contact's name if From is proven and no free mailbox, since
// services write under their users' names. It lowers it further if the message was sent for one of
// namesakes, the contacts with that name.
func allowForService(m *spam.Message, lists *sign.Lists, namesakes []string, reasons []spam.Reason) []spam.Reason {
	i := slices.IndexFunc(reasons, func(r spam.Reason) bool { return r.Name == reasonKnownName })
	if i < 0 || m.Domain == "" || lists.Freemail(m.Domain) {
		return reasons
	}

	reasons[i].Points = nameAtService
	if slices.Contains(namesakes, writerOf(m, lists)) {
		reasons[i].Points = nameOfWriter
	}
	return reasons
}
