package sender

import (
	"slices"

	"trivet/internal/spam/writer"
	"trivet/spam"
	"trivet/spam/sign"
)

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
	if slices.Contains(namesakes, writer.Of(m, lists)) {
		reasons[i].Points = nameOfWriter
	}
	return reasons
}
